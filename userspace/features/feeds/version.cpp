// Cuts exceptions out of networks, so that a stored list has only networks that belong to it.
#include "features/feeds/version.h"

#include "base/address.h"
#include "base/json_fields.h"
#include "base/networks.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <cmath>
#include <set>

namespace neuwerk::feeds {

namespace {

namespace json = boost::json;

constexpr std::size_t small_loss_count = 4, small_name_growth_count = 1000, id_bytes = 6;
constexpr double small_coverage = 4096, small_skipped_share = 0.25;
constexpr int ipv6_site_bits = 48;

bool is_of_cloud(Format format)
{
	return format == Format::aws || format == Format::google || format == Format::azure ||
	       format == Format::github || format == Format::microsoft365;
}

void count_omission(Omissions &omissions, std::uint32_t position, std::string what)
{
	if (++omissions.count <= example_limit_count)
		omissions.examples.push_back({position, std::move(what)});
}

void count_network(Summary &summary, const Network &network, bool is_alert_only)
{
	const bool is_ipv4 = network.address.is_ipv4();
	summary.network_count++;
	if (!is_alert_only)
		summary.coverage.at(is_ipv4 ? 0 : 1) +=
			std::exp2((is_ipv4 ? 32 : ipv6_site_bits) - network.length);
}

class ListBuilder {
public:
	ListBuilder(const Feed &feed, const Definition &definition, std::span<const Network> never_blocked)
	    : summary{std::string(name_of(feed.format)),
		      feed.published_s.value_or(0),
		      0,
		      0,
		      0,
		      {},
		      feed.skipped,
		      feed.reserved,
		      {},
		      feed.warnings,
		      {},
		      feed.ignored},
	      uses_url_hosts_(definition.uses_url_hosts), uses_(feed.ports.size()),
	      never_blocked_(definition.keeps_reserved || is_of_cloud(feed.format)
				     ? std::span<const Network>()
				     : never_blocked)
	{
		for (const Ports &ports : feed.ports)
			ports_.push_back(sets::ports_text(ports.tcp, ports.udp));
		for (const Entry &entry : feed.entries)
			if (const Network *network = std::get_if<Network>(&entry.target);
			    network && entry.is_exception)
				exceptions_.push_back(*network);
		std::ranges::sort(exceptions_, NetworkOrder());
	}

	void add(const Entry &entry)
	{
		const sets::FeedLine line{{},
					  ports_[entry.ports],
					  entry.expires_s,
					  entry.confidence,
					  entry.is_exception,
					  entry.is_from_url && !uses_url_hosts_};
		if (const std::string *name = std::get_if<std::string>(&entry.target))
			add_name(*name, line, entry);
		else if (!entry.is_exception)
			add_network(std::get<Network>(entry.target), line, entry);
	}

	// The most frequent port lists stay exact.
	sets::FeedHead ports_head()
	{
		std::vector<std::size_t> order;
		for (std::size_t index = 1; index < uses_.size(); index++)
			if (uses_[index] != 0)
				order.push_back(index);
		std::ranges::sort(order, std::greater(),
				  [&](std::size_t index) { return std::tie(uses_[index], ports_[index]); });
		sets::FeedHead head;
		std::array<std::set<std::uint16_t>, 2> others;
		for (const std::size_t index : order) {
			const auto ports = sets::parse_ports(ports_[index]);
			if (head.ports.size() < sets::port_list_limit_count)
				head.ports.push_back(ports_[index]);
			else
				for (const std::size_t protocol : {0, 1})
					others.at(protocol).insert(ports.at(protocol).begin(),
								   ports.at(protocol).end());
		}
		std::ranges::sort(head.ports);
		head.other_ports = sets::ports_text(std::vector(others[0].begin(), others[0].end()),
						    std::vector(others[1].begin(), others[1].end()));
		if (!head.other_ports.empty())
			summary.warnings.push_back(
				text("it has ", order.size(),
				     " different port lists: in a rule, an entry with one of the ",
				     order.size() - head.ports.size(),
				     " rarest matches the ports of all of these"));
		return head;
	}

	Summary summary;
	std::array<std::string, sets::bucket_count> buckets;

private:
	void append(const sets::FeedLine &line, const Entry &entry)
	{
		line.append_to(buckets.at(sets::bucket_of(line.target)));
		uses_[entry.ports]++;
		summary.alert_only_count += line.is_alert_only ? 1 : 0;
	}

