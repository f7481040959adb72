// Treats the rules between the common start and the common end of both lists as changed.
//
// A selector here may match more than its rule does. That only costs evaluations.
#include "policy/access/client_rules.h"

#include "path/address_set.h"
#include "path/grant.h"
#include "path/packet.h"
#include "policy/compile.h"
#include "policy/dns/tables.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/regex_entries.h"
#include "policy/model/private_addresses.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::access_review {

namespace {

using Step = ClientRules::Step;

// The packet path, the proxy or the DNS settings treat these ports specially.
constexpr std::uint16_t special_ports[] = {53, 80, 443, 853};

std::vector<Step> steps_of(const names::PolicyView &view, const Address &client)
{
	const names::NameRules::Tables &tables = view.rules.tables();
	std::vector<Step> steps;
	for (const std::uint32_t rank : tables.all.ranks(tables.source_of(client))) {
		const model::SourceGroup &group =
			view.compiled.effective(view.policy).source_groups[tables.order[rank]];
		for (const std::size_t index : policy::by_priority(group.rules))
			steps.push_back({&group, &group.rules[index]});
		steps.push_back({&group, nullptr});
	}
	return steps;
}

bool are_alike(const Step &one, const Step &other)
{
	const auto of_rule = [](const Step &step) {
		const model::Rule &rule = *step.rule;
		return std::tuple(rule.action, rule.mode, rule.strict_dns_binding, rule.allows,
				  only_reports(*step.group, rule),
				  rule.has_written_names.value_or(has_names(rule.match)));
	};
	// The families of the sources decide whether a rule for 0.0.0.0/0 ends a DNS query.
	const auto of_group = [](const model::SourceGroup &group) {
		const auto is_ipv4 = [](const Network &network) { return network.address.is_ipv4(); };
		return std::tuple(group.mode, group.default_action, group.takes_any_resolver,
				  std::ranges::any_of(group.sources.prefixes, is_ipv4),
				  std::ranges::all_of(group.sources.prefixes, is_ipv4));
	};
	if (!one.rule || !other.rule)
		return one.rule == other.rule && of_group(*one.group) == of_group(*other.group);
	return one.rule->match == other.rule->match && of_rule(one) == of_rule(other);
}

bool is_intercepting(const Step &step)
{
	return step.rule && intercepts(*step.rule);
}

// Pairs the match of each intercepting step with the injection rules that name its group.
auto injections_of(const names::PolicyView &view, const std::vector<Step> &steps)
{
	std::vector<std::pair<const model::Match &, const model::InjectionRule &>> all;
	for (const model::InjectionRule &rule : view.policy.injections)
		for (const Step &step : steps)
			if (is_intercepting(step) && std::ranges::count(rule.groups, step.group->id) != 0)
				all.emplace_back(step.rule->match, rule);
	return all;
}

Ranges port_ranges(std::span<const model::PortRange> ports, Number protocol = 0)
{
	std::vector<Range> ranges;
	for (const auto [first, last] : ports)
		ranges.push_back(service_range(protocol, first, last));
	return ports.empty() ? Ranges{service_range(protocol)} : merged(std::move(ranges));
}

void add_icmp(const model::Match &match, std::vector<Range> &services)
{
	if (match.icmp_types.empty() && match.icmp_codes.empty())
		return services.push_back(service_range(NW_PROTOCOL_ICMP));
	for (unsigned type = 0; type <= UINT8_MAX; type++) {
		if (!match.icmp_types.empty() && std::ranges::count(match.icmp_types, type) == 0)
			continue;
		if (match.icmp_codes.empty())
			services.push_back(service_range(NW_PROTOCOL_ICMP, type << 8, type << 8 | UINT8_MAX));
		for (const std::uint8_t code : match.icmp_codes)
			services.push_back(
				service_range(NW_PROTOCOL_ICMP, type << 8 | code, type << 8 | code));
	}
}

Ranges services_of(const model::Match &match)
{
	std::vector<std::uint8_t> protocols{NW_PROTOCOL_TCP, NW_PROTOCOL_UDP, NW_PROTOCOL_ICMP,
					    NW_PROTOCOL_GRE, NW_PROTOCOL_ESP};
	if (match.protocol && !match.tls) // A TLS rule can deny QUIC.
		(protocols = match.more_protocols).push_back(*match.protocol);
	std::vector<Range> services;
	for (const std::uint8_t protocol : protocols)
		if (nw_is_icmp(protocol))
			add_icmp(match, services);
		else if (model::is_tunnel(protocol))
			services.push_back(service_range(protocol));
		else
			std::ranges::copy(port_ranges(match.destination_ports, protocol),
					  std::back_inserter(services));
	return merged(std::move(services));
}

std::vector<ValueClass> service_classes(Partition &partition, bool has_tunnels, bool is_ipv4)
{
	Ranges space{service_range(NW_PROTOCOL_ICMP), service_range(NW_PROTOCOL_TCP, 1),
		     service_range(NW_PROTOCOL_UDP, 1)};
	if (has_tunnels)
		space.insert(space.end(),
			     {service_range(NW_PROTOCOL_GRE, 0, 0), service_range(NW_PROTOCOL_ESP, 0, 0)});
	const Number echo = nw_echo_request(is_ipv4 ? NW_PROTOCOL_ICMP : NW_PROTOCOL_ICMPV6);
	const std::array preferred{service_range(NW_PROTOCOL_ICMP, echo << 8).first};
	for (const Range &protocol : space)
		partition.add({protocol});
	for (const std::uint16_t port : special_ports)
		partition.add({service_range(NW_PROTOCOL_TCP, port, port),
			       service_range(NW_PROTOCOL_UDP, port, port)});
	std::vector<ValueClass> classes = partition.classes(space, preferred);
	// The first class that changes gives the example, which is HTTPS if possible.
	std::ranges::stable_sort(classes, {}, [](const ValueClass &each) {
		return std::pair(each.example >> 16 != NW_PROTOCOL_TCP,
				 (each.example & UINT16_MAX) != NW_PORT_HTTPS);
	});
	return classes;
}

// The entries and patterns by which some rules select names. Each list of entries has its own value in the
// index.
struct NameSelectors {
	void add(const model::Match &match, std::uint32_t step)
	{
		add_entries(match.hosts, step);
		add_pattern(match.dns_hostname);
		if (!match.tls)
			return;
		if (const auto &name = match.tls->sni) {
			add_entries(name->exact, step);
			add_pattern(name->regex);
		}
		if (const auto &http = match.tls->http; http && http->request && http->request->host) {
			add_entries(http->request->host->exact, step);
			add_pattern(http->request->host->regex);
		}
	}

