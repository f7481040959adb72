// Renders the state of a pair as warnings, JSON and metrics.
#include "features/pair/pair_status.h"

#include "base/printable.h"
#include "base/text.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

const char *role_of(const v1::PairState &node)
{
	return node.is_active() ? "active" : "standby";
}

boost::json::value node_json(const v1::PairState &node)
{
	return {{"node", node.node()},
		{"role", role_of(node)},
		{"ready", node.is_ready()},
		{"maintenance", node.is_in_maintenance()}};
}

} // namespace

bool PairStatus::is_in_sync() const
{
	return peer && sharing.has_peer_flows() && sharing.lag_ms() < lag_warning_ms;
}

std::vector<std::string> PairStatus::differences() const
{
	if (!peer)
		return {};
	std::vector<std::string> found;
	for (const auto &[key, ours] : own.settings())
		if (const auto theirs = peer->settings().find(key);
		    theirs != peer->settings().end() && theirs->second != ours)
			found.push_back(printable(
				text(key, " is ", ours, " here, but ", theirs->second, " on the peer")));
	std::ranges::sort(found);
	return found;
}

std::vector<std::string> PairStatus::warnings() const
{
	std::vector<std::string> all = differences();
	if (!is_in_sync())
		all.push_back("flows are not in sync: " +
			      (fault.empty() ? "the copy is incomplete" : printable(fault)));
	if (peer && peer->is_active() == own.is_active())
		all.emplace_back(own.is_active() ? "both nodes are active: VRRP does not pass between them"
						 : "no node is active: check that keepalived runs");
	if (own.is_in_maintenance())
		all.emplace_back("this node is in maintenance until `neuwerkctl pair resume`");
	if (peer && !peer->is_ready())
		all.emplace_back(peer->is_in_maintenance()
					 ? "the peer is in maintenance"
					 : "the peer is not ready: run `neuwerkctl status` there");
	if (has_recent_refusals)
		all.push_back("a flow of the peer was refused, because " + sharing.last_refusal());
	if (!missing_address.empty())
		all.push_back(text("keepalived has not added ", missing_address,
				   ": run `neuwerkctl pair setup`, and reload keepalived"));
	return all;
}

std::string PairStatus::summary() const
{
	std::string line = text("node ", own.node(), " is ", role_of(own));
	if (peer)
		line += text(", node ", peer->node(), " is ", role_of(*peer), ", lag ", sharing.lag_ms(),
			     " ms");
	for (const std::string &warning : warnings())
		line += "; " + warning;
	return line;
}

std::string PairStatus::json() const
{
	return boost::json::serialize(
		boost::json::object{{"self", node_json(own)},
				    {"peer", peer ? node_json(*peer) : nullptr},
				    {"in_sync", is_in_sync()},
				    {"lag_ms", sharing.lag_ms()},
				    {"sent_flows", sharing.sent_flows()},
				    {"received_flows", sharing.received_flows()},
				    {"refused_flows", sharing.refused_flows()},
				    {"differences", boost::json::value_from(differences())},
				    {"warnings", boost::json::value_from(warnings())}});
}

void PairStatus::add_metrics(MetricsPage &page) const
{
	const int active = own.is_active() ? 1 : 0;
	page.gauge("pair_active", active, "1 while this node has the gateway address");
	page.gauge("pair_active_nodes", active + (peer && peer->is_active() ? 1 : 0),
		   "Active nodes that this node knows of");
	page.gauge("pair_peer_ready", peer && peer->is_ready() ? 1 : 0,
		   "1 while the peer can be the active node");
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
}

} // namespace neuwerk::daemon
