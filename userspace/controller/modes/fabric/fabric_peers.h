// Reaches the other members of a fabric through its request routing.
#pragma once

#include "controller/modes/fabric/request_router.h"
#include "store/identity/identity.h"

namespace neuwerk::daemon {

// The receiver of a routed request checks its credentials. A caller on the local socket has none, but may
// mint any token. This adds one, which all members of a leaderless cluster accept.
[[nodiscard]] Result<> add_local_token(identity::Identity &identity, const api::Call &call,
				       api::PassedRequest &passed);

// It collects no reports, because members that share no records have their own policies and accounts.
class FabricPeers final : public api::Peers {
public:
	FabricPeers(RequestRouter &router, identity::Identity &identity, bool shares_records)
	    : router_(router), identity_(identity), shares_records_(shares_records)
	{
	}

	std::optional<api::Response> send_until(const api::PassedRequest &request,
						const IsFinal &is_final) override;
	Result<std::optional<api::Response>> send_to(const std::string &name, const api::Call &call,
						     const api::PassedRequest &request) override;

private:
	RequestRouter &router_;
	identity::Identity &identity_;
	const bool shares_records_;
};

} // namespace neuwerk::daemon