	void add_entries(const std::vector<std::string> &list, std::uint32_t step)
	{
		for (const std::string &entry : list) {
			entries.push_back({entry, static_cast<std::uint32_t>(entry_steps.size())});
			if (sets::is_set_entry(entry))
				has_feeds = true;
			else
				add_name(entry, names);
			is_exact &= entry.find('*', 1) == std::string::npos &&
				    (!entry.starts_with('*') || entry.size() == 1 || entry[1] == '.');
		}
		entry_steps.push_back(step);
	}

	void add_pattern(const std::optional<std::string> &pattern)
	{
		if (!pattern)
			return;
		patterns.push_back(*pattern);
		const hosts::RegexEntries meaning = hosts::entries_of_regex(*pattern);
		is_exact &= meaning.is_exact;
		for (const std::string &entry : meaning.entries)
			add_name(entry, names);
	}

	std::vector<hosts::Entry> entries;
	std::vector<std::string> patterns, names{std::string(hosts::every_name)};
	std::vector<std::uint32_t> entry_steps; // by value
	bool has_feeds = false, is_exact = true;
};

sets::SetTables set_tables_of(const Comparison &comparison)
{
	for (const names::PolicyView *view : comparison.views)
		if (view->compiled.resolved())
			return view->compiled.classifier().sets;
	return comparison.from.compiled.classifier().sets;
}

bool have_same_settings(const names::PolicyView &one, const names::PolicyView &other)
{
	const auto settings_of = [](const names::PolicyView &view) {
		return std::tuple(view.compiled.tables().gateway->has_tunnels, view.policy.default_policy,
				  view.policy.default_mode, view.rules.has_packet_order());
	};
	return settings_of(one) == settings_of(other);
}

void add_special(const policy::Entries &all, std::size_t field, std::vector<Ranges> &special)
{
	for (const policy::Entry &entry : all.entries) {
		if (entry.group != NW_NO_GROUP)
			continue;
		Ranges &ranges = special.emplace_back();
		for (const auto [first, last] : all.sets.at(field)[entry.set.at(field)])
			ranges.push_back({number_of(ipv4(first)), number_of(ipv4(last))});
	}
}

} // namespace

