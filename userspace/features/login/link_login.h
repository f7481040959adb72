// Serves the routes that create and redeem one-time login links.
#pragma once

#include "features/login/link_store.h"
#include "features/login/login_context.h"

#include <atomic>
#include <mutex>

namespace neuwerk::daemon {

struct Context;

// Safe from every thread.
class LinkLogin {
public:
	LinkLogin(Context &context, LoginContext &login);

	void add_routes(api::Routes &routes, api::Services &services);
	// Ends the link in the image's banner, on all members. Call it after every login.
	void record_login(state::Store &store);

private:
	struct Issued {
		std::string secret;
		std::int64_t created_s = 0;
	};
	[[nodiscard]] bool has_had_login(state::Store &store);
	[[nodiscard]] Result<Issued> issue(const LoginLink &link);
	[[nodiscard]] api::Response create(api::Services &services, const api::Call &call);
	[[nodiscard]] api::Response redeem(api::Services &services, const api::Call &call);

	Context &context_;
	LoginContext &login_;
	const LinkStore links_;
	std::atomic<bool> has_seen_login_ = false;
	std::mutex mutex_;
	Issued banner_link_;
};

// Creates a link for `setup`, while neuwerkd need not run. Returns the URL.
struct Config;
[[nodiscard]] Result<std::string> create_setup_link(Files &files, const Config &config);

} // namespace neuwerk::daemon
