// neuwerkctl events: what happens, as it happens.
#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

Result<EventFilter> event_filter(const Words &words)
{
	EventFilter filter{.groups = words.all("--group"),
			   .ports = words.all("--port"),
			   .only_denials = words.has("--denied")};
	Result<> outcome;
	const auto read = [&](const char *option, auto &out, const auto &parse) {
		for (const std::string &word : words.all(option))
			if (const auto value = parse(word))
				out.push_back(*value);
			else
				outcome = fail(ErrorKind::invalid_argument,
					       text(option, ": ", value.error().what));
	};
	read("--from", filter.sources, parse_network);
	read("--to", filter.destinations, parse_network);
	read("--name", filter.names, hosts::parse_entry);
	return outcome.map([&] { return filter; });
}

Result<> follow_events(Session &session)
{
	const EventFilter filter = event_filter(session.words).value();
	return session.follow("/api/v1/events", [&](const StreamEvent &event) {
		const auto json = read_event(event, session);
		if (json && filter.matches(*json))
			return render_event(*json, session.style);
		if (json && (*json)["lost"].number() != 0)
			session.warn(text((*json)["lost"].number(), " events were lost"));
		return std::string();
	});
}

} // namespace

std::optional<Json> read_event(const StreamEvent &event, const Session &session)
{
	auto json = Json::parse(event.data);
	if (!json)
		return std::nullopt;
	if (session.is_table() && (*json)["time"].text().empty()) // of an older neuwerkd
		json->set("time", format_time(session.world.now_s()));
	return std::move(*json);
}

std::vector<Option> with_traffic_filters(std::vector<Option> options)
{
	options.push_back({.name = "--from",
			   .value = "NETWORK",
			   .help = "Filter by client address or network (repeatable)",
			   .repeated = true});
	options.push_back({.name = "--name",
			   .value = "HOST",
			   .help = "Filter by hostname or wildcard (repeatable)",
			   .repeated = true});
	options.push_back({.name = "--port",
			   .value = "PORT",
			   .help = "Filter by destination port (repeatable)",
			   .max = 65535,
			   .repeated = true});
	return options;
}

std::vector<Command> events_commands()
{
	const std::vector<Option> options{
		count_option(),
		{.name = "--denied", .help = "Omit the start and end of flows"},
		{.name = "--group", .value = "GROUP", .help = "Filter by source group"},
		{.name = "--to", .value = "NETWORK", .help = "Filter by destination address or network"}};
	return {{.words = "events",
		 .help = "Stream denials and flow events",
		 .options = with_traffic_filters(options),
		 .run = follow_events,
		 .check = [](const Words &words) {
			 return event_filter(words).map([](const EventFilter &) {});
		 }}};
}

} // namespace neuwerk::cli
