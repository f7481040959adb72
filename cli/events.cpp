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
	return outcome.transform([&] { return filter; });
}

// The stream is filtered here. The audit findings take the same filter, and their route checks its names.
void warn_of_unknown_groups(const Session &session, const std::vector<std::string> &groups)
{
	Query query("/api/v1/audit/findings");
	for (const std::string &group : groups)
		query.add("source_group", group);
	if (const auto answer = session.client().get(query.add("limit", "1").path()))
		session.warn_of(answer->response);
}

Result<> follow_events(Session &session)
{
	const EventFilter filter = event_filter(session.words).value();
	if (!filter.groups.empty())
		warn_of_unknown_groups(session, filter.groups);
	return session.follow("/api/v1/events", [&](const StreamEvent &event) {
		const auto json = Json::parse(event.data);
		if (json && filter.matches(*json))
			return render_event(*json, session.style);
		if (json && (*json)["lost"].number() != 0)
			session.warn(text((*json)["lost"].number(), " events were lost"));
		return std::string();
	});
}

} // namespace

std::vector<Handler> events_handlers()
{
	return {{.words = "events", .run = follow_events, .check = [](const Words &words) {
			 return event_filter(words).transform([](const EventFilter &) {});
		 }}};
}

} // namespace neuwerk::cli
