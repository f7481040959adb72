// Stores one-time login links as files in the runtime directory.
//
// A file is named after the hash of its secret, and the request that deletes it logs in. `setup` can
// therefore create a link before neuwerkd runs, and a link needs neither a leader nor free disk space.
#pragma once

#include "base/files.h"

#include <cstdint>

namespace neuwerk::daemon {

inline constexpr std::int64_t link_lifetime_s = 600;
inline constexpr std::size_t link_limit_count = 256;

struct LoginLink {
	std::string user = "root", role = "admin";
	bool is_for_first_login = false; // The link is void once anybody has logged in.
};

// Safe from every thread and process.
class LinkStore {
public:
	LinkStore(Files &files, const std::string &run_directory);

	[[nodiscard]] Result<std::string> create(const LoginLink &link,
						 std::int64_t now_s) const; // the secret
	// Fails with not_found if the link is unknown, used or expired.
	[[nodiscard]] Result<LoginLink> redeem(std::string_view secret, std::int64_t now_s) const;

private:
	[[nodiscard]] std::string path_of(std::string_view secret) const;
	[[nodiscard]] Result<LoginLink> read(const std::string &path, std::int64_t now_s) const;
	[[nodiscard]] std::size_t remove_expired(std::int64_t now_s) const; // returns how many links remain

	Files &files_;
	const std::string directory_;
};

// Browsers do not send the fragment, so the secret reaches no access log and no link preview.
[[nodiscard]] std::string link_url(std::string_view base_url, std::string_view secret);

} // namespace neuwerk::daemon