	void add_name(const std::string &name, sets::FeedLine line, const Entry &entry)
	{
		line.target = name;
		if (line.is_pattern() && entry.is_exception)
			return count_omission(summary.skipped, entry.position,
					      name + " is an exception with a wildcard inside");
		if (line.is_pattern() && ++pattern_count_ > sets::pattern_limit_count)
			return count_omission(summary.skipped, entry.position,
					      text(name, " is beyond the limit of ",
						   sets::pattern_limit_count,
						   " names with a wildcard inside"));
		summary.name_count++;
		append(line, entry);
	}

	// An exception does not affect a narrower entry inside it.
	void add_network(const Network &network, sets::FeedLine line, const Entry &entry)
	{
		std::vector<Network> excluded;
		for (const Network &exempt : never_blocked_)
			if (networks_overlap(exempt, network))
				excluded.push_back(exempt);
		if (!excluded.empty())
			count_omission(
				summary.exempt, entry.position,
				encloses(excluded[0], network)
					? format_network(network)
					: text(format_network(excluded[0]), " in ", format_network(network)));
		const auto first = std::ranges::lower_bound(exceptions_, network, NetworkOrder());
		const auto end = std::find_if(first, exceptions_.end(),
					      [&](const Network &each) { return !encloses(network, each); });
		excluded.insert(excluded.end(), first, end);
		std::ranges::sort(excluded, NetworkOrder());
		for (const Network &part :
		     excluded.empty() ? std::vector{network} : networks_without(network, excluded)) {
			const std::string target = format_network(part);
			line.target = target;
			count_network(summary, part, line.is_alert_only);
			append(line, entry);
		}
	}

