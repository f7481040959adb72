// Prints suggested rules and tests as YAML lines that can be pasted, and the rest as tables.
#include "client/suggestions.h"

#include "base/text.h"
#include "client/output.h"
#include "client/times.h"

#include <boost/json.hpp>

#include <algorithm>
#include <span>

namespace neuwerk::cli {

namespace {

constexpr std::size_t skipped_row_limit_count = 20;

std::string time_or(const Json &unix_s, const char *otherwise)
{
	return unix_s.is_null() ? otherwise : format_time(static_cast<std::int64_t>(unix_s.number()));
}

std::string omitted_rows(std::size_t shown, std::uint64_t total)
{
	return total > shown ? text("and ", total - shown, " more\n") : "";
}

std::string suggested_rules(const Json &answer)
{
	std::string out, last_heading;
	for (const Json &rule : answer["rules"].items()) {
		const std::string heading =
			text("\ngroup ", rule["group"].text(),
			     rule["before"].is_null() ? "" : ", before rule ", rule["before"].text(), ":\n");
		out += text(heading == last_heading ? "" : heading,
			    "  # packets and queries: ", rule["count"].text(), ", last seen ",
			    time_or(rule["last_seen"], ""), ", from ", rule["clients"].text(), "\n  - ",
			    rule["yaml"].text(), '\n');
		last_heading = heading;
	}
	out += "\ntests:\n";
	for (const Json &test : answer["tests"].items())
		out += text("  - ", test.text(), '\n');
	return out;
}

} // namespace

std::string render_suggestions(const Json &answer)
{
	const std::string since = time_or(answer["since"], "");
	const bool has_rules = !answer["rules"].items().empty();
	std::string out = has_rules ? text("Suggested rules for the findings since ", since, '\n',
					   suggested_rules(answer))
				    : text("No rules to suggest for the findings since ", since, '\n');
	const Json::Array &skipped = answer["skipped"].items();
	const std::size_t shown = std::min(skipped.size(), skipped_row_limit_count);
	Table table({"GROUP", "DESTINATION", "COUNT", "REASON"});
	for (const Json &row : std::span(skipped).first(shown))
		table.add({row["group"].text(), row["destination"].text(), row["count"].text(),
			   row["reason"].text()});
	if (shown != 0)
		out += text("\nFindings without a suggestion:\n", table.text(),
			    omitted_rows(shown, answer["skipped_total"].number()));
	if (!answer["unused"].items().empty())
		out += text("\nUnused rules:\n",
			    render_rule_hits(answer["unused"], answer["unused_total"].number()));
	if (std::ranges::any_of(answer["unused"].items(), [](const Json &rule) {
		    return rule["action"].text() == "deny" && rule["enabled"].text() != Json(false).text();
	    }))
		out += "An unused deny rule still protects: no client has tried what it denies.\n";
	return has_rules ? out + "\nNothing was changed. --document prints the whole policy with these rules "
				 "and tests.\n"
			 : out;
}

std::string suggested_document(const Json &answer)
{
	const boost::json::value document = boost::json::parse(answer["document"].compact());
	return document.is_string() ? std::string(document.get_string()) : "";
}

std::string render_rule_hits(const Json &rules, std::uint64_t total)
{
	Table table({"GROUP", "RULE", "ACTION", "HITS", "LAST USED", "COUNTED SINCE"});
	for (const Json &rule : rules.items())
		table.add({rule["group"].text(), rule["rule"].text(),
			   rule["action"].text() +
				   (rule["enabled"].text() == Json(false).text() ? " (disabled)" : ""),
			   rule["hits"].text(), time_or(rule["last_used"], "never"),
			   time_or(rule["counted_since"], "-")});
	return total == 0 ? "no matching rules\n" : table.text() + omitted_rows(rules.items().size(), total);
}

} // namespace neuwerk::cli
