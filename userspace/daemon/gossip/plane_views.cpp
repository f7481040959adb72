// The fabrics for Cluster Info, readiness and metrics.
#include "daemon/gossip/plane.h"

#include "base/printable.h"
#include "base/text.h"
#include "fabric/keys.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> state_names{"alive", "suspect", "dead"};

std::vector<std::pair<const char *, std::uint64_t>> refusals_of(const fabric::Counters &counters)
{
	return {{"malformed", counters.malformed},
		{"foreign", counters.foreign},
		{"unknown_sender", counters.unknown_sender},
		{"unauthentic", counters.unauthentic},
		{"replayed", counters.replayed},
		{"record", counters.refused_records},
		{"entry", counters.refused_entries},
		{"ahead_of_clock", counters.ahead_of_clock}};
}

json::object member_json(const Link &link, const fabric::Member &member, bool is_self)
{
	const auto about = about_of(member);
	const json::value silence =
		member.silence ? json::value(*member.silence / std::chrono::milliseconds(1)) : json::value();
	return {{"id", fabric::name_of_node(member.node)},
		{"name", printable(member.name)},
		{"uuid", printable(about.node_id())},
		{"is_self", is_self},
		{"state", state_names.at(static_cast<std::size_t>(member.state))},
		{"zone", printable(member.zone)},
		{"version", printable(member.release)},
		{"endpoint", format_endpoint(member.endpoint)},
		{"heard_ms_ago", silence},
		{"signer", crypto::to_base64(about.signer())},
		{"trusted", !member.public_key.empty() && link.trust().trusts(member)}};
}

json::array keys_json(const std::vector<fabric::Member> &members)
{
	std::map<fabric::KeyId, std::pair<int, int>> counts;
	for (const fabric::Member &member : members)
		for (const fabric::KeyId id : is_up(member) ? member.key_ids : std::vector<fabric::KeyId>()) {
			counts[id].first++;
			counts[id].second += id == member.key_ids.front() ? 1 : 0;
		}
	json::array keys;
	for (const auto &[id, count] : counts)
		keys.push_back({{"id", fabric::name_of_key(id)},
				{"members", count.first},
				{"primary_of", count.second}});
	return keys;
}

json::array transports_of(const FabricConfig &config)
{
	json::array transports;
	if (config.bind && !config.is_tcp_only)
		transports.emplace_back("udp");
	if (config.bind)
		transports.emplace_back("tcp");
	if (config.websocket)
		transports.emplace_back("wss");
	return transports;
}

std::vector<std::string> warnings_of(const Link &link, const Link::View &view)
{
	std::vector<std::string> warnings = view.warnings;
	if (!view.fault.empty())
		warnings.insert(warnings.begin(), view.fault);
	std::size_t deaf_count = 0;
	std::set<std::string> releases;
	for (const fabric::Member &member : view.members)
		if (is_up(member) && !member.public_key.empty()) {
			deaf_count += link.trust().is_accepted_by(member) ? 0 : 1;
			releases.insert(member.release);
		}
	if (deaf_count != 0)
		warnings.push_back(text(deaf_count, " members ignore blocks and revocations of this node: "
						    "its signer is not in their event_acl"));
	if (releases.size() > 1)
		warnings.push_back(text("its members run ", releases.size(), " different versions"));
	return warnings;
}

} // namespace

std::string Plane::describe() const
{
	json::array fabrics, warnings = json::value_from(keeper_.faults()).as_array();
	for (const Link &link : links_) {
		const FabricConfig &config = link.config();
		const Link::View view = link.view();
		json::array members;
		for (const fabric::Member &member : view.members)
			members.push_back(member_json(link, member, members.empty()));
		json::object refused;
		for (const auto &[reason, count] : refusals_of(view.status.counters))
			refused[reason] = count;
		fabrics.push_back({{"name", config.name},
				   {"state", !view.fault.empty()        ? "out"
					     : view.status.is_caught_up ? "joined"
									: "catching up"},
				   {"transports", transports_of(config)},
				   {"compression", config.compresses},
				   {"members_up", std::ranges::count_if(view.members, is_up)},
				   {"keys", keys_json(view.members)},
				   {"refused", std::move(refused)},
				   {"members", std::move(members)}});
		for (const std::string &warning : warnings_of(link, view))
			warnings.emplace_back(printable(text("fabric ", config.name, ": ", warning)));
	}
	return json::serialize(
		json::object{{"signer", crypto::to_base64(signer_of(records_.value().sealing).public_key)},
			     {"fabrics", std::move(fabrics)},
			     {"warnings", std::move(warnings)}});
}

std::vector<Gossip::Health> Plane::health() const
{
	std::vector<Health> found;
	for (const Link &link : links_) {
		const Link::View view = link.view();
		const std::vector<std::string> warnings = warnings_of(link, view);
		const std::string name = "fabric:" + link.config().name;
		if (is_catching_up() && link.is_catching_up())
			found.push_back({name, false,
					 "fetching recent revocations and blocks from the other members"});
		else
			found.push_back({name,
					 !link.config().is_required || (view.fault.empty() && !view.is_alone),
					 warnings.empty() ? "" : warnings.front()});
	}
	return found;
}

void Plane::add_metrics(MetricsPage &page) const
{
	const auto blocks = keeper_.ask(
		[&](const Restrictions &all) { return all.all_in_force(topic::block, parts_.now_ms()); });
	page.gauge("neuwerk_blocks", static_cast<double>(blocks.size()), "Active temporary blocks");
	if (links_.empty())
		return;
	page.counter("dns_shared_grants_refused_total", unbelieved_count_,
		     "Batches of grants without an accepted signer");
	std::vector<std::pair<std::string, Link::View>> views;
	for (const Link &link : links_)
		views.emplace_back(link.config().name, link.view());
	page.family("fabric_members", MetricType::gauge,
		    "Members of a fabric as this node sees them, itself included");
	for (const auto &[name, view] : views)
		for (std::size_t state = 0; state < state_names.size(); state++)
			page.add(static_cast<double>(std::ranges::count(
					 view.members, static_cast<fabric::MemberState>(state),
					 &fabric::Member::state)),
				 {{"fabric", name}, {"state", std::string(state_names.at(state))}});
	page.family("fabric_refused_total", MetricType::counter,
		    "Frames, records and entries that were refused");
	for (const auto &[name, view] : views)
		for (const auto &[reason, count] : refusals_of(view.status.counters))
			page.add(static_cast<double>(count), {{"fabric", name}, {"reason", reason}});
	page.family("fabric_events_total", MetricType::counter, "Events emitted or received");
	const std::lock_guard lock(mutex_);
	for (const auto &[name, count] : event_counts_)
		page.add(static_cast<double>(count), {{"topic", name}});
}

} // namespace neuwerk::daemon
