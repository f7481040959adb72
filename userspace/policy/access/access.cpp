// Evaluates one connection of each combination of classes that a changed rule can match.
#include "policy/access/access.h"

#include "abi/verdict.h"
#include "path/packet.h"
#include "policy/access/collector.h"
#include "policy/access/inspection_words.h"
#include "policy/access/sentence.h"
#include "policy/dns/connection.h"
#include "policy/dns/tables.h"
#include "policy/model/gateway_traits.h"

#include <algorithm>

namespace neuwerk::access_review {

namespace {

constexpr std::size_t evaluation_work = 10, bytes_per_work = 20;

model::Packet packet_of(const Address &client, Number address, Number service, Number source_port)
{
	model::Packet packet{client, address_at(address), static_cast<std::uint8_t>(service >> 16)};
	if (model::is_tunnel(packet.protocol))
		return packet;
	packet.source_port = static_cast<std::uint16_t>(source_port);
	if (packet.protocol != NW_PROTOCOL_ICMP) {
		packet.destination_port = static_cast<std::uint16_t>(service);
		return packet;
	}
	packet.protocol = client.is_ipv4() ? NW_PROTOCOL_ICMP : NW_PROTOCOL_ICMPV6;
	packet.icmp_type = static_cast<std::uint8_t>(service >> 8);
	packet.icmp_code = static_cast<std::uint8_t>(service);
	return packet;
}

bool passes(const nw_decision &decision)
{
	return decision.verdict == NW_VERDICT_forwarded_in_xdp;
}

bool is_by_rule(const names::PolicyView &view, const nw_decision &decision)
{
	return !view.compiled.rule_name(model::Decider::of(decision)).empty();
}

struct Evaluation : names::NamedExample {
	std::optional<Traffic> inspection = {}; // if that changes
};

class Search {
public:
	explicit Search(const Comparison &comparison) : comparison_(comparison) {}

	Changes run()
	{
		compare_inbound();
		for (const ValueClass &clients : client_classes())
			if (spend(work_, 1))
				compare_outbound(clients);
		Changes changes = collector_.finish();
		changes.is_complete &= is_complete_;
		return changes;
	}

private:
	bool spend(std::size_t &account, std::size_t units)
	{
		account += units;
		is_complete_ &= account <= access_work_limit;
		return account <= access_work_limit;
	}

	// A Kubernetes source counts by the example of each of its aliases.
	[[nodiscard]] std::vector<ValueClass> client_classes()
	{
		Partition partition;
		partition.add(comparison_.internal);
		for (const Ranges &special : comparison_.special_sources)
			partition.add(special);
		for (const names::PolicyView *view : comparison_.views) {
			for (const model::SourceGroup &group :
			     view->compiled.effective(view->policy).source_groups)
				partition.add(ranges_of(group.sources.prefixes));
			if (const auto &resolved = view->compiled.resolved())
				for (const auto &[alias, member] : resolved->alias_examples)
					partition.add({{number_of(member), number_of(member)}});
		}
		for (const names::PolicyView *view : comparison_.views)
			is_complete_ &=
				policy::selectors_of(view->policy) == policy::selectors_of(to_.policy);
		return partition.classes({unicast_range(true), unicast_range(false)}, {},
					 [](Number client) { return address_at(client).is_ipv4(); });
	}

	// With an origin, only an opening of what was closed since then is an effect.
	[[nodiscard]] std::optional<Effect> effect_of(const names::NamedExample &example,
						      const auto &decide) const
	{
		if (passes(example.from) == passes(example.to))
			return std::nullopt;
		if (!origin_)
			return passes(example.to) ? Effect::opens : Effect::closes;
		if (passes(example.from))
			return std::nullopt;
		const nw_decision first = decide(*origin_);
		const bool is_closed =
			passes(first) || (is_by_rule(from_, example.from) && !is_by_rule(*origin_, first));
		return is_closed ? std::optional(Effect::opens) : std::nullopt;
	}

	[[nodiscard]] std::optional<Effect> effect_of(const names::NamedExample &example) const
	{
		return effect_of(example, [&](const names::PolicyView &view) {
			return names::predict(view.compiled, view.rules, {example.query, example.hostname})
				.with_query();
		});
	}

