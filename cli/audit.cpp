// neuwerkctl audit, wiretap: what was denied, and what flows.
#include "base/address.h"
#include "base/text.h"
#include "client/client.h"
#include "nouns.h"
#include "period.h"

#include <optional>

namespace neuwerk::cli {

namespace {

struct Range {
	std::optional<std::int64_t> since_s, until_s; // Unix time
};

Result<Range> range_of(const Words &words, std::int64_t now_s)
{
	constexpr std::uint64_t day_s = 86400, days_limit_s = 3650 * day_s;
	Range range;
	if (words.has("--days")) {
		const auto duration_s = parse_duration_s(words.get("--days"), day_s);
		if (!duration_s || *duration_s == 0 || *duration_s > days_limit_s)
			return fail(ErrorKind::invalid_argument, text("--days: '", words.get("--days"),
								      "' is not a number from 1 to 3650"));
		range.since_s = now_s - static_cast<std::int64_t>(*duration_s);
	}
	for (const auto &[name, time_s] : {std::pair{"--since", &range.since_s}, {"--until", &range.until_s}})
		if (words.has(name)) {
			const auto parsed = parse_bound_s(name, words.get(name), now_s);
			if (!parsed)
				return std::unexpected(parsed.error());
			*time_s = *parsed;
		}
	return range;
}

Result<> list_findings(const Session &session)
{
	const Words &words = session.words;
	Query query("/api/v1/audit/findings");
	for (const auto &[option, key] : {std::pair{"--type", "finding_type"},
					  {"--group", "source_group"},
					  {"--policy-id", "policy_id"},
					  {"--from", "src_cidr"},
					  {"--to", "dst_cidr"},
					  {"--name", "host"},
					  {"--port", "dst_port"}})
		for (const std::string &value : words.all(option))
			query.add(key, value);
	const auto range = range_of(words, session.world.now_s());
	if (!range)
		return std::unexpected(range.error());
	if (range->since_s && range->until_s && *range->since_s > *range->until_s)
		return fail(ErrorKind::invalid_argument,
			    text("--since is ", format_time(*range->since_s), ", after --until ",
				 format_time(*range->until_s)));
	if (range->since_s)
		query.add("since", text(*range->since_s));
	if (range->until_s)
		query.add("until", text(*range->until_s));
	query.add("limit", words.get("--limit"));
	const auto answer = session.client().get(query.path());
	if (!answer)
		return std::unexpected(answer.error());
	if (range->since_s)
		session.note(text("since ", format_time(*range->since_s)));
	session.print(render_findings(answer->json, session.style));
	session.warn_of(answer->response);
	for (const std::string &warning : node_warnings(answer->json))
		session.warn(warning);
	return {};
}

std::string render_report(const StreamEvent &event, const Style &style)
{
	auto report = Json::parse(event.data);
	if (!report)
		return {};
	if (style.format != Format::table) {
		report->set("event", event.name);
		return style.format == Format::yaml ? "---\n" + structured(*report, style.format)
						    : structured(*report, Format::jsonl);
	}
	const Json &flow = *report;
	std::string line = text(event.name == "flow_end" ? "end   " : "flow  ", protocol_name(flow["proto"]),
				' ', with_port(flow["src_ip"].text(), flow["src_port"].number()), " -> ",
				with_port(flow["dst_ip"].text(), flow["dst_port"].number()));
	if (const std::string name = flow["hostname"].text(); !name.empty())
		line += " (" + name + ", inferred)";
	return line + text("  packets ", flow["packets_out"].number(), " out, ", flow["packets_in"].number(),
			   " in\n");
}

Result<> tap(const Session &session)
{
	Query query("/api/v1/wiretap/stream");
	for (const auto &[option, key] : {std::pair{"--src-cidr", "src_cidr"},
					  {"--dst-cidr", "dst_cidr"},
					  {"--hostname", "hostname"},
					  {"--proto", "proto"},
					  {"--src-port", "src_port"},
					  {"--dst-port", "dst_port"}})
		for (const std::string &value : session.words.all(option))
			query.add(key, key == std::string_view("proto") ? protocol_for_api(value) : value);
	return session.follow(query.path(),
			      [&](const StreamEvent &event) { return render_report(event, session.style); });
}

} // namespace

std::vector<Handler> audit_handlers()
{
	return {
		{.words = "audit list",
		 .run = list_findings,
		 .check = [](const Words &words) -> Result<> {
			 for (const std::string &source : words.all("--from"))
				 if (parse_time_s(source, 0))
					 return fail(ErrorKind::invalid_argument,
						     "--from takes an address: did you mean `--since`?");
			 if (words.has("--days") && words.has("--since"))
				 return fail(ErrorKind::invalid_argument,
					     "--days and --since are mutually exclusive");
			 const auto range = range_of(words, 0); // whether they are times at all
			 return range ? Result<>{} : std::unexpected(range.error());
		 }},
		{.words = "wiretap", .run = tap},
	};
}

} // namespace neuwerk::cli
