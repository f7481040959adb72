// Reads each line of a ruleset as a list of words.
#include "features/host_conflicts/firewall.h"

#include "base/address.h"

#include <algorithm>
#include <iterator>
#include <sstream>

namespace neuwerk::daemon {

namespace {

using Words = std::vector<std::string>;

// Counters and comments do not affect a rule.
Words words_of(std::string line)
{
	line.resize(std::min(line.size(), line.find(" comment \"")));
	std::ranges::replace_if(
		line, [](char each) { return each == ',' || each == ';' || each == '"'; }, ' ');
	std::istringstream stream(line);
	Words words(std::istream_iterator<std::string>(stream), {});
	std::erase(words, "counter");
	return words;
}

bool has(const Words &words, std::string_view word)
{
	return std::ranges::find(words, word) != words.end();
}

// Returns nothing if the rule has no such selector. A named set or a negation may match anything.
std::optional<bool> selects(const Words &rule, std::string_view selector, const auto &matches)
{
	const auto first = std::ranges::next(std::ranges::find(rule, selector), 1, rule.end());
	if (first == rule.end())
		return std::nullopt;
	if (first->starts_with('@') || *first == "!=" || *first == "vmap")
		return true;
	return std::any_of(first, *first == "{" ? std::find(first, rule.end(), "}") : first + 1, matches);
}

bool may_accept(const Words &rule, const InputTraffic &traffic)
{
	const auto is_interface = [&](const std::string &name) {
		return name.ends_with('*') ? traffic.interface.starts_with(name.substr(0, name.size() - 1))
					   : name == traffic.interface;
	};
	const auto covers_port = [&](std::string_view range) {
		const std::size_t dash = range.find('-');
		return traffic.port >= parse_number(range.substr(0, dash), UINT16_MAX).value_or(UINT32_MAX) &&
		       traffic.port <= parse_number(range.substr(dash + 1), UINT16_MAX).value_or(0);
	};
	const auto interface = selects(rule, has(rule, "iif") ? "iif" : "iifname", is_interface);
	const auto port = selects(rule, "dport", covers_port);
	const bool has_other_protocol =
		!has(rule, traffic.protocol) && std::ranges::any_of(rule, [](const std::string &word) {
			return word == "tcp" || word == "udp" || word.contains("icmp");
		});
	const bool is_trusted_zone = interface && has(rule, "filter_IN_trusted"); // of firewalld
	const bool is_forwarding = has(rule, "oif") || has(rule, "oifname");
	return (has(rule, "accept") || is_trusted_zone) && !has_other_protocol && !is_forwarding &&
	       interface != false && port != false &&
	       (interface || port || has(rule, "saddr") || has(rule, "transparent"));
}

} // namespace

std::vector<std::string> tables_that_drop(const std::string &ruleset, const InputTraffic &traffic,
					  bool has_ipv6)
{
	std::vector<std::string> tables;
	std::string table, hook;
	bool drops = false, accepts = false;
	std::istringstream lines(ruleset);
	for (std::string line; std::getline(lines, line);) {
		const Words words = words_of(line);
		if (line == "}" && drops && !accepts &&
		    (table.starts_with("ip ") || table.starts_with("inet ") ||
		     (has_ipv6 && table.starts_with("ip6 "))))
			tables.push_back(table);
		if (words.empty() || words[0] == "}")
			continue;
		if (words[0] == "table" && words.size() > 2) {
			table = words[1] + ' ' + words[2];
			drops = accepts = false;
		} else if (words[0] == "chain") {
			hook.clear();
		} else if (words[0] == "type" && words.size() > 3 && words[2] == "hook") {
			hook = words[3];
			drops |= hook == "input" && words.back() == "drop";
		} else if (hook.empty() || hook == "input") {
			drops |= hook == "input" && (words[0] == "drop" || words[0] == "reject");
			accepts |= may_accept(words, traffic);
		}
	}
	return tables;
}

} // namespace neuwerk::daemon