	[[nodiscard]] Evaluation evaluate(const model::Packet &packet, const std::string &name)
	{
		const names::Attempt attempt{packet, name};
		const names::Prediction before = names::predict(from_.compiled, from_.rules, attempt),
					after = names::predict(to_.compiled, to_.rules, attempt);
		Evaluation example{{{packet, before.with_query(), after.with_query()}, name}};
		if (!origin_ && passes(example.to) && (before.is_inspected || after.is_inspected)) {
			Traffic traffic{.effect = Effect::inspects,
					.inspection = inspection_words(to_, attempt, after)};
			if (passes(example.from))
				traffic.old_inspection = inspection_words(from_, attempt, before);
			spend(work_, traffic.inspection.size() / bytes_per_work);
			if (traffic.old_inspection.value_or("") != traffic.inspection)
				example.inspection = std::move(traffic);
		}
		// A prediction is that of the best request, so it hides which requests were closed.
		is_complete_ &= !(origin_ && passes(example.from) && passes(example.to) &&
				  (before.is_intercepted || before.needs_certificate));
		return example;
	}

	// Whether a name at a particular address changes like the name alone, or like the address alone.
	[[nodiscard]] bool is_implied(const Evaluation &example, const auto &change_of)
	{
		model::Packet elsewhere = example.query;
		elsewhere.destination = model::placeholder_for(elsewhere.source);
		return change_of(example) == change_of(evaluate(elsewhere, example.hostname)) ||
		       change_of(example) == change_of(evaluate(example.query, ""));
	}

	void add_changes(Cell &cell, const Evaluation &example, bool is_combined, const Ranges &source_ports,
			 const Ranges &services)
	{
		const auto access_of = [this](const Evaluation &each) { return effect_of(each); };
		if (const auto effect = effect_of(example);
		    effect && !(is_combined && is_implied(example, access_of)))
			cell.add({.effect = *effect, .source_ports = source_ports}, services, example);
		if (!example.inspection ||
		    (is_combined && is_implied(example, std::mem_fn(&Evaluation::inspection))))
			return;
		Traffic traffic = *example.inspection;
		traffic.source_ports = source_ports;
		cell.add(traffic, services, example);
	}

	void compare_cell(const Address &client, const TrafficClasses &classes, const NameClass &names,
			  const ValueClass &addresses)
	{
		const bool is_named = !names.entries.empty(),
			   is_combined = is_named &&
					 address_at(addresses.example) != model::placeholder_for(client);
		// The many combinations of names and addresses must not use up the work of the plain cases.
		std::size_t &account = is_combined ? combined_work_ : work_;
		const auto may_differ = [&](Mask mask) {
			return names.is_changed || (names.mask & addresses.mask & mask) != 0;
		};
		if (!spend(account, 1) || !may_differ(every_rule))
			return;
		Cell cell(from_, to_);
		for (const ValueClass &ports : classes.source_ports)
			for (const ValueClass &services : classes.services) {
				const bool is_open = may_differ(ports.mask & services.mask);
				if (!spend(account, is_open ? evaluation_work : 1))
					return;
				if (!is_open)
					continue;
				const Evaluation example = evaluate(
					packet_of(client, addresses.example, services.example, ports.example),
					names.example);
				add_changes(cell, example, is_combined, ports.ranges, services.ranges);
			}
		for (Change &change : cell.take()) {
			change.destinations = {is_named ? Ranges() : addresses.ranges, names.entries};
			if (is_combined)
				change.traffic.resolved_to = addresses.ranges;
			collector_.add(std::move(change));
		}
	}

	void compare_outbound(const ValueClass &clients)
	{
		const Address client = address_at(clients.example);
		const ClientRules rules(comparison_, client);
		if (!spend(work_, rules.size()) || !rules.has_changed() ||
		    (origin_ && treat_alike(*origin_, from_, client)))
			return;
		const TrafficClasses classes = rules.classes();
		work_ += classes.work;
		is_complete_ &= classes.is_exact;
		std::vector<std::string_view> entries;
		for (const NameClass &names : classes.names) {
			entries.insert(entries.end(), names.entries.begin(), names.entries.end());
			for (const ValueClass &addresses : classes.addresses) {
				const bool is_plain =
					names.entries.empty() ||
					addresses.example == number_of(model::placeholder_for(client));
				if (is_plain || spend(combined_work_, 0))
					compare_cell(client, classes, names, addresses);
			}
			if (!spend(work_, classes.addresses.size() / evaluation_work))
				break;
		}
		const auto is_workload = [&](const names::PolicyView &view) {
			return view.rules.tables().source_of(client).address != client;
		};
		// A search that stopped within these clients does not know the exceptions of a wildcard.
		if (spend(work_, 0))
			collector_.end_clients(clients.ranges, is_workload(from_) || is_workload(to_),
					       entries);
	}

