// Authenticates API requests with tokens and stored sessions, and enforces revocations.
#pragma once

#include "controller/modes/fabric/fabric_node.h"
#include "features/sessions/authenticator.h"
#include "features/sessions/created_tokens.h"
#include "features/sessions/revocations.h"

namespace neuwerk::daemon {

class Sessions final : public Component {
public:
	using Dependencies = Needs<ClusterNode, FabricNode>;

	Sessions(Context &context, ClusterNode &cluster, FabricNode &fabric);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override; // also sets is_revoked
	// Takes all routes. Those that can end a token then send that change to the other members before they
	// answer, and deal with the tokens that it has created.
	void report_delivery(api::Routes &routes);

	// Safe from every thread after the phase `connect`.
	[[nodiscard]] Result<identity::Subject> authenticate(const identity::Credentials &credentials);
	// Starts a session for a valid token, and returns the value of the header Set-Cookie.
	[[nodiscard]] Result<std::string> log_in(const std::string &token);
	// Call it in a constructor. `handler` runs on a thread of the API after every login.
	void on_login(std::function<void()> handler)
	{
		authenticator_.on_login(std::move(handler));
	}

private:
	[[nodiscard]] Result<> replace_token_by_id(EventRequest &request);
	void await_commit(EmittedEvent &event);
	void end_created_tokens(const TokenOrigin &origin, const EventRequest &request, EmittedEvent &event);
	[[nodiscard]] Result<> revoke_created(const TokenOrigin &origin, const EventRequest &request,
					      EmittedEvent &event);
	void add_created_tokens(api::Route &route);
	void announce_revoked(const std::vector<state::Change> &tokens);

	Context &context_;
	ClusterNode &cluster_;
	FabricNode &fabric_;
	Revocations revocations_;
	Authenticator authenticator_;
	std::shared_ptr<state::Store::Watch> token_watch_;
};

} // namespace neuwerk::daemon
