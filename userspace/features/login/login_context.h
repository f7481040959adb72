// Provides what all login methods need: a new session, and the other members of the cluster.
#pragma once

#include "api/handling/peers.h"
#include "api/handling/services.h"
#include "features/login/concurrency_limit.h"

namespace neuwerk::daemon {

class Sessions;

// Safe from every thread.
class LoginContext {
public:
	explicit LoginContext(Sessions &sessions) : sessions_(sessions) {}

	// Returns the session cookie, and the body of whoami. A logout revokes the session.
	[[nodiscard]] Result<api::Response> begin_session(api::Services &services,
							  identity::MintRequest user);

	// Sends the request to one member after another, and returns the first response that is final.
	// A request that came from another member is not sent on.
	std::optional<api::Response> ask_members(api::Services &services, api::Request request,
						 const api::Peers::IsFinal &is_final);

private:
	static constexpr std::size_t asking_limit_count = 16;

	Sessions &sessions_;
	ConcurrencyLimit asking_{asking_limit_count};
};

// Returns the Host header that the browser sent, also if another member passed the request on.
[[nodiscard]] std::string_view browser_host(const api::Request &request);

} // namespace neuwerk::daemon