Comparison comparison_of(const names::PolicyView &from, const names::PolicyView &to, const sets::Lists &feeds,
			 const names::PolicyView *origin)
{
	Comparison comparison{from, to, origin, {&to, &from}};
	if (origin)
		comparison.views.push_back(origin);
	comparison.contents = contents_of(comparison.views, feeds);
	comparison.internal = ranges_of(to.compiled.tables().gateway->internal);
	add_special(to.compiled.classifier().entries, NW_FIELD_SOURCE, comparison.special_sources);
	add_special(to.compiled.classifier().entries, NW_FIELD_DESTINATION, comparison.special_destinations);
	for (const names::PolicyView *view : comparison.views)
		comparison.has_tunnels |= view->compiled.tables().gateway->has_tunnels;
	comparison.differs_everywhere = !have_same_settings(from, to);
	return comparison;
}

bool treat_alike(const names::PolicyView &one, const names::PolicyView &other, const Address &client)
{
	return have_same_settings(one, other) &&
	       std::ranges::equal(steps_of(one, client), steps_of(other, client), are_alike);
}

ClientRules::ClientRules(const Comparison &comparison, const Address &client)
    : comparison_(comparison), client_(client), steps_(steps_of(comparison.from, client)),
      differs_everywhere_(comparison.differs_everywhere)
{
	const std::vector<Step> after = steps_of(comparison.to, client);
	const bool injects_otherwise = !comparison.origin && injections_of(comparison.from, steps_) !=
								     injections_of(comparison.to, after);
	auto [old_first, new_first] = std::ranges::mismatch(steps_, after, are_alike);
	auto old_end = steps_.end();
	auto new_end = after.end();
	for (; old_end != old_first && new_end != new_first && are_alike(old_end[-1], new_end[-1]); --new_end)
		--old_end;
	const std::size_t first = old_first - steps_.begin(),
			  count = (old_end - old_first) + (new_end - new_first);
	steps_.insert(old_end, new_first, new_end);
	for (std::size_t number = 0; number < count; number++) {
		Step &step = steps_[first + number];
		step.mask = Mask{1} << number % 64;
		differs_everywhere_ |= !step.rule || step.rule->match.dns_hostname;
	}
	for (Step &step : steps_)
		if (injects_otherwise && step.mask == 0 && is_intercepting(step))
			step.mask = Mask{1} << count % 64;
	has_changed_ = differs_everywhere_ || count > 0 || injects_otherwise;
	if (has_changed_ && comparison.origin)
		std::ranges::copy(steps_of(*comparison.origin, client), std::back_inserter(steps_));
	std::erase_if(steps_, [](const Step &step) { return !step.rule; });
}