	const bool uses_url_hosts_;
	std::vector<std::size_t> uses_;  // by index of Feed::ports
	std::vector<std::string> ports_; // ditto
	const std::span<const Network> never_blocked_;
	std::vector<Network> exceptions_;
	std::size_t pattern_count_ = 0;
};

json::object json_of(const Omissions &omissions)
{
	json::array examples;
	for (const auto &[position, what] : omissions.examples)
		examples.push_back({{"position", position}, {"what", what}});
	return {{"count", omissions.count}, {"examples", std::move(examples)}};
}

template <typename Value>
Value value_at(const json::value &json, std::string_view pointer)
{
	json::error_code error;
	const json::value *found = json.find_pointer(pointer, error);
	const auto value = json::try_value_to<Value>(found ? *found : json::value());
	return value ? *value : Value();
}

Omissions omissions_at(const json::value &json, std::string_view key)
{
	Omissions omissions{value_at<std::size_t>(json, text('/', key, "/count"))};
	for (const json::value &each : value_at<json::array>(json, text('/', key, "/examples")))
		omissions.examples.push_back(
			{value_at<std::uint32_t>(each, "/position"), value_at<std::string>(each, "/what")});
	return omissions;
}

std::size_t item_count_of(const Summary &summary)
{
	return summary.network_count + summary.name_count + summary.skipped.count + summary.reserved.count +
	       summary.ignored.count;
}

// A TAXII collection also has withdrawn indicators, and indicators of files.
double skipped_share_of(const Summary &summary)
{
	if (summary.skipped.examples.empty() || summary.format == name_of(Format::taxii))
		return 0;
	return static_cast<double>(summary.skipped.count) / static_cast<double>(item_count_of(summary));
}

// Returns the empty string unless `next` skips many more items than `before`.
std::string skipped_items(const Summary &before, const Summary &next)
{
	if (next.skipped.count <= small_loss_count ||
	    skipped_share_of(next) <= skipped_share_of(before) + small_skipped_share)
		return {};
	const auto &[position, what] = next.skipped.examples.front();
	return text(next.skipped.count, " of its ", item_count_of(next),
		    " items are skipped, the first at position ", position, ": ", what);
}

} // namespace

json::object json_of(const Summary &summary)
{
	return {{"format", summary.format},
		{"published",
		 summary.published_s == 0 ? json::value() : json::value(format_time_s(summary.published_s))},
		{"networks", summary.network_count},
		{"hostnames", summary.name_count},
		{"alert_only", summary.alert_only_count},
		{"ipv4_addresses", static_cast<std::uint64_t>(summary.coverage[0])},
		{"ipv6_sites", static_cast<std::uint64_t>(std::ceil(summary.coverage[1]))},
		{"skipped", json_of(summary.skipped)},
		{"reserved", json_of(summary.reserved)},
		{"ignored", json_of(summary.ignored)},
		{"never_blocked", json_of(summary.exempt)},
		{"warnings", json::value_from(summary.warnings)},
		{"id", summary.id}};
}

Summary count_entries(const sets::Parts &parts)
{
	Summary summary;
	for (const sets::Part &part : std::span(parts).first(sets::bucket_count))
		for (const std::string_view written : part.lines()) {
			const sets::FeedLine line = sets::FeedLine::parse(written);
			summary.alert_only_count += line.is_alert_only ? 1 : 0;
			if (!line.is_network())
				summary.name_count++;
			else if (const auto network = parse_network(line.target))
				count_network(summary, *network, line.is_alert_only);
		}
	return summary;
}

Summary summary_of(const json::value &json)
{
	return {value_at<std::string>(json, "/format"),
		parse_time_ms(value_at<std::string>(json, "/published")).value_or(0) / 1000,
		value_at<std::size_t>(json, "/networks"),
		value_at<std::size_t>(json, "/hostnames"),
		value_at<std::size_t>(json, "/alert_only"),
		{value_at<double>(json, "/ipv4_addresses"), value_at<double>(json, "/ipv6_sites")},
		omissions_at(json, "skipped"),
		omissions_at(json, "reserved"),
		omissions_at(json, "never_blocked"),
		value_at<std::vector<std::string>>(json, "/warnings"),
		value_at<std::string>(json, "/id"),
		omissions_at(json, "ignored")};
}

Result<Version> read_version(std::vector<std::string> pages, const Definition &feed,
			     std::span<const Network> never_blocked, std::int64_t now_s)
{
	auto read = read_feed(std::vector<std::string_view>(pages.begin(), pages.end()),
			      feed.read_options(now_s));
	pages.clear();
	if (!read)
		return std::unexpected(read.error());
	ListBuilder builder(*read, feed, never_blocked);
	for (const Entry &entry : std::exchange(read->entries, {})) {
		builder.add(entry);
		if (builder.summary.network_count > entry_limit_count)
			return fail(ErrorKind::invalid_argument,
				    text("its exceptions divide it into more than ", entry_limit_count,
					 " networks"));
	}
	if (builder.summary.network_count + builder.summary.name_count == 0)
		return fail(ErrorKind::invalid_argument,
			    "it has only exceptions, or networks that are never blocked");
	if (builder.summary.alert_only_count != 0)
		builder.summary.warnings.push_back(
			text(builder.summary.alert_only_count,
			     " entries are the hosts of URLs, which may serve others too: rules match them "
			     "only with use_url_hosts"));
	if (const std::string skipped = skipped_items({}, builder.summary); !skipped.empty())
		builder.summary.warnings.push_back("only a part of the list is usable: " + skipped);
	Version version{{}, builder.ports_head(), builder.summary};
	for (std::size_t bucket = 0; bucket < sets::bucket_count; bucket++) {
		const std::string unsorted = std::move(builder.buckets.at(bucket));
		if (unsorted.size() > sets::part_limit_bytes)
			return fail(ErrorKind::invalid_argument,
				    "its entries and their ports are too large to store");
		version.parts.at(bucket) = sets::Part::of_lines(sets::lines_of(unsorted));
	}
	version.summary.id = crypto::to_hex(sets::List(version.parts).digest.substr(0, id_bytes));
	return version;
}

std::string reason_to_hold(const Summary &before, const Summary &next)
{
	const std::size_t had = before.network_count + before.name_count,
			  has = next.network_count + next.name_count;
	if (std::string skipped = skipped_items(before, next); !skipped.empty())
		return skipped;
	if (had == 0)
		return {};
	if (2 * has < had && had - has > small_loss_count)
		return text("it shrinks from ", had, " to ", has, " entries");
	if (next.name_count > 4 * before.name_count + small_name_growth_count)
		return text("it grows from ", before.name_count, " to ", next.name_count, " hostnames");
	for (const std::size_t family : {0, 1}) {
		const auto [was, is] = std::pair(before.coverage.at(family), next.coverage.at(family));
		if (is > 2 * was + small_coverage || was > 2 * is + small_coverage)
			return text("it covers ", static_cast<std::uint64_t>(is), " instead of ",
				    static_cast<std::uint64_t>(was),
				    family == 0 ? " IPv4 addresses" : " IPv6 networks of 48 bits");
	}
	return {};
}

} // namespace neuwerk::feeds
