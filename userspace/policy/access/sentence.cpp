// Shortens long lists to a count and some examples, and names the set or feed that their items come from.
#include "policy/access/sentence.h"

#include "base/address.h"
#include "base/networks.h"
#include "base/text.h"
#include "path/packet.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/presets.h"

#include <algorithm>

namespace neuwerk::access_review {

namespace {

using Words = std::vector<std::string>;

constexpr std::size_t listed_count = 4, example_count = 3;
constexpr std::size_t inspection_limit_bytes = 1000;

// "a, b and c", or "a, b, c, d and 7 more"
std::string list_of(Words words, std::size_t limit_count = listed_count)
{
	if (words.size() > limit_count + 1) {
		words[limit_count] = text(words.size() - limit_count, " more");
		words.resize(limit_count + 1);
	}
	std::string out;
	for (std::size_t index = 0; index < words.size(); index++)
		out += text(index == 0 ? "" : index + 1 == words.size() ? " and " : ", ", words[index]);
	return out;
}

std::string with_exceptions(const std::string &whole, const Words &exceptions)
{
	return exceptions.empty() ? whole : text(whole, " (except ", list_of(exceptions), ')');
}

// Collects items by the set or feed that has them.
class Items {
public:
	explicit Items(const std::vector<Content> &contents) : contents_(contents) {}

	void add(const Ranges &addresses)
	{
		for (const Range &range : addresses) {
			const Address first = address_at(range.first), last = address_at(range.last);
			const std::vector<Network> networks = networks_between(first, last);
			std::string words = text(format_address(first), " to ", format_address(last));
			if (range == unicast_range(first.is_ipv4()))
				words = first.is_ipv4() ? "0.0.0.0/0" : "::/0";
			else if (networks.size() == 1)
				words = first == last ? format_address(first) : format_network(networks[0]);
			add(std::move(words),
			    [&](const Content &each) { return contains(each.addresses, range); });
		}
	}

	// A domain and all its subdomains are one item, as in a policy.
	void add(const Words &names)
	{
		const auto has = [](const Words &list, const std::string &name) {
			return std::ranges::binary_search(list, name);
		};
		for (const std::string &name : names)
			if (!name.starts_with("*.") || !has(names, name.substr(2)))
				add(has(names, "*." + name) ? '.' + name : name,
				    [&](const Content &each) { return has(each.names, name); });
	}

	[[nodiscard]] Words words() const
	{
		Words all = plain_;
		for (const auto &[content, items] : by_content_)
			if (items.size() <= example_count && !content->is_cut)
				all.push_back(text(list_of(items), " from ", content->label));
			else
				all.push_back(
					text(content->is_cut ? "at least " : "", items.size(), " entries of ",
					     content->label, " (such as ",
					     list_of({items.begin(),
						      items.begin() + static_cast<std::ptrdiff_t>(std::min(
									      items.size(), example_count))}),
					     ')'));
		// A long list of plain items must not hide a set.
		if (plain_.size() > listed_count)
			std::rotate(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(plain_.size()),
				    all.end());
		return all;
	}

private:
	void add(std::string words, const auto &has_item)
	{
		const auto content = std::ranges::find_if(contents_, has_item);
		if (content == contents_.end())
			return plain_.push_back(std::move(words));
		// The old and the new version of a set have the same label.
		by_content_[&*std::ranges::find(contents_, content->label, &Content::label)].push_back(
			std::move(words));
	}

