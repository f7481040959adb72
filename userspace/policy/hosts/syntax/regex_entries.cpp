// Expands the groups of a pattern into alternatives, and reads each alternative as an entry.
//
// An alternative consists of literal characters, the anchors ^ and $, and these placeholders:
//   ?  any character      %  any text      #  any text that is not empty
//   *  a run of a character class          !  a character that no hostname has
#include "policy/hosts/syntax/regex_entries.h"

#include "base/spelling.h"
#include "policy/hosts/hosts.h"

#include <algorithm>
#include <utility>

namespace neuwerk::hosts {

namespace {

using Alternatives = std::vector<std::string>; // empty: not understood

constexpr std::size_t alternative_limit_count = 256, pattern_limit_bytes = 8192, depth_limit_count = 8;

bool has_any(std::string_view text, std::string_view characters)
{
	return text.find_first_of(characters) != std::string_view::npos;
}

class Expander {
public:
	explicit Expander(std::string_view pattern) : rest_(pattern) {}

	Alternatives choice(std::size_t depth)
	{
		Alternatives all;
		do {
			const Alternatives more = sequence(depth);
			if (more.empty() || all.size() + more.size() > alternative_limit_count)
				return {};
			all.insert(all.end(), more.begin(), more.end());
		} while (take("|"));
		return (depth == 0 ? rest_.empty() : take(")")) ? all : Alternatives();
	}

private:
	bool take(std::string_view token)
	{
		const bool is_next = rest_.starts_with(token);
		rest_.remove_prefix(is_next ? token.size() : 0);
		return is_next;
	}

	Alternatives sequence(std::size_t depth)
	{
		Alternatives heads{""};
		while (!rest_.empty() && !rest_.starts_with('|') && !rest_.starts_with(')')) {
			const Alternatives tails = repeated(atom(depth));
			if (tails.empty() || heads.size() * tails.size() > alternative_limit_count)
				return {};
			const std::size_t count = heads.size();
			for (std::size_t tail = 1; tail < tails.size(); tail++)
				for (std::size_t head = 0; head < count; head++)
					heads.push_back(heads[head] + tails[tail]);
			for (std::size_t head = 0; head < count; head++)
				heads[head] += tails[0];
		}
		return heads;
	}

	Alternatives repeated(Alternatives once)
	{
		const bool is_label = once == Alternatives{"*."};
		if (is_label && take("*"))
			return {"", "*."};
		if (is_label && take("+"))
			return once;
		if (!once.empty() && take("?"))
			once.emplace_back();
		return once;
	}

	Alternatives character_class()
	{
		const std::size_t end = rest_.find(']');
		const std::string_view members = rest_.substr(0, end);
		rest_.remove_prefix(members.size());
		const bool is_one_label = members.starts_with('^') == has_any(members, ".");
		return is_one_label && (take("]+") || take("]*")) ? Alternatives{"*"} : Alternatives();
	}

	Alternatives atom(std::size_t depth)
	{
		constexpr std::pair<std::string_view, const char *> tokens[] = {
			{"(?i)", ""},  {".*", "%"},  {".+", "#"},   {".", "?"},
			{"\\.", "."},  {"[.]", "."}, {"\\-", "-"},  {"\\w+", "*"},
			{"\\d+", "*"}, {"\\/", "!"}, {"\\\\", "!"}, {"\\*", "!"}};
		for (const auto &[token, meaning] : tokens)
			if (take(token))
				return {meaning};
		if (take("(?:") || take("("))
			return depth < depth_limit_count ? choice(depth + 1) : Alternatives();
		if (take("["))
			return character_class();
		const std::string character = lower(rest_.substr(0, 1));
		rest_.remove_prefix(1);
		if (has_any(character, "\\*+?{"))
			return {};
		return {has_any(character, "abcdefghijklmnopqrstuvwxyz0123456789-_^$") ? character : "!"};
	}

	std::string_view rest_;
};

// A missing anchor becomes %.
std::string without_anchors(std::string form)
{
	if (!form.starts_with('^') && !form.starts_with('%') && !form.starts_with('#'))
		form.insert(0, "%");
	if (!form.ends_with('$') && !form.ends_with('%') && !form.ends_with('#'))
		form += '%';
	form.erase(0, form.find_first_not_of('^'));
	return form.erase(form.find_last_not_of('$') + 1);
}

bool is_impossible(std::string_view form)
{
	return form.empty() || has_any(form, "!") || form.starts_with('.') || form.ends_with('.');
}

// Returns false if the form has no entry.
bool add_entry(std::string form, RegexEntries &out)
{
	if (form == "%" || form == "#" || form == "%?%") {
		out.entries.emplace_back(every_name);
		return true;
	}
	const bool is_open_at_start = has_any(form.substr(0, 1), "%#");
	form.erase(0, is_open_at_start);
	const bool is_open_at_end = form.ends_with('%') || form.ends_with('#');
	form.resize(form.size() - is_open_at_end);
	const bool is_glued = is_open_at_start && !form.starts_with('.');
	const bool is_too_wide = is_glued || is_open_at_end || has_any(form, "?");
	out.is_exact &= !is_too_wide && !has_any(form, "%#*");
	std::string example = (is_open_at_start ? "evil" : "") + form;
	if (is_open_at_end)
		example += form.ends_with('.') ? "evil.test" : ".evil.test";
	else if (const std::size_t any = example.find('?'); any != std::string::npos)
		example[any] = 'x';
	for (std::string *text : {&form, &example}) {
		std::ranges::replace(*text, '?', '.');
		std::ranges::replace_if(
			*text, [](char each) { return each == '%' || each == '#' || each == '*'; },
			text == &form ? '*' : '1');
	}
	if (is_too_wide && out.unintended.empty())
		out.unintended = example;
	if (is_open_at_start)
		form.insert(0, form.starts_with('.') ? "*" : ".");
	out.entries.push_back(form);
	return !has_any(form, "^$") && !form.ends_with('.') &&
	       (!is_open_at_end || has_any(domain_of(form), "."));
}

} // namespace

RegexEntries entries_of_regex(std::string_view pattern)
{
	const Alternatives forms =
		pattern.size() <= pattern_limit_bytes ? Expander(pattern).choice(0) : Alternatives();
	if (forms.empty())
		return {};
	RegexEntries out{{}, true, {}, false};
	bool is_complete = true;
	for (const std::string &written : forms)
		if (const std::string form = without_anchors(written); !is_impossible(form))
			is_complete &= add_entry(form, out);
	out.matches_no_name = out.entries.empty();
	out.is_exact &= is_complete && !out.matches_no_name;
	const Alternatives found = std::exchange(out.entries, {});
	const auto has = [](const Alternatives &list, const std::string &entry) {
		return std::ranges::count(list, entry) != 0;
	};
	for (const std::string &entry : found) { // A name and its subdomains become one entry.
		const std::string name = entry.starts_with("*.") ? entry.substr(2) : entry;
		const std::string merged = has(found, name) && has(found, "*." + name) ? '.' + name : entry;
		if (is_complete && !has(out.entries, merged))
			out.entries.push_back(merged);
	}
	return out;
}

} // namespace neuwerk::hosts
