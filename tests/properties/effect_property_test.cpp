// An item that is called ineffective can be deleted: no probe changes, whatever the feeds contain, at any
// later time.
#include "abi/verdict.h"
#include "base/address.h"
#include "controller/sets/named/test_tables.h"
#include "policy/dns/connection.h"
#include "policy/effect/effect.h"
#include "policy/inspection/inspection.h"
#include "policy/model/order.h"
#include "policy/sets/lists/test_lists.h"
#include "policy/tls_image.h"
#include "properties/generate.h"
#include "properties/overlapping_policy.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using policy::effect::Edit;
using properties::Random;

namespace {

constexpr std::size_t policy_count = 2000, probe_count = 80;

struct Probe {
	model::Packet packet;
	std::string name;
	std::vector<std::string_view> alias_targets;
	model::HttpCall call;
};

Probe random_probe(Random &random)
{
	const bool is_ipv4 = random.chance(80);
	const char *source = is_ipv4 ? random.pick({"10.0.0.1", "10.0.0.200", "10.0.1.1", "10.9.0.1"})
				     : random.pick({"fd00::1", "fd00:1::1"});
	const char *destination =
		is_ipv4 ? random.pick({"192.0.2.1", "192.0.2.200", "198.51.100.1", "10.9.0.2"})
			: random.pick({"2001:db8::1", "2001:db9::1"});
	Probe probe{{parse_address(source).value(), parse_address(destination).value(),
		     random.pick<std::uint8_t>({6, 6, 6, 6, 17, 17, 1, 50}), 40'000,
		     random.pick<std::uint16_t>({443, 443, 80, 22})}};
	if (random.chance(70))
		probe.name = random.pick({"a.test", "x.a.test", "y.a.test", "b.test", "c.test"});
	if (random.chance(25))
		probe.alias_targets = {random.pick({"x.a.test", "y.a.test", "b.test"})};
	probe.call.method = random.pick({"GET", "POST"});
	return probe;
}

// What clients and reports see of a policy.
class Observed {
public:
	Observed(const model::Policy &policy, const policy::SetBindings &bindings,
		 const names::Clients &clients)
	    : compiled_(
		      policy::compile(policy, {clients.internal, {.checks_server_names = true}}, {}, bindings)
			      .value()),
	      effective_(compiled_.effective(policy)), rules_(effective_, clients),
	      hosts_(policy::hosts_index_of(effective_)), sets_(bindings.tables)
	{
	}

	[[nodiscard]] std::string of(const Probe &probe) const
	{
		const model::Packet &packet = probe.packet;
		const auto prediction = names::predict(
			compiled_, rules_, {packet, probe.name, &probe.call, probe.alias_targets});
		std::string out = words_of(prediction.decision);
		if (!probe.name.empty()) {
			out += text(" query ", prediction.query->is_allowed, prediction.query->denies,
				    rules_.audit(packet.source, probe.name).has_value(), " without a grant ",
				    words_of(without_grant(probe)));
			for (const std::string_view target : probe.alias_targets)
				out += text(" alias ",
					    prediction.query->is_allowed &&
						    rules_.alias_denial(packet.source, probe.name, target));
		}
		for (const bool is_forwarded : {false, true}) {
			const nw_decision inbound = policy::walk_inbound(compiled_, packet, is_forwarded);
			out += text(" inbound ", int{inbound.verdict},
				    compiled_.rule_name(model::Decider::of(inbound)));
		}
		return out;
	}

	// Returns whether the probe passes, and whether a rule decides that.
	[[nodiscard]] std::pair<bool, bool> fate_of(const Probe &probe) const
	{
		const nw_decision decision =
			names::predict(compiled_, rules_, {probe.packet, probe.name, &probe.call})
				.with_query();
		return {decision.verdict == NW_VERDICT_forwarded_in_xdp,
			!compiled_.rule_name(model::Decider::of(decision)).empty()};
	}

private:
	[[nodiscard]] std::string words_of(const nw_decision &decision) const
	{
		const bool passes = decision.verdict == NW_VERDICT_forwarded_in_xdp;
		return text(passes ? "passes" : "stops",
			    passes && decision.flags & (NW_DECISION_RAW_DENY | NW_DECISION_AUDIT_DENY)
				    ? " audited"
				    : "");
	}