	void compare_inbound_cell(const Address &source, Direction direction, const ValueClass &addresses,
				  const std::vector<ValueClass> &all_services)
	{
		Cell cell(from_, to_);
		for (const ValueClass &services : all_services) {
			const model::Packet packet =
				packet_of(source, addresses.example, services.example, 49152);
			const bool is_to_node = direction == Direction::forwarded;
			const names::NamedExample example{
				{packet, policy::walk_inbound(from_.compiled, packet, is_to_node),
				 policy::walk_inbound(to_.compiled, packet, is_to_node)},
				""};
			const auto before = from_.compiled.target_of(example.from, 0),
				   after = to_.compiled.target_of(example.to, 0);
			const Endpoint target = (passes(example.to) ? after : before).value_or(Endpoint());
			const auto effect = effect_of(example, [&](const names::PolicyView &view) {
				return policy::walk_inbound(view.compiled, packet, is_to_node);
			});
			if (effect || (!origin_ && passes(example.to) && before != after))
				cell.add({.effect = effect.value_or(Effect::redirects),
					  .direction = direction,
					  .target = target.address,
					  .target_port_offset = target.port},
					 services.ranges, example);
		}
		for (Change &change : cell.take()) {
			change.destinations.addresses = addresses.ranges;
			collector_.add(std::move(change));
		}
	}

	void compare_inbound()
	{
		const auto &before = from_.compiled.effective(from_.policy).inbound,
			   &after = to_.compiled.effective(to_.policy).inbound;
		if (before == after)
			return;
		Partition by_source, by_address, by_service;
		for (const names::PolicyView *view : comparison_.views)
			for (const model::InboundRule &rule :
			     view->compiled.effective(view->policy).inbound) {
				by_source.add(ranges_of(rule.sources));
				by_address.add(ranges_of(rule.destinations));
				for (const std::uint8_t protocol : rule.protocols)
					for (const auto [first, last] : rule.ports)
						by_service.add({service_range(protocol, first, last)});
			}
		for (const bool is_ipv4 : {true, false}) {
			const Number echo = nw_echo_request(is_ipv4 ? NW_PROTOCOL_ICMP : NW_PROTOCOL_ICMPV6)
					    << 8;
			const auto services = by_service.classes(
				{service_range(NW_PROTOCOL_ICMP, echo, echo),
				 service_range(NW_PROTOCOL_TCP, 1), service_range(NW_PROTOCOL_UDP, 1)},
				{}, [](Number service) { return static_cast<std::uint64_t>(service >> 16); });
			const auto hosts = by_address.classes({unicast_range(is_ipv4)});
			for (const ValueClass &sources : by_source.classes({unicast_range(is_ipv4)})) {
				if (!spend(inbound_work_, 2 * hosts.size() * services.size()))
					return;
				for (const ValueClass &addresses : hosts)
					for (const Direction direction :
					     {Direction::forwarded, Direction::routed})
						compare_inbound_cell(address_at(sources.example), direction,
								     addresses, services);
				collector_.end_clients(sources.ranges, false, {});
			}
		}
	}

	const Comparison &comparison_;
	const names::PolicyView &from_ = comparison_.from, &to_ = comparison_.to,
				*origin_ = comparison_.origin;
	Collector collector_;
	std::size_t work_ = 0, combined_work_ = 0, inbound_work_ = 0;
	bool is_complete_ = true;
};

Changes changes_of(const Comparison &comparison)
{
	Changes changes = Search(comparison).run();
	for (Change &change : changes.items)
		change.sentence = sentence_of(change, comparison);
	return changes;
}

} // namespace

Changes access_changes(const names::PolicyView &from, const names::PolicyView &to, const sets::Lists &feeds)
{
	return changes_of(comparison_of(from, to, feeds));
}

Changes reopenings(const names::PolicyView &origin, const names::PolicyView &from,
		   const names::PolicyView &to, const sets::Lists &feeds)
{
	return changes_of(comparison_of(from, to, feeds, &origin));
}

} // namespace neuwerk::access_review
