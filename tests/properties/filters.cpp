// Reads and generates filters, groups them into a policy, and evaluates packets by the list itself.
#include "properties/filters.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "path/packet.h"

#include <algorithm>
#include <map>
#include <sstream>

namespace neuwerk::properties {

namespace {

using policy::Interval;

constexpr Interval any_port{0, 0xffff};

Interval range_of(const Network &network)
{
	const std::uint32_t first = network.address.to_ipv4();
	return {first, first | static_cast<std::uint32_t>(0xffffffffull >> network.length)};
}

bool has_ports(std::uint8_t protocol)
{
	return protocol == NW_PROTOCOL_TCP || protocol == NW_PROTOCOL_UDP;
}

bool overlap(Interval a, Interval b)
{
	return a.first <= b.last && b.first <= a.last;
}

bool holds(Interval range, std::uint32_t value)
{
	return overlap(range, {value, value});
}

bool holds(const Filter &filter, const model::Packet &packet)
{
	return holds(range_of(filter.source), packet.source.to_ipv4()) &&
	       holds(range_of(filter.destination), packet.destination.to_ipv4()) &&
	       filter.protocol.value_or(packet.protocol) == packet.protocol &&
	       holds(filter.source_ports, packet.source_port) &&
	       holds(filter.destination_ports, packet.destination_port);
}

bool overlap_ignoring_sources(const Filter &a, const Filter &b)
{
	return overlap(a.destination_ports, b.destination_ports) && overlap(a.source_ports, b.source_ports) &&
	       (!a.protocol || !b.protocol || a.protocol == b.protocol) &&
	       overlap(range_of(a.destination), range_of(b.destination));
}

std::vector<model::PortRange> selector_of(Interval ports)
{
	if (ports == any_port)
		return {};
	return {{static_cast<std::uint16_t>(ports.first), static_cast<std::uint16_t>(ports.last)}};
}

model::Rule rule_of(const Filter &filter, std::uint32_t number)
{
	model::Rule rule{text("f", number),
			 0,
			 number % 2 == 0 ? model::Action::allow : model::Action::deny,
			 model::Mode::enforce,
			 {}};
	rule.match.destinations = {filter.destination};
	rule.match.protocol = filter.protocol;
	rule.match.source_ports = selector_of(filter.source_ports);
	rule.match.destination_ports = selector_of(filter.destination_ports);
	return rule;
}

model::Packet packet_of(std::uint32_t source, std::uint32_t destination, std::uint8_t protocol,
			std::uint32_t source_port, std::uint32_t destination_port)
{
	const bool is_icmp = protocol == NW_PROTOCOL_ICMP;
	return {ipv4(source),
		ipv4(destination),
		protocol,
		static_cast<std::uint16_t>(has_ports(protocol) || is_icmp ? source_port : 0),
		static_cast<std::uint16_t>(has_ports(protocol) ? destination_port : 0),
		static_cast<std::uint8_t>(is_icmp ? NW_ICMP_ECHO_REQUEST : 0)};
}

std::uint8_t protocol_of(const Filter &filter, Random &random)
{
	return filter.protocol.value_or(random.pick<std::uint8_t>({NW_PROTOCOL_TCP, NW_PROTOCOL_UDP}));
}

} // namespace

Result<std::vector<Filter>> read_filters(std::istream &lines)
{
	std::vector<Filter> filters;
	for (std::string line; std::getline(lines, line);) {
		std::istringstream words(line);
		std::string source, destination;
		Filter filter;
		char mark = 0;
		unsigned protocol = 0, mask = 0;
		if (!(words >> mark))
			continue;
		words >> source >> destination >> filter.source_ports.first >> mark >>
			filter.source_ports.last >> filter.destination_ports.first >> mark >>
			filter.destination_ports.last >> std::hex >> protocol >> mark >> mask;
		const auto from = parse_ipv4_network(source), to = parse_ipv4_network(destination);
		if (!words || !from || !to)
			return fail(ErrorKind::invalid_argument,
				    text("'", line, "' is no filter of ClassBench"));
		filter.source = Network::around(from->address, from->length);
		filter.destination = Network::around(to->address, to->length);
		if (mask != 0)
			filter.protocol = static_cast<std::uint8_t>(protocol);
		if (filter.protocol && !has_ports(*filter.protocol))
			filter.source_ports = filter.destination_ports = any_port;
		filters.push_back(filter);
	}
	return filters;
}

std::vector<Filter> random_filters(Random &random, std::size_t count)
{
	std::vector<std::uint32_t> sites(4 + count / 64);
	for (std::uint32_t &site : sites)
		site = static_cast<std::uint32_t>(random.bits());
	const auto network = [&](bool is_wide) {
		const std::uint32_t address =
			random.pick(sites) ^ random.below(1u << random.pick({4, 12, 20}));
		const auto length =
			is_wide ? random.pick({0, 0, 0, 1, 4, 8}) : random.pick({16, 20, 24, 28, 31, 32, 32});
		return Network::around(ipv4(address), static_cast<std::uint8_t>(length));
	};
	const auto ports = [&](std::uint32_t percent_of_any) {
		const std::uint32_t first = random.below(random.pick({64u, 1024u, 60'000u}));
		return random.chance(percent_of_any)
			       ? random.pick({any_port, any_port, Interval{1024, 0xffff}})
			       : Interval{first,
					  first + random.pick({0u, 0u, 0u, 1u, 9u, random.below(5000)})};
	};
	std::vector<Filter> filters(count);
	for (Filter &filter : filters) {
		const bool from_all = random.chance(35), to_all = random.chance(from_all ? 3 : 40);
		filter = {network(from_all),
			  network(to_all),
			  ports(75),
			  ports(from_all && to_all ? 0 : 30),
			  {}};
		if (random.chance(85))
			filter.protocol = random.pick<std::uint8_t>({NW_PROTOCOL_TCP, NW_PROTOCOL_UDP});
	}
	return filters;
}

FilterPolicy::FilterPolicy(std::vector<Filter> filters) : filters_(std::move(filters))
{
	policy_.default_policy = model::Action::deny;
	std::vector<Interval> sources; // of each group
	std::map<Interval, std::size_t> last_group;
	for (std::uint32_t number = 0; number < filters_.size(); number++) {
		const Filter &filter = filters_[number];
		const Interval source = range_of(filter.source);
		std::size_t &group = last_group.try_emplace(source, sources.size()).first->second;
		const auto is_in_the_way = [&](std::uint32_t other) {
			return overlap_ignoring_sources(filters_[other], filter);
		};
		for (std::size_t later = group + 1; later < sources.size(); later++)
			if (overlap(sources[later], source) &&
			    std::ranges::any_of(members_[later], is_in_the_way)) {
				group = sources.size();
				break;
			}
		if (group == sources.size()) {
			sources.push_back(source);
			members_.emplace_back();
			policy_.source_groups.push_back(
				{text("g", group), 0, model::Mode::enforce, {{filter.source}, {}}, {}, {}});
		}
		members_[group].push_back(number);
		policy_.source_groups[group].rules.push_back(rule_of(filter, number));
		(filter.source.length >= shelf_bits ? by_source_[source.first >> (32 - shelf_bits)]
		 : filter.destination.length >= shelf_bits
			 ? by_destination_[filter.destination.address.to_ipv4() >> (32 - shelf_bits)]
			 : wide_)
			.push_back(number);
	}
}

bool FilterPolicy::is_right(const model::Packet &packet, const nw_decision &decision) const
{
	const auto is_skipped = [&](std::uint32_t number) { // An allow must name ESP or GRE.
		return nw_is_tunnel(packet.protocol) && number % 2 == 0 && !filters_[number].protocol;
	};
	std::size_t first = filters_.size();
	for (const auto *list : {&by_source_[packet.source.to_ipv4() >> (32 - shelf_bits)],
				 &by_destination_[packet.destination.to_ipv4() >> (32 - shelf_bits)], &wide_})
		for (auto at = list->begin(); at != list->end() && *at < first; ++at)
			if (holds(filters_[*at], packet) && !is_skipped(*at))
				first = *at;
	const bool passes = decision.verdict == NW_VERDICT_forwarded_in_xdp;
	const auto [number, rule] = model::Decider::of(decision);
	const std::size_t group = model::index_of_group(number);
	if (group >= members_.size())
		return first == filters_.size() && !passes &&
		       decision.verdict != NW_VERDICT_dropped_no_policy;
	return members_[group].at(rule) == first && passes == (first % 2 == 0);
}

model::Packet FilterPolicy::packet_inside(Random &random) const
{
	const Filter &filter = random.pick(filters_);
	const auto in = [&](Interval range) { return random.between(range.first, range.last); };
	const std::array values{in(range_of(filter.source)), in(range_of(filter.destination)),
				in(filter.source_ports), in(filter.destination_ports)};
	return packet_of(values[0], values[1], protocol_of(filter, random), values[2], values[3]);
}

model::Packet FilterPolicy::packet_on_edges(Random &random) const
{
	const Filter *filter = &random.pick(filters_);
	const auto edge = [&](Interval range) {
		if (random.chance(15))
			filter = &random.pick(filters_);
		return random.chance(50) ? range.first - random.chance(15) : range.last + random.chance(15);
	};
	const std::array values{edge(range_of(filter->source)), edge(range_of(filter->destination)),
				edge(filter->source_ports), edge(filter->destination_ports)};
	return packet_of(values[0], values[1], protocol_of(*filter, random), values[2], values[3]);
}

} // namespace neuwerk::properties