	const std::vector<Content> &contents_;
	Words plain_;
	std::map<const Content *, Words> by_content_;
};

// Leaves out the entries that a wider one of the list implies.
Words widest_names(const Words &names, const Words &exceptions)
{
	Words widest;
	for (const std::string &name : names) {
		const auto has = [](const Words &list, std::string_view domain) {
			return std::ranges::binary_search(list, domain.empty() ? "*" : text("*.", domain));
		};
		std::string_view domain =
			hosts::parent_of(name.starts_with("*.") ? hosts::parent_of(name) : name);
		while (!domain.empty() && !has(names, domain) && !has(exceptions, domain))
			domain = hosts::parent_of(domain);
		if (name == hosts::every_name || !has(names, domain))
			widest.push_back(name);
	}
	return widest;
}

bool is_wide(const Ranges &addresses, bool is_ipv4)
{
	const Range all = unicast_range(is_ipv4);
	Number count = 0;
	for (const Range &range : addresses)
		count += range.last - range.first;
	return count > (all.last - all.first) / 2;
}

std::string destination_words(const Destinations &destinations, const Comparison &comparison, bool is_ipv4)
{
	Items listed(comparison.contents), excepted(comparison.contents);
	Words names = widest_names(destinations.names, destinations.excepted_names);
	const bool has_every_name = std::erase(names, hosts::every_name) != 0,
		   has_every_address = is_wide(destinations.addresses, is_ipv4);
	listed.add(names);
	excepted.add(widest_names(destinations.excepted_names, destinations.names));
	if (has_every_address) {
		excepted.add(without(without({unicast_range(is_ipv4)}, destinations.addresses),
				     comparison.internal));
		listed.add(without(destinations.addresses,
				   without({unicast_range(is_ipv4)}, comparison.internal)));
	} else {
		listed.add(destinations.addresses);
	}
	Words all = listed.words();
	if (has_every_name || has_every_address)
		all.insert(all.begin(), !has_every_address ? "every hostname"
					: has_every_name   ? "every external destination"
							   : "every external address");
	return with_exceptions(list_of(all), excepted.words());
}

Words port_words(const Ranges &ranges)
{
	Words words;
	for (const Range &range : ranges) {
		const auto first = static_cast<std::uint16_t>(range.first),
			   last = static_cast<std::uint16_t>(range.last);
		words.push_back(first == last ? text(first) : text(first, '-', last));
	}
	return words;
}

// `ports` are a part of `all`.
std::string ports_of(std::string_view kind, const Ranges &ports, const Range &all)
{
	if (const Ranges rest = without({all}, ports); rest.size() < ports.size())
		return with_exceptions(text("all ", kind, " ports"), port_words(rest));
	return text(kind, ports.size() == 1 && ports[0].first == ports[0].last ? " port " : " ports ",
		    list_of(port_words(ports), 2 * listed_count));
}

std::string icmp_words(const Ranges &messages)
{
	const auto types_of = [](const Ranges &ranges) {
		Words words;
		for (const Range &range : ranges) {
			const auto first = static_cast<std::uint16_t>(range.first),
				   last = static_cast<std::uint16_t>(range.last);
			const bool has_all_codes = first % 256 == 0 && last % 256 == 255;
			const auto end = [&](int value) {
				return has_all_codes ? text(value / 256)
						     : text(value / 256, " code ", value % 256);
			};
			words.push_back("type " + end(first) +
					(end(first) == end(last) ? "" : " to " + end(last)));
		}
		return words;
	};
	const Ranges rest = without({service_range(NW_PROTOCOL_ICMP)}, messages);
	return rest.size() < messages.size() ? with_exceptions("ICMP", types_of(rest))
					     : "ICMP " + list_of(types_of(messages));
}

std::string service_words(const Traffic &traffic)
{
	const auto part = [&](const Range &all) { return without({all}, without({all}, traffic.services)); };
	const Range tcp = service_range(NW_PROTOCOL_TCP, 1), udp = service_range(NW_PROTOCOL_UDP, 1);
	Words words;
	if (!part(tcp).empty() && port_words(part(tcp)) == port_words(part(udp))) {
		words.push_back(ports_of("TCP and UDP", part(tcp), tcp));
	} else {
		for (const auto &[kind, all] : {std::pair("TCP", tcp), {"UDP", udp}})
			if (!part(all).empty())
				words.push_back(ports_of(kind, part(all), all));
	}
	if (const Ranges messages = part(service_range(NW_PROTOCOL_ICMP)); !messages.empty())
		words.push_back(icmp_words(messages));
	for (const auto &[kind, protocol] :
	     {std::pair<const char *, int>("GRE", NW_PROTOCOL_GRE), {"ESP", NW_PROTOCOL_ESP}})
		if (!part(service_range(protocol)).empty())
			words.emplace_back(kind);
	const Range any_port{1, UINT16_MAX};
	const bool has_source_ports =
		!traffic.source_ports.empty() && traffic.source_ports != Ranges{any_port};
	return list_of(words) +
	       (has_source_ports ? ", from " + ports_of("source", traffic.source_ports, any_port) : "");
}

std::string client_words(const Change &change, const Comparison &comparison)
{
	Items listed(comparison.contents), excepted(comparison.contents);
	Ranges clients = change.clients;
	Words everywhere;
	for (const bool is_ipv4 : {true, false}) {
		const Ranges family{unicast_range(is_ipv4)}, missing = without(family, clients);
		if (!is_wide(without(family, missing), is_ipv4))
			continue;
		everywhere.emplace_back(is_ipv4 ? "any IPv4 address" : "any IPv6 address");
		excepted.add(missing);
		clients = without(clients, family);
	}
	listed.add(clients);
	std::ranges::copy(listed.words(), std::back_inserter(everywhere));
	const std::string addresses = with_exceptions(list_of(everywhere), excepted.words());
	if (change.traffic.direction != Direction::outbound)
		return "Outside hosts at " + addresses;
	const std::string groups = change.groups.empty()
					   ? ""
					   : text(change.groups.size() == 1 ? " of group " : " of groups ",
						  list_of({change.groups.begin(), change.groups.end()}));
	return text("Clients", groups, change.has_workloads ? ", such as those at " : " at ", addresses,
		    change.has_workloads ? "," : "");
}

std::string inbound_words(const Change &change, const Comparison &comparison)
{
	const Traffic &traffic = change.traffic;
	const Ranges &addresses = change.destinations.addresses;
	const bool is_ipv4 = change.example.source.is_ipv4(),
		   is_routed = traffic.direction == Direction::routed;
	Items items(comparison.contents);
	items.add(is_wide(addresses, is_ipv4) ? without({unicast_range(is_ipv4)}, addresses) : addresses);
	const std::string hosts =
		is_wide(addresses, is_ipv4)
			? with_exceptions(is_routed ? "every routed inside address" : "the external address",
					  items.words())
			: list_of(items.words());
	std::string service = text(hosts, " on ", service_words(traffic));
	if (is_routed)
		return service;
	const Range first = traffic.services.front();
	const bool has_one_port = first.first == traffic.services.back().last;
	const auto port = static_cast<std::uint16_t>(first.first + traffic.target_port_offset);
	return text(has_one_port ? format_endpoint({traffic.target, port}) : format_address(traffic.target),
		    " through ", service);
}

std::string shown_inspection(const std::string &words)
{
	if (words.size() > inspection_limit_bytes)
		return words.substr(0, words.rfind(' ', inspection_limit_bytes)) + " (and more)";
	return words.empty() ? "no decryption and no restriction" : words;
}

std::string inspection_sentences(const Traffic &traffic)
{
	return text(" Now: ", shown_inspection(traffic.inspection), '.',
		    traffic.old_inspection ? text(" Before: ", shown_inspection(*traffic.old_inspection), '.')
					   : "");
}

} // namespace

std::string sentence_of(const Change &change, const Comparison &comparison)
{
	const Traffic &traffic = change.traffic;
	constexpr std::array verbs{" lose access to ", " gain access to ", " now reach ",
				   " get different inspection for "}; // by Effect
	const std::string subject =
		client_words(change, comparison) + verbs.at(static_cast<std::size_t>(traffic.effect));
	if (traffic.direction != Direction::outbound)
		return text(subject, inbound_words(change, comparison), '.');
	const bool is_ipv4 = change.example.source.is_ipv4();
	const std::string condition =
		traffic.resolved_to.empty()
			? ""
			: ", if the name resolves to " +
				  destination_words({traffic.resolved_to}, comparison, is_ipv4);
	const std::string uploads =
		traffic.effect == Effect::opens ? hosts::upload_notice(change.destinations.names) : "";
	return text(subject, destination_words(change.destinations, comparison, is_ipv4), " on ",
		    service_words(traffic), condition, uploads.empty() ? "." : ". ", uploads,
		    traffic.effect == Effect::inspects ? inspection_sentences(traffic) : "");
}

} // namespace neuwerk::access_review