void ClientRules::add_names(TrafficClasses &classes) const
{
	NameSelectors selectors;
	Mask unnamed = differs_everywhere_ ? every_rule : 0;
	for (std::uint32_t index = 0; const Step &step : steps_) {
		selectors.add(step.rule->match, index++);
		unnamed |= step.rule->match.hosts.empty() || step.rule->match.tls ? step.mask : 0;
	}
	if (const auto step = std::ranges::find_if(steps_, is_intercepting); step != steps_.end())
		for (const names::PolicyView *view : comparison_.views)
			for (const model::InjectionRule &rule : view->policy.injections)
				selectors.add_entries(rule.hosts,
						      static_cast<std::uint32_t>(step - steps_.begin()));
	for (const Content &content : comparison_.contents)
		if (selectors.has_feeds && content.is_feed) {
			std::ranges::copy(content.names, std::back_inserter(selectors.names));
			selectors.is_exact &= !content.is_cut;
		}
	sort_names(selectors.names);
	classes.is_exact &= selectors.is_exact;
	classes.work += 2 * selectors.names.size();
	const std::string index = hosts::build_index(selectors.entries);
	const policy::NamePatterns patterns(selectors.patterns);
	const sets::SetTables tables = set_tables_of(comparison_);
	classes.names.push_back({{}, "", unnamed, differs_everywhere_}); // a connection without a name
	std::map<std::array<std::vector<std::uint32_t>, 2>, std::size_t> places;
	for (std::string &entry : selectors.names) {
		const std::string name = example_name_of(entry);
		const auto [place, is_new] = places.try_emplace(
			{tables.find_hosts(index, name), patterns.matches(name)}, classes.names.size());
		if (is_new) {
			bool is_changed = comparison_.from.rules.evaluate(client_, name).is_allowed !=
					  comparison_.to.rules.evaluate(client_, name).is_allowed;
			for (const std::uint32_t list : place->first[0])
				is_changed |= steps_[selectors.entry_steps[list]].mask != 0;
			classes.names.push_back({{}, name, unnamed, is_changed || differs_everywhere_});
		}
		classes.names[place->second].entries.push_back(std::move(entry));
	}
}

Partition ClientRules::by_address() const
{
	Partition partition;
	partition.add(comparison_.internal);
	for (const Ranges &special : comparison_.special_destinations)
		partition.add(special);
	if (std::ranges::any_of(steps_,
				[](const Step &step) { return policy::opens_only_public(*step.rule); }))
		partition.add(ranges_of(model::private_networks()));
	for (const Step &step : steps_)
		if (const model::Match &match = step.rule->match; match.destinations.empty())
			partition.add_unlimited(step.mask);
		else
			partition.add(ranges_of(match.destinations), step.mask);
	return partition;
}

TrafficClasses ClientRules::classes() const
{
	TrafficClasses classes;
	add_names(classes);
	Partition addresses = by_address(), services, source_ports;
	std::set<sets::SetId> address_sets;
	for (const Step &step : steps_) {
		services.add(services_of(step.rule->match), step.mask);
		source_ports.add(port_ranges(step.rule->match.source_ports), step.mask);
		address_sets.insert(step.rule->match.address_set);
	}
	address_sets.erase(0);
	for (const Content &content : comparison_.contents)
		if (!address_sets.empty() && content.is_feed) {
			classes.is_exact &= !content.is_cut;
			for (const Network &network : content.networks)
				addresses.add_cut(range_of(network));
		}
	const auto feeds_of = [&, tables = set_tables_of(comparison_)](Number address) {
		const nw_set_membership membership = tables.sets_of(address_at(address));
		std::uint64_t hash = 0;
		for (const sets::SetId set : address_sets)
			hash = hash * 3 + nw_is_member(&membership, set);
		return hash;
	};
	classes.work += addresses.size() + services.size() + source_ports.size();
	classes.addresses =
		addresses.classes({unicast_range(client_.is_ipv4())},
				  std::array{number_of(model::placeholder_for(client_))}, feeds_of);
	classes.services = service_classes(services, comparison_.has_tunnels, client_.is_ipv4());
	classes.source_ports = source_ports.classes({{1, UINT16_MAX}}, std::array{Number{49152}});
	return classes;
}

} // namespace neuwerk::access_review
