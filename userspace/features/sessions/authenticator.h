// Checks credentials against the stored sessions and the revocations.
//
// A session is a token in a replicated map. The cookie encrypts the token, and its hash is the key, so
// members can neither read nor create a session. Each request validates the token with this node's keys,
// or with those that PeerTokens provides.
//
// With `http.routing` and no session store, the cookie is the token behind the id of the member that issued
// it.
#pragma once

#include "api/http/routes.h"
#include "controller/modes/fabric/direct_messages.h"
#include "controller/modes/fabric/events.h"
#include "features/sessions/peer_tokens.h"

namespace neuwerk::daemon {

// A token with this role was minted for one login, so its logout revokes it.
inline constexpr std::string_view session_role = "session";

// Safe from every thread, except on_login().
class Authenticator {
public:
	// `token_now_ms` is the clock by which this node mints and expires tokens.
	Authenticator(const GossipConfig &config, Links &links, DirectMessages &messages, EventLog &log,
		      FabricEvents &events, identity::WallClock token_now_ms);

	[[nodiscard]] Result<identity::Subject> authenticate(identity::Identity &identity,
							     const identity::Credentials &credentials);
	// Verifies a token of this node or of a trusted member. The caller must still call admit().
	[[nodiscard]] Result<identity::Subject> check_token(identity::Identity &identity,
							    std::string_view token);
	// Fails with unauthenticated if an event has revoked the token or disabled its user.
	[[nodiscard]] Result<> admit(const identity::Subject &subject) const;
	// Returns the cookie for a valid token. If the session is not stored, the cookie is the token.
	[[nodiscard]] std::string begin_session(const std::string &token, const identity::Subject &subject);
	[[nodiscard]] Result<> end_session(identity::Identity &identity, const api::Request &request);
	// Returns the member that created the request's session, if this node lacks that session.
	[[nodiscard]] std::optional<fabric::NodeId>
	owner_of_missing_session(const api::Request &request) const;

	void on_login(std::function<void()> handler)
	{
		login_handlers_.push_back(std::move(handler));
	}
	[[nodiscard]] PeerTokens &peer_tokens()
	{
		return peer_tokens_;
	}

private:
	[[nodiscard]] identity::Identity::IsAdmitted admission() const;
	[[nodiscard]] Result<identity::Subject> or_of_peer(Result<identity::Subject> local,
							   std::string_view token);
	[[nodiscard]] std::vector<fabric::NodeId> members_with_own_keys() const;
	[[nodiscard]] std::string routed_cookie(const std::string &token) const;
	[[nodiscard]] std::int64_t start_of(const Restriction &user, std::int64_t now_ms) const;
	[[nodiscard]] Result<> revoke(const Restriction &revocation, const std::string &only_fabric);
	[[nodiscard]] Result<std::string> look_up(const std::string &key, fabric::NodeId owner);
	[[nodiscard]] Result<std::string> token_of(std::string_view session);
	[[nodiscard]] Result<std::string> fetch(const std::string &key, fabric::NodeId owner);

	const GossipConfig &config_;
	const Links &links_;
	DirectMessages &messages_;
	EventLog &log_;
	FabricEvents &events_;
	std::atomic<std::size_t> fetching_count_ = 0;
	const identity::WallClock token_now_ms_;
	std::vector<std::function<void()>> login_handlers_;
	mutable std::map<std::int64_t, std::int64_t>
		first_seen_ms_; // by since_ms; under the mutex of the log
	PeerTokens peer_tokens_;
};

// Returns the value of the header Set-Cookie for the result of begin_session().
[[nodiscard]] std::string set_cookie_of(std::string_view session);
[[nodiscard]] std::string auth_user(const identity::Subject &subject); // the body of whoami

// Adds login, logout and whoami.
void add_session_routes(api::Routes &routes, identity::Identity &identity, Authenticator &authenticator);

} // namespace neuwerk::daemon
