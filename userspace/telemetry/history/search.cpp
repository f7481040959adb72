// Filters outside SQL, so that a search without matches can also stop in time.
#include "telemetry/history/search.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "telemetry/history/words.h"

#include <algorithm>

namespace neuwerk::history {

namespace {

constexpr std::size_t page_limit_bytes = 384 << 10; // It must fit in a message between nodes.

bool record_has_word(const Record &record, const std::string &word)
{
	if (name_has_word(record.hostname, word))
		return true;
	for (const std::string *text : {&record.group, &record.rule, &record.detail, &record.workload})
		if (has_word(*text, word))
			return true;
	return word.find_first_not_of("0123456789abcdef.:") == std::string::npos &&
	       (format_address(record.client) + ' ' + format_address(record.address)).contains(word);
}

} // namespace

bool Filter::matches(const Record &record) const
{
	return kind.value_or(record.kind) == record.kind &&
	       verdict.value_or(record.verdict) == record.verdict && (port == 0 || port == record.port) &&
	       (!clients || clients->contains(record.client)) &&
	       (named_clients.empty() || std::ranges::binary_search(named_clients, record.client)) &&
	       (!addresses || addresses->contains(record.address)) &&
	       (name.empty() || hosts::covers(name, record.hostname)) &&
	       (group.empty() || lower(group) == lower(record.group)) &&
	       (rule.empty() || lower(rule) == lower(record.rule) ||
		lower(rule) == lower(record.group + '/' + record.rule)) &&
	       (word.empty() || record_has_word(record, word) ||
		std::ranges::binary_search(clients_with_word, record.client));
}

Result<std::optional<Position>> visit_matches(Database &database, const Filter &filter, const Clock &clock,
					      const std::function<bool(const Record &)> &take)
{
	Scan range{{}, filter.since_ms, filter.before};
	if (filter.clients && filter.clients->length == filter.clients->address.bit_count())
		range.client = filter.clients->address;
	const Instant deadline = clock.now() + search_time;
	std::optional<Position> stop;
	const auto visit = [&](const Record &record) {
		if ((filter.matches(record) && !take(record)) || clock.now() >= deadline)
			stop = record.position;
		return !stop;
	};
	return database.scan(range, visit).transform([&] { return stop; });
}

Result<boost::json::array> search(Database &database, const Filter &filter, std::size_t limit,
				  const Clock &clock)
{
	boost::json::array items;
	std::size_t bytes = 0;
	const auto take = [&](const Record &record) {
		bytes += boost::json::serialize(items.emplace_back(to_json(record))).size();
		return items.size() <= limit &&
		       bytes < page_limit_bytes; // One more shows that there is a next page.
	};
	return visit_matches(database, filter, clock, take)
		.transform([&](const std::optional<Position> &stop) {
			if (stop)
				items.push_back(
					{{"stopped", true}, {"time_ms", stop->time_ms}, {"id", stop->id}});
			return std::move(items);
		});
}

void Page::add(const boost::json::value &item)
{
	const Position position{item.at("time_ms").as_int64(), item.at("id").as_int64()};
	if (item.as_object().contains("stopped")) {
		stop_ = std::max(stop_.value_or(position), position);
		return;
	}
	items_[position] = item;
	if (items_.size() <= limit_)
		return;
	items_.erase(std::prev(items_.end()));
	stop_ = std::max(stop_.value_or(Position()), items_.rbegin()->first);
}

boost::json::object Page::finish(boost::json::object body) const
{
	boost::json::array items;
	for (const auto &[position, item] : items_)
		if (position >= stop_.value_or(position))
			items.push_back(item);
	body["items"] = std::move(items);
	body["next"] = stop_ ? boost::json::value(text(stop_->time_ms, '.', stop_->id)) : nullptr;
	return body;
}

std::optional<Position> parse_cursor(std::string_view cursor)
{
	const std::size_t dot = cursor.find('.');
	const auto time_ms = parse_number(cursor.substr(0, dot), INT64_MAX),
		   id = parse_number(cursor.substr(dot + 1), INT64_MAX);
	if (dot == std::string_view::npos || !time_ms || !id)
		return std::nullopt;
	return Position{static_cast<std::int64_t>(*time_ms), static_cast<std::int64_t>(*id)};
}

} // namespace neuwerk::history
