// Renders the state of a pair as warnings, JSON and metrics.
#include "features/pair/pair_status.h"

#include "base/printable.h"
#include "base/text.h"
#include "controller/config/common_settings.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

const char *role_of(const v1::PairState &node)
{
	return node.is_active() ? "active" : "standby";
}

const char *keepalived_of(const v1::PairState &node)
{
	switch (node.keepalived()) {
	case v1::PairState::RUNNING:
		return "running";
	case v1::PairState::OUTDATED:
		return "outdated";
	case v1::PairState::SILENT:
		return "silent";
	default:
		return "unknown";
	}
}

boost::json::value node_json(const v1::PairState &node)
{
	boost::json::array faults;
	for (const std::string &fault : node.faults())
		faults.emplace_back(printable(fault));
	return {{"node", node.node()},
		{"role", role_of(node)},
		{"ready", node.is_ready()},
		{"maintenance", node.is_in_maintenance()},
		{"keepalived", keepalived_of(node)},
		{"priority", node.priority()},
		{"faults", std::move(faults)}};
}

void add_node_warnings(const v1::PairState &node, bool is_own, std::vector<std::string> &all)
{
	const char *who = is_own ? "this node" : "the peer", *where = is_own ? "" : " there";
	const std::size_t count = all.size();
	if (node.keepalived() == v1::PairState::SILENT)
		all.push_back(text("keepalived is stopped or silent on ", who,
				   ", so a failover to it is slow or does not happen: run `systemctl restart "
				   "keepalived`",
				   where));
	if (node.is_in_maintenance())
		all.emplace_back(is_own ? "this node is in maintenance until `neuwerkctl pair resume`"
					: "the peer is in maintenance");
	for (const std::string &fault : node.faults())
		all.push_back(text(who, " has a lower rank: ", printable(fault)));
	if (!is_own && !node.is_ready() && all.size() == count)
		all.emplace_back("the peer is not ready: run `neuwerkctl status` there");
	if (node.keepalived() == v1::PairState::OUTDATED)
		all.push_back(
			text("the keepalived configuration of ", who,
			     " is out of date: run `neuwerkctl pair setup && systemctl restart keepalived`",
			     where));
}

std::string cause_of_lag(const PairStatus &status)
{
	if (!status.fault.empty())
		return printable(status.fault) + (status.hears_master ? " (the peer answers VRRP)" : "");
	if (!status.peer)
		return "the peer has sent nothing yet: run `neuwerkctl pair status` there";
	if (!status.sharing.has_peer_flows())
		return text("the flows of the peer are being copied (", status.sharing.received_flows(),
			    " so far)");
	return text("the peer is ", status.sharing.lag_ms(), " ms behind");
}

} // namespace

bool PairStatus::is_in_sync() const
{
	return peer && sharing.has_peer_flows() && sharing.lag_ms() < lag_warning_ms;
}

std::vector<std::string> PairStatus::differences() const
{
	return peer ? setting_differences(own.settings(), peer->settings(), "the peer")
		    : std::vector<std::string>();
}

std::vector<std::string> PairStatus::warnings() const
{
	std::vector<std::string> all = differences();
	if (!is_in_sync())
		all.push_back("flows are not in sync: " + cause_of_lag(*this));
	if (peer && peer->is_active() == own.is_active())
		all.emplace_back(own.is_active() ? "both nodes are active: VRRP does not pass between them"
						 : "no node is active: check that keepalived runs");
	if (!foreign_speaker.empty())
		all.push_back(
			text("the machine ", foreign_speaker,
			     " uses the pair's VRRP router id, so a failover may be slow: stop it, or run "
			     "`neuwerkctl pair setup --router-id` with another id on both nodes"));
	if (!missing_records.empty())
		all.push_back("this node takes over only if the peer fails, because it lacks " +
			      missing_records);
	add_node_warnings(own, true, all);
	if (peer)
		add_node_warnings(*peer, false, all);
	if (has_recent_refusals)
		all.push_back("a flow of the peer was refused, because " + sharing.last_refusal());
	if (!missing_address.empty())
		all.push_back(text("this node is active, but lacks the floating address ", missing_address));
	if (routes)
		std::ranges::move(routes->warnings(own.is_active(), peer.has_value()),
				  std::back_inserter(all));
	return all;
}

std::string PairStatus::summary() const
{
	std::string line = text("node ", own.node(), " is ", role_of(own));
	if (peer)
		line += text(", node ", peer->node(), " is ", role_of(*peer), ", lag ", sharing.lag_ms(),
			     " ms");
	if (routes)
		line += "; " + routes->summary();
	for (const std::string &warning : warnings())
		line += "; " + warning;
	return line;
}

std::string PairStatus::json() const
{
	boost::json::object fields{{"self", node_json(own)},
				   {"peer", peer ? node_json(*peer) : nullptr},
				   {"in_sync", is_in_sync()},
				   {"lag_ms", sharing.lag_ms()},
				   {"sent_flows", sharing.sent_flows()},
				   {"received_flows", sharing.received_flows()},
				   {"refused_flows", sharing.refused_flows()},
				   {"peer_endpoint", peer_endpoint},
				   {"peer_setup", peer_setup},
				   {"differences", boost::json::value_from(differences())},
				   {"warnings", boost::json::value_from(warnings())}};
	if (routes)
		fields["takeover"] = routes->json();
	return boost::json::serialize(fields);
}

void PairStatus::add_metrics(MetricsPage &page) const
{
	const int active = own.is_active() ? 1 : 0;
	page.gauge("pair_active", active, "1 while this node has the gateway address");
	page.gauge("pair_active_nodes", active + (peer && peer->is_active() ? 1 : 0),
		   "Active nodes that this node knows of");
	page.gauge("pair_peer_ready", peer && peer->is_ready() ? 1 : 0,
		   "1 while the peer can be the active node");
	page.gauge("pair_keepalived_up", own.keepalived() == v1::PairState::SILENT ? 0 : 1,
		   "0 while keepalived on this node is stopped or silent");
	page.gauge("pair_peer_keepalived_up", peer && peer->keepalived() == v1::PairState::SILENT ? 0 : 1,
		   "0 while the peer reports the same of its keepalived");
	page.gauge("pair_priority", own.priority(), "VRRP priority of this node");
	page.gauge("pair_faults", own.faults_size(), "Faults that lower the priority of this node");
	page.gauge("pair_in_sync", is_in_sync() ? 1 : 0, "1 while each node has the flows of the other");
	page.gauge("pair_lag_seconds", static_cast<double>(sharing.lag_ms()) / 1000,
		   "Time since the peer last had all flows of this node");
	page.gauge("pair_differing_settings", static_cast<double>(differences().size()),
		   "Settings that differ between the nodes");
	page.counter("pair_flows_sent_total", sharing.sent_flows(), "Flow records sent to the peer");
	page.counter("pair_flows_received_total", sharing.received_flows(),
		     "Flow records received from the peer");
	page.counter("pair_flows_refused_total", sharing.refused_flows(),
		     "Flow records that this node did not install");
	page.counter("pair_bulk_copies_total", sharing.bulk_copies(),
		     "Copies of the whole table that this node has started");
	if (routes)
		routes->add_metrics(page);
}

} // namespace neuwerk::daemon
