// Collects reports from the other members of a leaderless cluster.
#pragma once

#include "api/handling/peers.h"
#include "controller/modes/leaderless/records_status.h"

namespace neuwerk::daemon {

class LeaderlessPeers final : public api::Peers {
public:
	static constexpr std::uint32_t item_limit_count =
		2000; // of one member; they fit into a fabric message

	using Responses = std::map<std::string, api::Response>; // by id, without the members that are down
	using Send = std::function<Result<Responses>(const api::Call &, const std::vector<std::string> &ids,
						     api::PassedRequest)>;
	LeaderlessPeers(std::function<Result<RecordsStatus>()> status, Send send)
	    : status_(std::move(status)), send_(std::move(send))
	{
	}

	Result<std::vector<api::NodeReport>> collect(const api::Call &call,
						     const api::Report &report) override;

private:
	const std::function<Result<RecordsStatus>()> status_;
	const Send send_;
};

} // namespace neuwerk::daemon