	// A deny rule matches a server name at any address.
	[[nodiscard]] nw_decision without_grant(const Probe &probe) const
	{
		const std::vector<std::uint32_t> found = sets_.find_hosts(hosts_, probe.name);
		const auto is_denied = [&](std::uint32_t index, std::uint32_t set) {
			const model::SourceGroup &group = effective_.source_groups[index];
			return std::ranges::count(found, index << 16 | set) != 0 &&
			       group.rules[policy::strict_rules_of(group).at(set - 1)].action ==
				       model::Action::deny;
		};
		const nw_decision decision = policy::walk(compiled_, probe.packet, is_denied);
		if (!(decision.flags & NW_DECISION_HAS_TLS))
			return decision;
		const inspection::Selection selection(
			tls_rules_, {probe.packet, inspection::Protocol::tls, probe.name},
			policy::reachable_decisions(
				{compiled_.nodes(), compiled_.decisions(), compiled_.root(), sets_},
				probe.packet),
			[&](const nw_decision &each) { return is_denied(each.group, each.grant_set); });
		const std::vector<inspection::Header> headers{{"host", probe.name}};
		return selection
			.evaluate({inspection::Server::Handshake::assumed},
				  {probe.call.method, probe.name, "/", headers})
			.decision;
	}

	policy::CompiledPolicy compiled_;
	const model::Policy &effective_;
	names::NameRules rules_;
	std::string hosts_;
	sets::SetTables sets_;
	std::shared_ptr<const inspection::Rules> tls_rules_ =
		inspection::Rules::of_image(policy::tls_image_of(effective_)).value_or(nullptr);
};

std::size_t index_after(const std::string &path, std::size_t bracket)
{
	return std::stoul(path.substr(bracket + 1));
}

model::Policy with_move(model::Policy policy, const Edit &edit)
{
	const auto move = [&](auto &items) {
		std::vector<std::size_t> order = policy::by_priority(items);
		const std::size_t moved = index_after(edit.path, edit.path.rfind('['));
		std::erase(order, moved);
		order.insert(std::ranges::find(order, index_after(edit.before, edit.before.rfind('['))),
			     moved);
		for (std::uint32_t rank = 0; rank < order.size(); rank++)
			items[order[rank]].priority = rank;
	};
	if (edit.path.contains(".rules"))
		move(policy.source_groups[index_after(edit.path, edit.path.find('['))].rules);
	else
		move(policy.source_groups);
	return policy;
}

model::Policy without(model::Policy policy, const std::string &path)
{
	const auto erase = [](auto &items, std::size_t index) {
		items.erase(items.begin() + static_cast<long>(index));
	};
	const std::size_t first = index_after(path, path.find('[')),
			  last = index_after(path, path.rfind('['));
	if (path.starts_with("sets"))
		erase(policy.sets, first);
	else if (path.starts_with("inbound"))
		erase(policy.inbound, first);
	else if (path.ends_with(".default_action"))
		policy.source_groups[first].default_action.reset();
	else if (path.contains(".rules"))
		erase(policy.source_groups[first].rules, last);
	else
		erase(policy.source_groups, first);
	return policy;
}

sets::Lists random_feeds(Random &random)
{
	sets::Lists lists;
	for (const char *name : {"f", "g"}) {
		std::vector<std::string> lines;
		for (const char *line :
		     {"10.0.0.0/25", "10.0.1.1/32", "10.9.0.1/32", "fd00::/64", "fd00:1::/64", "192.0.2.1/32",
		      "198.51.100.0/24", "2001:db9::/32", "a.test", "x.a.test", "c.test"})
			if (random.chance(40))
				lines.push_back(text(line, random.chance(20) ? "\t443/" : ""));
		lists[name] =
			sets::list_of(lines, sets::FeedHead{.severity = "high", .ports = {"443/"}}.json());
	}
	return lists;
}

std::string kind_of(std::string path)
{
	std::erase_if(path, [](char each) { return each >= '0' && each <= '9'; });
	return path;
}

} // namespace

