// Collects the labels of all members that answer. This needs no leader.
#include "controller/modes/raft/member_labels.h"

#include "api/members/peer_queries.h"
#include "api/members/raft_peers.h"
#include "controller/modes/raft/cluster_routes.h"

#include <boost/asio/ip/host_name.hpp>
#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

constexpr std::string_view labels_schema = NW_ENVELOPE_SCHEMA R"(
"items": {"type": "array", "items": {"title": "MemberLabels", "type": "object", "properties": {"uuid": {"type": "string"},
"name": {"type": "string"}, "zone": {"type": "string"}, "version": {"type": "string"}}}}}})";

class LabelList final : public Merge {
public:
	Result<> add(const boost::json::array &items) override
	{
		all_.insert(all_.end(), items.begin(), items.end());
		return {};
	}
	[[nodiscard]] std::string items() const override
	{
		return boost::json::serialize(all_);
	}

private:
	boost::json::array all_;
};

Response list_labels(Services &services, const MemberLabels &own, const Call &call)
{
	if (!services.cluster)
		return error_response(503, no_membership);
	const auto items = services.cluster->state().transform([&](const ClusterState &state) {
		const boost::json::object labels{
			{"uuid", state.self},
			{"name", own.name.empty() ? boost::asio::ip::host_name() : own.name},
			{"zone", own.zone},
			{"version", own.version}};
		return "[" + boost::json::serialize(labels) + "]";
	});
	LabelList list;
	return merged_report(services, call,
			     {Report::Kind::raft_labels, std::string(labels_path), "consistency=local"},
			     items, list);
}

} // namespace

Route member_labels_route(Services &services, MemberLabels own)
{
	return {.method = Method::get,
		.path = labels_path,
		.access = Access::view,
		.reads = Reads::no_body,
		.documentation =
			{.tag = "Diagnostics",
			 .summary =
				 "List the name, zone and version of each member; 503 on a standalone node",
			 .response = labels_schema},
		.handle = [&services, own = std::move(own)](const Call &call) {
			return list_labels(services, own, call);
		}};
}

} // namespace neuwerk::api
