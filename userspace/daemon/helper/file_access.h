// Opens and changes, for the daemon, the files that root's configuration names, and no others.
#pragma once

#include "base/accounts/accounts.h"
#include "base/helper/requests.h"
#include "controller/config/config.h"

#include <mutex>
#include <set>

namespace neuwerk::daemon {

// It is safe from every thread. A refusal is EACCES, as the daemon's own attempt was.
class FileAccess {
public:
	FileAccess(std::string config_path, const Config &config, const Account &account);

	[[nodiscard]] helper::OpenedFile open(const helper::OpenFile &request);
	[[nodiscard]] int change(const helper::ChangeFile &request);
	[[nodiscard]] Result<> bind_api_socket(int socket) const;

private:
	// The daemon may write this path, and those that add a suffix such as `.new` or `.1` to it.
	struct Writable {
		std::string path;
		bool may_be_foreign = false; // An operator's file at this path is not writable.
	};

	[[nodiscard]] bool may_read(const std::string &path);
	[[nodiscard]] bool is_named(const std::string &path);
	[[nodiscard]] const Writable *writable_of(const std::string &path);
	[[nodiscard]] Fd open_for_reading(const helper::OpenFile &request);
	[[nodiscard]] Fd open_for_writing(const helper::OpenFile &request);
	[[nodiscard]] bool may_change(const helper::ChangeFile &request);

	const std::string config_path_;
	const Config &config_;
	const Account account_;
	std::vector<std::string> readable_directories_;
	std::vector<Writable> writable_;
	std::mutex mutex_; // for the two below
	std::string config_text_;
	std::set<std::string> named_;
};

} // namespace neuwerk::daemon
