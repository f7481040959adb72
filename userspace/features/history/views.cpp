// Reads the parameters of a search, and runs it.
#include "features/history/views.h"

#include "base/spelling.h"
#include "base/text.h"
#include "controller/config/node_name.h"
#include "policy/hosts/syntax/entry.h"
#include "telemetry/history/digest.h"
#include "telemetry/history/summary.h"
#include "telemetry/history/words.h"

#include <sstream>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

std::optional<Network> read_network(QueryReader &query, std::string_view key)
{
	if (const auto network = parse_address_and_length(trimmed(query.text(key))))
		return Network::around(network->address, network->length);
	if (!query.text(key).empty())
		query.refuse(key, "an address or a network");
	return std::nullopt;
}

std::vector<Address> read_addresses(QueryReader &query, std::string_view key)
{
	std::vector<Address> addresses;
	std::istringstream list(query.text(key));
	for (std::string item; std::getline(list, item, ',');)
		if (const auto address = parse_address(item))
			addresses.push_back(*address);
	std::ranges::sort(addresses);
	return addresses;
}

std::int64_t read_at_most(QueryReader &query, std::string_view key, std::int64_t max,
			  std::string_view expected)
{
	const std::int64_t value = query.number(key, 0);
	if (value > max)
		query.refuse(key, expected);
	return std::min(value, max);
}

json::array client_items(const std::vector<history::Client> &clients)
{
	json::array items;
	for (const history::Client &client : clients)
		items.push_back({{"address", format_address(client.address)},
				 {"last_ms", client.last_ms},
				 {"records", client.record_count},
				 {"group", client.group},
				 {"workload", client.workload}});
	return items;
}

} // namespace

history::Filter read_times_and_word(QueryReader &query)
{
	constexpr std::int64_t year_9999_s = 253'370'764'800;
	const auto time_ms = [&](std::string_view key) {
		return 1000 * read_at_most(query, key, year_9999_s, "Unix time in seconds");
	};
	history::Filter filter{.since_ms = time_ms("since"), .word = lower(query.text("search"))};
	// Records from the far future were written with a wrong clock, and would stay at the top.
	filter.before = {query.text("until").empty() ? unix_ms() + history::day_ms : time_ms("until") + 1000};
	if (filter.before.time_ms <= filter.since_ms)
		query.refuse("since", "a time before until");
	if (const auto cursor = history::parse_cursor(query.text("cursor")))
		filter.before = *cursor;
	else if (!query.text("cursor").empty())
		query.refuse("cursor", "the value `next` of the previous page");
	return filter;
}

history::Filter read_filter(QueryReader &query)
{
	history::Filter filter = read_times_and_word(query);
	filter.since_ms -= filter.since_ms % history::minute_ms; // A record covers the rest of its minute.
	filter.clients = read_network(query, "client");
	filter.named_clients = read_addresses(query, "named_clients");
	filter.word = history::folded(query.text("search"));
	filter.clients_with_word = read_addresses(query, "clients_with_word");
	filter.addresses = read_network(query, "address");
	filter.group = query.text("group");
	filter.rule = query.text("rule");
	filter.kind = query.enumerator<history::Kind>("kind", history::kind_names);
	filter.verdict = query.enumerator<history::Verdict>("verdict", history::verdict_names);
	filter.port = static_cast<std::uint16_t>(read_at_most(query, "port", UINT16_MAX, "a port number"));
	if (const auto name = hosts::parse_entry(query.text("name")))
		filter.name = *name;
	else if (!query.text("name").empty())
		query.refuse("name", "a hostname or a wildcard such as *.example.com");
	return filter;
}

std::size_t read_page_size(QueryReader &query)
{
	return query.limit(100, history::page_limit_count);
}

void HistoryViews::count_bytes(const history::Record &record)
{
	const std::int64_t bytes =
		record.amounts.bytes_out + record.amounts.bytes_in - record.amounts.moved_bytes;
	if (record.kind == history::Kind::connection && bytes > 0 && !record.client.is_unspecified())
		talkers_.add(format_address(record.client), bytes, unix_ms() / 1000);
}

Result<json::array> HistoryViews::read_view(history::Database &database, QueryReader &query) const
{
	const history::Filter filter = read_filter(query);
	const std::string view = query.text("view");
	json::array items;
	if (view == "talkers") {
		for (const auto &[address, bytes] :
		     talkers_.top(usage::ranges.at(read_range(query)), unix_ms() / 1000))
			items.push_back({{"address", address}, {"bytes", bytes}});
		return items;
	}
	if (view == "digest")
		return history::digest(database, filter, query.text("resume"), context_.clock);
	if (view == "clients")
		return database.clients(history::Database::Order::last_seen, client_limit_count)
			.transform(client_items);
	if (view != "summary")
		return history::search(database, filter, read_page_size(query), context_.clock);
	history::Summary summary(filter.since_ms, filter.before.time_ms);
	return summary.add(database, filter, context_.clock).transform([&] {
		items.emplace_back(summary.finish());
		return items;
	});
}

Result<json::array> HistoryViews::own_items(const api::Call &call)
{
	json::array items;
	if (context_.config.dataplane.ports.empty())
		return items;
	if (!store)
		return fail(ErrorKind::conflict,
			    "the history is off: set history.enabled in config.yaml, and restart neuwerkd");
	QueryReader query(call);
	if (query.text("cursor").empty())
		refresh(read_network(query, "client"));
	const auto read = store->read([&](history::Database &database) {
		return read_view(database, query).transform([&](json::array &&found) {
			items = std::move(found);
		});
	});
	for (const std::string node = own_node_name(context_.config); json::value & item : items)
		item.as_object()["node"] = node;
	return read.transform([&] { return std::move(items); });
}

Result<std::string> HistoryViews::own_json(const api::Call &call)
{
	return own_items(call).transform([](const json::array &items) { return json::serialize(items); });
}

Result<json::object> HistoryViews::visit_all(api::Services &services, const api::Call &call,
					     const std::string &parameters,
					     const std::function<void(const json::value &)> &take)
{
	const api::Request request{.method = api::Method::get,
				   .query = call.request.query + '&' + parameters};
	const auto own = own_items({request});
	if (own)
		std::ranges::for_each(*own, take);
	auto coverage = api::visit_peer_items(
		services, call, {api::Report::Kind::history, std::string(own_history_path), request.query},
		take);
	if (own || !coverage)
		return coverage;
	if (--(*coverage)["nodes_responded"].as_int64() == 0)
		return std::unexpected(own.error());
	(*coverage)["partial"] = true;
	(*coverage)["node_errors"].as_array().push_back(
		{{"node_id", own_node_name(context_.config)}, {"error", own.error().what}});
	return coverage;
}

} // namespace neuwerk::daemon
