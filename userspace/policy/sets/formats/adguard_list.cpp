// Reads the rules of AdGuard's DNS syntax that name whole hosts. A narrower rule is skipped, never widened.
#include "policy/sets/formats/readers.h"

#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/sets/formats/lines.h"
#include "policy/sets/formats/resolver_lines.h"
#include "policy/sets/formats/value.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"

#include <unordered_map>
#include <unordered_set>

namespace neuwerk::feeds {

namespace {

struct FilterRule {
	std::string item; // with a leading dot if it includes the subdomains
	std::uint32_t position = 0;
	bool is_exception = false, is_important = false;
	bool is_withdrawal = false; // $badfilter disables the same rule without that modifier.

	// Where two rules match a name, AdGuard takes the higher rank, however specific the other rule is.
	[[nodiscard]] int rank() const
	{
		return 2 * int{is_important} + int{is_exception};
	}
	[[nodiscard]] std::string identity() const
	{
		return text(rank(), item);
	}
};

bool take_prefix(std::string_view &line, std::string_view prefix)
{
	const bool has_it = line.starts_with(prefix);
	line.remove_prefix(has_it ? prefix.size() : 0);
	return has_it;
}

std::optional<FilterRule> parse_filter_rule(std::string_view line)
{
	FilterRule rule;
	rule.is_exception = take_prefix(line, "@@");
	const std::size_t dollar = std::min(line.find('$'), line.size());
	for (const std::string_view modifier : words_of(line.substr(dollar), "$,")) {
		if (modifier != "important" && modifier != "badfilter")
			return {};
		(modifier == "important" ? rule.is_important : rule.is_withdrawal) = true;
	}
	line = line.substr(0, dollar);
	const bool has_subdomains = take_prefix(line, "||");
	if (has_subdomains || take_prefix(line, "|")) {
		if (!line.ends_with('^') && !line.ends_with('|'))
			return {};
		line = line.substr(0, line.find_last_not_of("^|") + 1);
	}
	const bool is_below = has_subdomains && rule.rank() == 0 && take_prefix(line, "*.");
	if (line.empty() || line.find_first_of("*/#:^| \t") != std::string_view::npos ||
	    line.starts_with('.'))
		return {};
	rule.item = text(is_below                                         ? "*."
			 : has_subdomains && hosts::looks_like_name(line) ? "."
									  : "",
			 lower(line));
	return rule;
}

// Excludes the filters that would read as a wider item: `name##style`, and parts of URLs such as `.click.`.
bool is_plain_line(std::string_view line)
{
	const std::string_view item = plain_item(line);
	return words_of(line).front().find_first_of("#$^|@") == std::string_view::npos &&
	       !item.ends_with('.') && !item.starts_with(':') &&
	       without(item, "*.").find_first_of(".:") != std::string_view::npos && parse_value(item);
}

// `ranks` has the highest rank of each item, where that is above 0.
bool is_overruled(const FilterRule &rule, const std::unordered_map<std::string, int> &ranks)
{
	const auto overrules = [&](const std::string &item) {
		const auto found = ranks.find(item);
		return found != ranks.end() && found->second > rule.rank();
	};
	for (std::string_view domain = std::string_view(rule.item).substr(rule.item.starts_with('.') ? 1 : 0);
	     !domain.empty(); domain = hosts::parent_of(domain))
		if (overrules(text('.', domain)))
			return true;
	return overrules(rule.item);
}

} // namespace

void read_adguard(std::string_view list, Collector &collector)
{
	std::vector<FilterRule> rules;
	std::unordered_set<std::string> withdrawn;
	const auto keep = [&](FilterRule rule) {
		if (rules.size() == entry_limit_count)
			return collector.refuse(text("it has more than ", entry_limit_count, " rules"));
		rule.position = collector.position;
		if (rule.is_withdrawal)
			withdrawn.insert(rule.identity());
		rules.push_back(std::move(rule));
	};
	const TakeName take = [&](std::string_view item, bool is_exception) {
		keep({.item = lower(item), .is_exception = is_exception});
	};
	for_each_line(list, collector.position, [&](std::string_view line) {
		line = trimmed(line);
		if (plain_item(line).empty() || (line.starts_with('[') && line.ends_with(']')))
			return;
		if (resolver_syntax_of(line))
			return read_resolver_line(line, collector, take);
		auto rule = parse_filter_rule(line);
		if (!rule && is_plain_line(line))
			return take(plain_item(line), false);
		if (!rule)
			return collector.skip(text(quoted(line), " does not name a whole host"));
		keep(std::move(*rule));
	});
	std::unordered_map<std::string, int> ranks;
	for (const FilterRule &rule : rules)
		if (rule.rank() > 0 && !withdrawn.contains(rule.identity()))
			ranks[rule.item] = std::max(ranks[rule.item], rule.rank());
	for (const FilterRule &rule : rules) {
		collector.position = rule.position;
		if (withdrawn.contains(rule.identity()))
			collector.ignore(text("$badfilter disables ", quoted(rule.item)));
		else if (is_overruled(rule, ranks))
			collector.ignore(text("another rule overrules ", quoted(rule.item)));
		else
			collector.add(rule.item, {.is_exception = rule.is_exception});
	}
}

} // namespace neuwerk::feeds
