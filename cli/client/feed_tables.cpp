// Shows what a list has and what was left out of it in the same way for files and for stored feeds.
#include "client/feed_tables.h"

#include "base/text.h"
#include "client/audit_table.h"
#include "client/times.h"

namespace neuwerk::cli {

namespace {

std::string field_line(std::string_view title, const std::string &value)
{
	return value.empty() ? "" : text(title, ": ", value, '\n');
}

std::string render_omissions(const Json &omissions, std::string_view title, const Style &style)
{
	if (omissions["count"].number() == 0)
		return {};
	return text('\n', title, ": ", omissions["count"].number(), '\n',
		    listed(omissions["examples"], {{"POSITION", "position"}, {"ITEM", "what"}}, "", style));
}

std::uint64_t entry_count_of(const Json &version)
{
	return version["networks"].number() + version["hostnames"].number();
}

std::string render_entries(const Json &version, std::uint64_t count, std::vector<Column> more,
			   const Style &style)
{
	const std::size_t shown_count = version["entries"].items().size();
	more.insert(more.begin(), {{"ENTRY", "entry"},
				   {"KIND", "kind"},
				   {"TCP", "tcp_ports"},
				   {"UDP", "udp_ports"},
				   {"EXPIRES", "expires"}});
	return text(field_line("format", version["format"].text()),
		    field_line("published", version["published"].text()), "entries: ", count, '\n',
		    shown_count == 0 ? "" : listed(version["entries"], more, "", style),
		    shown_count == 0 || count <= shown_count
			    ? ""
			    : text("and ", count - shown_count, " more; --limit shows them\n"),
		    render_omissions(version["skipped"], "skipped", style),
		    render_omissions(version["ignored"], "repeated or without effect", style),
		    render_omissions(version["reserved"],
				     "private or reserved, left out without --keep-reserved", style),
		    render_omissions(version["never_blocked"],
				     "never blocked, left out without --keep-reserved", style));
}

std::string joined_texts(const Json &list, std::string_view key = {})
{
	std::string all;
	for (const Json &each : list.items())
		all += text(all.empty() ? "" : ", ", (key.empty() ? each : each[key]).text());
	return all;
}

} // namespace

std::string render_feed_preview(const Json &preview, const Style &style)
{
	return render_entries(preview, preview["entry_count"].number(), {{"POSITION", "position"}}, style);
}

std::string render_feed_version(const Json &version, const Style &style)
{
	return render_entries(version, entry_count_of(version), {}, style);
}

std::string render_feed(const Json &feed, const Style &style)
{
	std::string out;
	for (const auto &[title, key] : {std::pair("name", "name"),
					 {"source", "source"},
					 {"state", "state"},
					 {"problem", "problem"},
					 {"last success", "last_success_at"},
					 {"downloading node", "last_attempt_by"},
					 {"next download", "next_attempt_at"},
					 {"threat severity", "threat_severity"}})
		out += field_line(title, feed[key].text());
	out += field_line("selection", joined_texts(feed["select"])) +
	       field_line("subdomains", feed["include_subdomains"].truth() ? "included" : "") +
	       field_line("in sets", joined_texts(feed["used_by"])) +
	       (feed["unused"].truth() ? field_line("rules", "no rule uses this feed") : "");
	if (!feed["enforced"].is_null())
		out += render_feed_version(feed["enforced"], style);
	if (!feed["held"].is_null())
		out += text("\nThe version that awaits `neuwerkctl feed approve ", feed["name"].text(),
			    " --id ", feed["held"]["id"].text(), "`:\n",
			    render_feed_version(feed["held"], style));
	return out;
}

std::string render_feeds(const Json &feeds, const Style &style)
{
	if (style.format != Format::table)
		return structured_list(feeds.items(), style.format);
	if (feeds.items().empty())
		return "no feeds\n";
	Table table({"NAME", "STATE", "ENTRIES", "LAST SUCCESS", "THREAT", "IN SETS", "SOURCE", "PROBLEM"});
	for (const Json &feed : feeds.items())
		table.add({feed["name"].text(), feed["state"].text(), text(entry_count_of(feed["enforced"])),
			   feed["last_success_at"].text(), feed["threat_severity"].text(),
			   joined_texts(feed["used_by"]), feed["source"].text(), feed["problem"].text()});
	return table.text();
}

// A finding of an earlier release does not say whether its traffic passed.
static std::string earlier_outcome(const Json &finding)
{
	if (finding["match_source"].text() != "backfill")
		return "";
	if (finding["audited"].truth())
		return finding["reached"].truth() ? " (reached earlier)" : " (resolved earlier)";
	return finding["audited"].is_null() ? " (earlier traffic)" : " (earlier denial)";
}

std::string render_threats(const Json &answer, const Style &style)
{
	if (style.format == Format::jsonl)
		return structured_list(answer["items"].items(), style.format);
	if (style.format != Format::table)
		return structured(answer, style.format);
	if (answer["items"].items().empty())
		return answer["disabled"].truth() ? "threat intelligence is disabled\n"
						  : "no threat findings\n";
	Table table({"LAST SEEN", "COUNT", "SEVERITY", "INDICATOR", "LAYER", "SOURCE GROUP", "FROM",
		     "WORKLOAD", "FEEDS"});
	for (const Json &finding : answer["items"].items())
		table.add({format_time(static_cast<std::int64_t>(finding["last_seen"].number())),
			   finding["count"].text(), finding["severity"].text(), finding["indicator"].text(),
			   finding["observation_layer"].text() + earlier_outcome(finding),
			   finding["source_group"].text(), samples_of(finding["sample_src_ips"]),
			   samples_of(finding["sample_workloads"]),
			   joined_texts(finding["feed_hits"], "feed")});
	return table.text();
}

} // namespace neuwerk::cli
