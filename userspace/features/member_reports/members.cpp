// Exchanges the reports, and adds them to `cluster info`.
#include "features/member_reports/members.h"

#include "api/handling/services.h"
#include "base/json_fields.h"
#include "controller/config/common_settings.h"
#include "controller/config/node_name.h"
#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/raft/cluster_node.h"
#include "features/balancer/drain.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration refresh_period = std::chrono::seconds(2);
constexpr Duration unknown_sender_time =
	std::chrono::minutes(1); // A report may precede the news of its member.
constexpr std::size_t named_difference_limit_count = 8;

std::string warning_of(std::vector<std::string> differences)
{
	if (const std::size_t count = differences.size(); count > named_difference_limit_count) {
		differences.resize(named_difference_limit_count);
		differences.push_back(text("and ", count - named_difference_limit_count, " more"));
	}
	std::string list;
	for (const std::string &each : differences)
		list += text(each, "; ");
	return list.empty()
		       ? list
		       : list + "make them equal, or give separate sites different values of server.zone";
}

std::string stored_report(const state::Store &store, const std::string &node_id)
{
	const auto record = store.get(text(records::key::member_reports, node_id)).value_or(std::nullopt);
	return record ? record->value : "";
}

} // namespace

Members::Members(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric,
		 Drain &drain)
    : context_(context), policy_(policy), cluster_(cluster), fabric_(fabric), drain_(drain),
      message_id_(fabric.messages().add_response_handler([this](fabric::NodeId from, const auto &response) {
	      constexpr int unreachable = 502; // An older release answers 400, and is not asked again.
	      const std::lock_guard lock(mutex_);
	      if (const auto found = addressed_.lower_bound({from, 0});
		  found != addressed_.end() && found->first == from && response.status() < unreachable &&
		  (response.status() != 200 || response.body() == crypto::sha256(sent_)))
		      informed_.insert(*found);
      }))
{
	fabric.messages().add_handler(
		DirectMessages::Message::kMemberReport,
		[this](Link &, fabric::NodeId from, const DirectMessages::Message &message) {
			return on_report(from, message.member_report());
		});
	policy.on_reload([this] { read_settings(policy_.controller().config()); });
}

Result<> Members::start(Phase phase)
{
	if (phase != Phase::serve || (!cluster_.cluster() && !fabric_.has_any()))
		return {};
	read_settings(policy_.controller().config());
	thread_.start(refresh_period, [this] { refresh(); });
	return {};
}

void Members::stop()
{
	thread_.stop();
}

void Members::read_settings(const Config &config)
{
	MemberReport own{own_node_name(config), config.gossip.zone, !config.dataplane.ports.empty(),
			 config.dataplane.nat.pair_node != 0};
	for (const ConfigKey &key : own.is_gateway ? zone_settings(config) : ConfigKeys())
		own.settings.emplace(key.path, key.value.shown.value_or(""));
	const std::lock_guard lock(mutex_);
	own_ = std::move(own);
}

MemberReport Members::own_report() const
{
	const bool is_drained = drain_.is_drained();
	const std::lock_guard lock(mutex_);
	MemberReport own = own_;
	own.is_drained = is_drained;
	return own;
}

void Members::refresh()
{
	const MemberReport own = own_report();
	const std::string json = own.json();
	View view;
	follow_raft(json, view);
	follow_fabrics(json, view);
	std::vector<std::string> differences;
	for (const std::string &node_id : view.present)
		if (const auto found = view.reports.find(node_id); found != view.reports.end())
			std::ranges::move(own.differences(found->second), std::back_inserter(differences));
	view.warning = warning_of(std::move(differences));
	const std::lock_guard lock(mutex_);
	view_ = std::move(view);
}

void Members::follow_raft(const std::string &own, View &view)
{
	if (!cluster_.cluster())
		return;
	state::Store &store = cluster_.store();
	const api::ClusterState state = cluster_.cluster()->state().value_or(api::ClusterState());
	for (const api::ClusterNode &node : state.nodes) {
		const std::string stored = stored_report(store, node.node_id);
		if (const auto report = MemberReport::of(stored))
			view.reports.emplace(node.node_id, *report);
		if (node.is_self && node.status == "active" && !state.raft_view.leader.empty() &&
		    stored != own)
			store.write({{state::put(text(records::key::member_reports, node.node_id), own)},
				     "neuwerkd"},
				    [](const auto &) {}); // The next refresh repeats a failed write.
		// Only this thread changes view_, so it may read it without the mutex.
		if (const auto before = view_.away_since.find(node.node_id); !node.connected)
			view.away_since[node.node_id] =
				before == view_.away_since.end() ? context_.clock.now() : before->second;
		else if (!node.is_self)
			view.present.insert(node.node_id);
	}
}

