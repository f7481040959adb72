// Checks credentials against the stored sessions and the revocations.
//
// A session is a token in a replicated map. The cookie encrypts the token, and its hash is the key, so
// members can neither read nor create a session. Each request validates the token with this node's keys.
#pragma once

#include "api/http/routes.h"
#include "fabric/node/direct_messages.h"
#include "fabric/node/events.h"

namespace neuwerk::daemon {

// Safe from every thread.
class Authenticator {
public:
	Authenticator(const GossipConfig &config, Links &links, DirectMessages &messages, EventLog &log,
		      FabricEvents &events);

	[[nodiscard]] Result<identity::Subject> authenticate(identity::Identity &identity,
							     const identity::Credentials &credentials);
	// Fails with unauthenticated if an event has revoked the token or disabled its user.
	[[nodiscard]] Result<> admit(const identity::Subject &subject) const;
	// Returns the cookie for a valid token. If the session is not stored, the cookie is the token.
	[[nodiscard]] std::string begin_session(const std::string &token, const identity::Subject &subject);
	[[nodiscard]] Result<> end_session(const api::Request &request);
	// Returns the member that created the request's session, if this node lacks that session.
	[[nodiscard]] std::optional<fabric::NodeId>
	owner_of_missing_session(const api::Request &request) const;

private:
	[[nodiscard]] Result<std::string> token_of(std::string_view session);
	[[nodiscard]] Result<std::string> fetch(const std::string &key, fabric::NodeId owner);

	const GossipConfig &config_;
	const Links &links_;
	DirectMessages &messages_;
	EventLog &log_;
	FabricEvents &events_;
	std::atomic<std::size_t> fetching_count_ = 0;
};

// Adds login, logout and whoami.
void add_session_routes(api::Routes &routes, identity::Identity &identity, Authenticator &authenticator);

} // namespace neuwerk::daemon
