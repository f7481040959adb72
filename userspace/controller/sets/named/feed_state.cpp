// Compares the buckets whose text has changed, or in which an entry has expired.
#include "controller/sets/named/feed_state.h"

#include "base/address.h"
#include "base/networks.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::sets {

namespace {

// Several lines can give the same item, for example with different rare ports.
struct Item {
	std::string_view target, key;
	bool is_exception;

	auto operator<=>(const Item &) const = default;
};

std::vector<Item> items_of(const FeedState &state, std::size_t bucket, std::int64_t &next_expiry_s)
{
	std::vector<Item> items;
	next_expiry_s = 0;
	for (const std::string_view text : state.list->parts.at(bucket).lines()) {
		const FeedLine line = FeedLine::parse(text);
		if (line.expires_s <= state.time_s)
			continue;
		if (line.expires_s != INT64_MAX && (next_expiry_s == 0 || line.expires_s < next_expiry_s))
			next_expiry_s = line.expires_s;
		items.push_back({line.target, state.key_of(line), line.is_exception});
	}
	if (!std::ranges::is_sorted(items))
		std::ranges::sort(items);
	items.erase(std::ranges::unique(items).begin(), items.end());
	return items;
}

void note(std::span<const Item> these, std::span<const Item> others, SubsetChange::Items SubsetChange::*side,
	  FeedChange &change)
{
	std::vector<Item> only;
	std::ranges::set_difference(these, others, std::back_inserter(only));
	for (const Item &item : only) {
		auto subset = change.find(item.key);
		if (subset == change.end())
			subset = change.emplace(item.key, SubsetChange()).first;
		SubsetChange::Items &items = subset->second.*side;
		if (const FeedLine line{item.target}; line.is_pattern())
			items.patterns.push_back(item.target);
		else if (!line.is_network())
			items.names.emplace_back(item.target, item.is_exception);
		else if (const auto network = parse_network(item.target))
			items.networks.push_back(*network);
	}
}

void add_lines(const FeedState &state, std::string_view target, std::vector<FeedLine> &found)
{
	for (const std::string_view text : state.list->find(target))
		if (const FeedLine line = FeedLine::parse(text);
		    line.expires_s > state.time_s && !line.is_exception)
			found.push_back(line);
}

} // namespace

std::string_view FeedState::key_of(const FeedLine &line) const
{
	if (line.is_alert_only)
		return alert_only_key;
	return line.ports.empty() || std::ranges::count(head.ports, line.ports) != 0 ? line.ports
										     : other_ports_key;
}

FeedState FeedState::after(SharedList next_list, std::int64_t now_s, FeedChange &change) const
{
	FeedState next{std::move(next_list), {}, now_s, next_expiry_s, subsets};
	next.head = FeedHead::parse(next.list->parts[head_index].text());
	const bool compares_all = next.head.ports != head.ports || now_s < time_s;
	for (std::size_t bucket = 0; bucket < bucket_count; bucket++) {
		std::int64_t &expiry_s = next.next_expiry_s.at(bucket);
		if (!compares_all && list->parts.at(bucket) == next.list->parts.at(bucket) &&
		    (expiry_s == 0 || now_s < expiry_s))
			continue;
		const std::vector<Item> before = items_of(*this, bucket, expiry_s),
					now = items_of(next, bucket, expiry_s);
		note(now, before, &SubsetChange::added, change);
		note(before, now, &SubsetChange::removed, change);
	}
	for (auto &[key, both] : change) {
		auto &[added, removed] = both;
		std::ranges::sort(added.networks, NetworkOrder());
		std::ranges::sort(removed.networks, NetworkOrder());
		Subset &subset = next.subsets[key];
		subset.network_count += added.networks.size() - removed.networks.size();
		subset.name_count += added.names.size() - removed.names.size();
		for (const std::string_view pattern : added.patterns)
			subset.patterns.emplace(pattern);
		for (const std::string_view pattern : removed.patterns)
			subset.patterns.erase(std::string(pattern));
		if (subset.network_count + subset.name_count + subset.patterns.size() == 0)
			next.subsets.erase(key);
	}
	return next;
}

bool FeedState::is_outdated(std::int64_t now_s) const
{
	return now_s < time_s || std::ranges::any_of(next_expiry_s, [&](std::int64_t at_s) {
		       return at_s != 0 && at_s <= now_s;
	       });
}

std::vector<policy::FeedPart> FeedState::parts() const
{
	std::vector<policy::FeedPart> all;
	for (const auto &[key, subset] : subsets) {
		auto [tcp, udp] = parse_ports(key == other_ports_key ? head.other_ports : key);
		if (key != alert_only_key)
			all.push_back({subset.id,
				       std::move(tcp),
				       std::move(udp),
				       subset.network_count != 0,
				       subset.name_count != 0,
				       {subset.patterns.begin(), subset.patterns.end()}});
	}
	return all;
}

std::vector<Network> FeedState::networks(SetId subset, std::size_t limit_count) const
{
	std::vector<Network> found;
	const auto wanted =
		std::ranges::find_if(subsets, [&](const auto &each) { return each.second.id == subset; });
	limit_count = wanted == subsets.end() ? 0 : std::min(limit_count, wanted->second.network_count);
	std::int64_t unused = 0;
	for (std::size_t bucket = 0; bucket < bucket_count && found.size() < limit_count; bucket++)
		for (const Item &item : items_of(*this, bucket, unused))
			if (found.size() < limit_count && item.key == wanted->first &&
			    FeedLine{item.target}.is_network())
				if (const auto network = parse_network(item.target))
					found.push_back(*network);
	return found;
}

std::vector<FeedLine> FeedState::covering(const Address &address) const
{
	std::vector<FeedLine> found;
	for (int length = address.bit_count(); length >= 0; length--)
		add_lines(*this, format_network(Network::around(address, static_cast<std::uint8_t>(length))),
			  found);
	return found;
}

std::vector<FeedLine> FeedState::covering(std::string_view name) const
{
	std::vector<FeedLine> found;
	add_lines(*this, name, found);
	for (std::string_view domain = name; !domain.empty(); domain = hosts::parent_of(domain)) {
		add_lines(*this, text('.', domain), found);
		if (domain != name)
			add_lines(*this, text("*.", domain), found);
	}
	return found;
}

} // namespace neuwerk::sets