void Members::follow_fabrics(const std::string &own, View &view)
{
	std::set<fabric::NodeId> known;
	std::set<Process> up;
	for (const auto &link : fabric_.links().all()) {
		const std::vector<fabric::Member> members = link->members();
		std::vector<fabric::NodeId> uninformed;
		std::unique_lock lock(mutex_);
		if (std::exchange(sent_, own) != own)
			informed_.clear();
		for (const fabric::Member &member : std::span(members).subspan(!members.empty())) {
			const std::string node_id = printable(about_of(member).node_id());
			known.insert(member.node);
			if (const auto found = received_.find(member.node); found != received_.end())
				view.reports.insert_or_assign(node_id, found->second.report);
			if (!is_up(member) || !up.emplace(member.node, member.generation).second)
				continue;
			view.present.insert(node_id);
			if (!informed_.contains({member.node, member.generation}))
				uninformed.push_back(member.node);
		}
		addressed_ = up;
		lock.unlock();
		DirectMessages::Message message;
		message.set_id(message_id_);
		message.set_member_report(own);
		if (!uninformed.empty())
			fabric_.messages().send(*link, std::move(uninformed), message);
	}
	const std::lock_guard lock(mutex_);
	std::erase_if(informed_, [&](const Process &each) { return !up.contains(each); });
	std::erase_if(received_, [&](const auto &each) {
		return !known.contains(each.first) &&
		       context_.clock.now() - each.second.at > unknown_sender_time;
	});
}

DirectMessages::Response Members::on_report(fabric::NodeId from, const std::string &json)
{
	auto report = MemberReport::of(json);
	if (!report)
		return DirectMessages::response_of(
			fail(ErrorKind::invalid_argument, "the report has an unknown format"));
	const std::lock_guard lock(mutex_);
	received_.insert_or_assign(from, Received{std::move(*report), context_.clock.now()});
	return DirectMessages::response_of(crypto::sha256(json));
}

void Members::describe(boost::json::object &info) const
{
	const MemberReport own = own_report();
	const std::lock_guard lock(mutex_);
	const auto add_report = [&](boost::json::object &member) -> const MemberReport * {
		const auto found = view_.reports.find(json_fields::text_member(member, "uuid").value_or(""));
		const MemberReport *report = member["is_self"] == true      ? &own
					     : found == view_.reports.end() ? nullptr
									    : &found->second;
		if (report)
			member["drained"] = report->is_drained;
		return report;
	};
	for (boost::json::value &node : info["nodes"].as_array()) {
		boost::json::object &member = node.as_object();
		if (const MemberReport *report = add_report(member))
			member.insert({{"name", report->name}, {"zone", report->zone}});
		const auto away =
			view_.away_since.find(json_fields::text_member(member, "uuid").value_or(""));
		if (away != view_.away_since.end() && member["connected"] == false)
			member["away_ms"] =
				(context_.clock.now() - away->second) / std::chrono::milliseconds(1);
	}
	if (auto *fabrics = info.if_contains("fabrics"))
		for (boost::json::value &fabric : fabrics->as_array())
			for (boost::json::value &member : fabric.at("members").as_array())
				add_report(member.as_object());
	if (!view_.warning.empty())
		info["warnings"].as_array().emplace_back(view_.warning);
}

std::vector<api::RemovedNode> Members::removed_nodes(const state::Store &store) const
{
	std::vector<api::RemovedNode> removed;
	for (const state::Record &record :
	     store.list(records::key::forgotten_members).value_or(std::vector<state::Record>()))
		removed.push_back({printable(record.value), record.changed_ms});
	if (!cluster_.cluster())
		return removed;
	for (const std::string &node_id : cluster_.cluster()->state().value_or(api::ClusterState()).removed) {
		const auto report = MemberReport::of(stored_report(store, node_id));
		const auto record = store.get(text(records::key::nodes, node_id)).value_or(std::nullopt);
		if (record && (!report || report->is_gateway))
			removed.push_back({report ? report->name : node_id, record->changed_ms});
	}
	return removed;
}

void Members::add_routes(std::vector<api::Route> &, api::Services &services)
{
	services.describe_members = std::bind_front(&Members::describe, this);
	services.removed_nodes = std::bind_front(&Members::removed_nodes, this, std::cref(services.store));
}

void Members::add_checks(Checks &checks) const
{
	const std::lock_guard lock(mutex_);
	if (!view_.warning.empty())
		checks.push_back({.name = "member_settings",
				  .ok = true,
				  .detail = view_.warning,
				  .gating = false,
				  .is_warning = true});
}

} // namespace neuwerk::daemon
