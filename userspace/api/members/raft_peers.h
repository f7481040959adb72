// Reaches the other members of a Raft cluster through request forwarding.
#pragma once

#include "api/handling/peers.h"

namespace neuwerk::api {

inline constexpr std::string_view labels_path = "/api/v1/cluster/labels";

class RaftPeers final : public Peers {
public:
	explicit RaftPeers(Cluster &cluster) : cluster_(cluster) {}

	Result<std::vector<NodeReport>> collect(const Call &call, const Report &report) override;
	std::optional<Response> send_until(const PassedRequest &request, const IsFinal &is_final) override;
	Result<std::optional<Response>> send_to(const std::string &name, const Call &call,
						const PassedRequest &request) override;

private:
	[[nodiscard]] std::vector<std::string> members_called(const std::string &name, const Call &call,
							      const ClusterState &state);

	Cluster &cluster_;
};

} // namespace neuwerk::api
