// Leaves out reserved networks, removes repetitions, and refuses a result that no publisher means.
#include "policy/sets/formats/collector.h"

#include "base/address.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/networks.h"
#include "policy/hosts/hosts.h"
#include "policy/sets/formats/value.h"

#include <algorithm>

namespace neuwerk::feeds {

namespace {

constexpr std::uint8_t shortest_prefix_bits = 4; // 2000::/3 is the whole IPv6 Internet.

// From RFC 6890. All public IPv6 addresses lie in 2000::/3. The documentation ranges are not listed,
// because examples and tests use them as public addresses.
constexpr Network reserved_networks[] = {{ipv4(0x00000000), 8},
					 {ipv4(0x0a000000), 8},
					 {ipv4(0x64400000), 10},
					 {ipv4(0x7f000000), 8},
					 {ipv4(0xa9fe0000), 16},
					 {ipv4(0xac100000), 12},
					 {ipv4(0xc0000000), 24},
					 {ipv4(0xc0a80000), 16},
					 {ipv4(0xc6120000), 15},
					 {ipv4(0xe0000000), 3},
					 {Address(Address::Bytes{0x00}), 3},
					 {Address(Address::Bytes{0x40}), 2},
					 {Address(Address::Bytes{0x80}), 1}};

std::strong_ordering compare_targets(const Entry &left, const Entry &right)
{
	const Network *one = std::get_if<Network>(&left.target), *other = std::get_if<Network>(&right.target);
	if (one && other)
		return std::pair(AddressWords(one->address), one->length) <=>
		       std::pair(AddressWords(other->address), other->length);
	if (one || other)
		return left.target.index() <=> right.target.index();
	return std::get<std::string>(left.target) <=> std::get<std::string>(right.target);
}

// Of equal entries, the one that says most comes first.
bool comes_before(const Entry &left, const Entry &right)
{
	if (const auto order = compare_targets(left, right); std::is_neq(order))
		return std::is_lt(order);
	return std::tie(left.ports, right.is_exception, left.is_from_url, right.expires_s, left.position) <
	       std::tie(right.ports, left.is_exception, right.is_from_url, left.expires_s, right.position);
}

// Threat feeds list the digests of files among their hosts.
bool is_digest(std::string_view item)
{
	constexpr std::size_t md5_digits = 32;
	return item.size() >= md5_digits &&
	       item.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
}

// Returns the domain of `name` or `*.name`, and nothing for another form.
std::string_view ambiguous_domain(std::string_view name)
{
	name.remove_prefix(name.starts_with("*.") ? 2 : 0);
	return name.starts_with('.') || name.contains('*') ? "" : name;
}

// A list that has `.name`, or a name together with its parent, distinguishes the forms itself.
std::string subdomain_question(std::span<const Entry> sorted)
{
	std::string_view example;
	for (const Entry &entry : sorted) {
		const std::string *name = std::get_if<std::string>(&entry.target);
		if (!name || entry.is_from_url)
			continue;
		if (ambiguous_domain(*name).empty() ||
		    std::ranges::binary_search(sorted, Entry{std::string(hosts::parent_of(*name))},
					       [](const Entry &left, const Entry &right) {
						       return std::is_lt(compare_targets(left, right));
					       }))
			return {};
		if (example.empty())
			example = *name;
	}
	if (example.empty())
		return {};
	return text(example, " does not match ", example.starts_with('*') ? "" : "www.",
		    ambiguous_domain(example),
		    ". Does the publisher mean whole domains? Then use --include-subdomains "
		    "(include_subdomains)");
}

} // namespace

Ports tcp_and_udp(std::uint16_t port)
{
	return port == 0 ? Ports{} : Ports{{port}, {port}};
}

std::optional<std::uint8_t> confidence_of(std::string_view written)
{
	const auto percent = written.empty() ? std::nullopt : std::optional(parse_number(written, 100));
	return percent && *percent ? std::optional(static_cast<std::uint8_t>(**percent)) : std::nullopt;
}

void Collector::add(std::string_view item, const Traits &traits)
{
	if (has_refused())
		return;
	auto value = parse_value(item);
	if (!value)
		return is_digest(item) ? ignore(text(quoted(item), " is the digest of a file"))
				       : skip(value.error().what);
	if (const std::string_view domain = ambiguous_domain(value->name);
	    options.includes_subdomains && !domain.empty() && !value->is_from_url && !traits.is_exception)
		value->name = text('.', domain);
	valid_count_++;
	const auto [index, is_new] =
		port_indexes_.try_emplace(value->port != 0 ? tcp_and_udp(value->port) : traits.ports,
					  static_cast<std::uint32_t>(feed_.ports.size()));
	if (is_new)
		feed_.ports.push_back(index->first);
	Entry entry{std::move(value->name), traits.expires_s,   position,         index->second,
		    traits.is_exception,    value->is_from_url, traits.confidence};
	if (value->networks.empty())
		return keep(std::move(entry));
	for (const Network &network : value->networks)
		add_network(network, entry);
}

void Collector::add_network(const Network &network, Entry entry)
{
	std::vector<Network> parts = networks_without(network, reserved_networks);
	if (network.length < shortest_prefix_bits && !parts.empty())
		return refuse(text("it lists ", format_network(network),
				   ", which is too much of the Internet for one entry"));
	if (options.keeps_reserved)
		parts = {network};
	else if (parts.empty())
		note(feed_.reserved, format_network(network));
	else if (parts.front() != network)
		note(feed_.reserved, "a part of " + format_network(network));
	for (const Network &part : parts) {
		entry.target = part;
		keep(entry);
	}
}

void Collector::keep(Entry entry)
{
	if (feed_.entries.size() == entry_limit_count)
		return refuse(text("it has more than ", entry_limit_count, " entries"));
	feed_.entries.push_back(std::move(entry));
}

void Collector::note(Omissions &omissions, std::string what) const
{
	if (++omissions.count <= example_limit_count)
		omissions.examples.push_back({position, std::move(what)});
}

void Collector::skip(std::string why)
{
	note(feed_.skipped, std::move(why));
}

void Collector::ignore(std::string why)
{
	note(feed_.ignored, std::move(why));
}

void Collector::warn(std::string what)
{
	if (feed_.warnings.size() < example_limit_count && std::ranges::count(feed_.warnings, what) == 0)
		feed_.warnings.push_back(std::move(what));
}

void Collector::refuse(std::string why)
{
	if (!has_refused())
		refusal_ = std::move(why);
}

// Any text can be read as a plain list or as CSV, so most of it must be valid.
std::string Collector::implausibility(Format format) const
{
	const bool is_loose = format == Format::plain || format == Format::csv;
	if (feed_.skipped.count != 0 &&
	    (valid_count_ == 0 || (is_loose && feed_.skipped.count > 2 * valid_count_))) {
		const Omissions::Example &first = feed_.skipped.examples.front();
		return text("it is not a list in the format ", name_of(format), ": ", feed_.skipped.count,
			    " of ", feed_.skipped.count + valid_count_,
			    " items are invalid, the first at position ", first.position, ": ", first.what);
	}
	if (std::ranges::any_of(feed_.entries, [](const Entry &entry) { return !entry.is_exception; }))
		return {};
	return feed_.reserved.count != 0
		       ? "it has only private or reserved networks, which are left out by default"
		       : "it has no entries";
}

void Collector::remove_repetitions()
{
	std::ranges::stable_sort(feed_.entries,
				 comes_before); // Numbered names drive sort() into its heapsort.
	const auto is_same = [](const Entry &left, const Entry &right) {
		return left.target == right.target && left.ports == right.ports;
	};
	for (std::size_t index = 1; index < feed_.entries.size(); index++)
		if (const Entry &previous = feed_.entries[index - 1];
		    is_same(previous, feed_.entries[index])) {
			position = feed_.entries[index].position;
			ignore(text("the same entry is at position ", previous.position));
		}
	const auto repeated = std::ranges::unique(feed_.entries, is_same);
	feed_.entries.erase(repeated.begin(), repeated.end());
}

Result<Feed> Collector::finish(Format format) &&
{
	if (const auto selected = selection.check(); !selected)
		refuse(selected.error().what);
	refuse(implausibility(format));
	if (has_refused())
		return fail(ErrorKind::invalid_argument, refusal_);
	remove_repetitions();
	if (format == Format::plain)
		if (std::string question = subdomain_question(feed_.entries); !question.empty())
			warn(std::move(question));
	feed_.format = format;
	feed_.published_s = published_s;
	return std::move(feed_);
}

} // namespace neuwerk::feeds