TEST_CASE("deleting an item that is called ineffective changes no probe")
{
	const auto network = [](const char *written) { return parse_network(written).value(); };
	std::map<std::string, std::size_t> counts;
	sets::TestTables tables;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + policy_count; seed++) {
		Random random(seed);
		const std::string document = properties::overlapping_policy(random);
		INFO("seed ", seed, "\n", document);
		const auto written = policy::parse(document, policy::Syntax::yaml);
		REQUIRE_MESSAGE(written, written.error().what);
		names::Clients clients{{network("10.9.0.0/16")}};
		if (random.chance(10))
			clients.site_resolvers = {network("10.9.0.1/32")};
		std::vector<std::pair<std::string, model::Policy>> reduced;
		for (const auto &warning :
		     policy::effect::ineffective_items(*written, {0, {}, !clients.site_resolvers.empty()}))
			for (const policy::effect::Fix &fix : warning.fixes)
				if (!fix.changes_traffic) {
					REQUIRE((fix.edits.size() == 1 &&
						 fix.edits[0].kind == Edit::Kind::remove));
					reduced.emplace_back(warning.path + ": " + warning.what,
							     without(*written, fix.edits[0].path));
					counts[kind_of(fix.edits[0].path)]++;
				}
		for (int round = 0; round < 2 && !reduced.empty(); round++) {
			REQUIRE(tables.feeds.update(random_feeds(random), 0));
			policy::SetBindings bindings = tables.feeds.enforced()->bindings();
			bindings.tables = clients.sets = tables.file.tables();
			bindings.now_s = round == 0 ? 0 : random.pick(properties::times_around_expiry_s);
			const Observed whole(*written, bindings, clients);
			std::vector<std::pair<Probe, std::string>> probes(probe_count);
			for (auto &[probe, seen] : probes)
				seen = whole.of(probe = random_probe(random));
			for (const auto &[warning, rest] : reduced) {
				const Observed after(rest, bindings, clients);
				for (const auto &[probe, seen] : probes)
					if (const std::string now = after.of(probe); now != seen)
						FAIL(warning, "\n", format_address(probe.packet.source),
						     " to ", format_address(probe.packet.destination), " ",
						     probe.name, " ", int{probe.packet.protocol}, "/",
						     probe.packet.destination_port, " at ", bindings.now_s,
						     ": ", seen, " becomes ", now);
			}
		}
	}
	for (const char *kind : {"sets[]", "inbound[]", "source_groups[]", "source_groups[].rules[]",
				 "source_groups[].default_action"})
		CHECK_MESSAGE(counts[kind] >= 20, std::string(kind));
	MESSAGE(counts["source_groups[].rules[]"], " rules and ", counts["source_groups[]"],
		" groups were deleted");
}

TEST_CASE("no offered move or deletion lets a probe pass that a rule denies")
{
	names::Clients clients{{parse_network("10.9.0.0/16").value()}};
	sets::TestTables tables;
	std::size_t fix_count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + policy_count / 4; seed++) {
		Random random(seed);
		const std::string document = properties::overlapping_policy(random);
		const model::Policy written = policy::parse(document, policy::Syntax::yaml).value();
		REQUIRE(tables.feeds.update(random_feeds(random), 0));
		policy::SetBindings bindings = tables.feeds.enforced()->bindings();
		bindings.tables = clients.sets = tables.file.tables();
		const Observed before(written, bindings, clients);
		std::vector<Probe> denied(probe_count);
		std::ranges::generate(denied, [&] { return random_probe(random); });
		std::erase_if(denied, [&](const Probe &each) {
			return before.fate_of(each) != std::pair(false, true);
		});
		for (auto &warning : policy::effect::ineffective_items(written, {})) {
			policy::effect::drop_reopening_fixes(written, warning);
			if (warning.fixes.empty() || !warning.fixes[0].changes_traffic ||
			    warning.path.starts_with("inbound"))
				continue;
			const Edit &edit = warning.fixes[0].edits[0];
			if (!edit.path.ends_with(']'))
				continue;
			const model::Policy fixed = edit.kind == Edit::Kind::move
							    ? with_move(written, edit)
							    : without(written, edit.path);
			const Observed after(fixed, bindings, clients);
			fix_count++;
			for (const Probe &probe : denied)
				if (after.fate_of(probe).first)
					FAIL("seed ", seed, "\n", document, warning.fixes[0].label, " opens ",
					     probe.name, " at ", format_address(probe.packet.destination),
					     ' ', int{probe.packet.protocol}, '/',
					     probe.packet.destination_port, " for ",
					     format_address(probe.packet.source));
		}
	}
	CHECK(fix_count >= 50);
}
