// Suggests the intended key for a synonym, another spelling or a typing error.
#include "policy/language/unknown_key.h"

#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/typing_errors.h"
#include "policy/language/language.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

struct Synonym {
	std::string_view word; // as plain() writes it
	std::string_view key;
};
// Words of other firewalls; where several keys are known, the first row wins.
constexpr Synonym synonyms[] = {
	{"protocol", "proto"},
	{"port", "dst_ports"},
	{"port", "dport"},
	{"ports", "dst_ports"},
	{"destinationport", "dst_ports"},
	{"destinationport", "dport"},
	{"destinationports", "dst_ports"},
	{"destports", "dst_ports"},
	{"sourceport", "src_ports"},
	{"sourceport", "sport"},
	{"sourceports", "src_ports"},
	{"destination", "dst_cidrs"},
	{"destination", "to"},
	{"destinations", "dst_cidrs"},
	{"dst", "dst_cidrs"},
	{"dst", "to"},
	{"dest", "dst_cidrs"},
	{"to", "dst_cidrs"},
	{"cidr", "dst_cidrs"},
	{"cidrs", "dst_cidrs"},
	{"ip", "dst_ips"},
	{"ips", "dst_ips"},
	{"addresses", "dst_cidrs"},
	{"addresses", "cidrs"},
	{"networks", "cidrs"},
	{"subnets", "cidrs"},
	{"source", "sources"},
	{"source", "from"},
	{"src", "sources"},
	{"src", "from"},
	{"from", "sources"},
	{"clients", "sources"},
	{"name", "id"},
	{"default", "default_policy"},
	{"default", "default_action"},
	{"defaultaction", "default_policy"},
	{"defaultpolicy", "default_action"},
	{"groups", "source_groups"},
	{"rules", "source_groups"},
	{"host", "hosts"},
	{"hostname", "hosts"},
	{"domain", "hosts"},
	{"fqdn", "hosts"},
	{"hostnames", "hosts"},
	{"domains", "hosts"},
	{"fqdns", "hosts"},
	{"names", "hosts"},
	{"url", "hosts"},
	{"urls", "hosts"},
	{"target", "action"},
	{"verdict", "action"},
	{"policy", "action"},
	{"result", "expect"},
	{"matches", "match"},
	{"conditions", "match"},
	{"order", "priority"},
	{"portforwards", "inbound"},
	{"portforwarding", "inbound"},
	{"ingress", "inbound"},
	{"secrets", "inject"},
	{"injections", "inject"},
	{"target", "forward_to"},
	{"dstports", "ports"},
	{"sources", "from"},
};

// Removes case and separators, so that dstPorts, dst-ports and dst_ports are equal.
std::string plain(std::string_view key)
{
	std::string out = lower(key);
	std::erase_if(out, [](char c) { return c == '_' || c == '-' || c == ' ' || c == '.'; });
	return out;
}

// A short key needs a smaller edit distance, or every short word would match `id`.
std::string_view nearest(std::string_view word, const std::vector<std::string_view> &known)
{
	constexpr std::size_t letters_per_typo = 3, typos_max = 2, longest_key = 32;
	std::string_view best;
	std::size_t best_distance = typos_max + 1;
	if (word.size() > longest_key)
		return best;
	for (const std::string_view key : known) {
		const std::string candidate = plain(key);
		const std::size_t typos = typing_errors(word, candidate);
		if (typos < best_distance && typos <= candidate.size() / letters_per_typo) {
			best = key;
			best_distance = typos;
		}
	}
	return best;
}

// A selector that becomes a note widens its rule, so the advice for it must name the right place.
std::string advice_for_selector(const std::string &word, bool is_in_match)
{
	std::vector<std::string_view> selectors;
	for (const Key &key : keys_of(Kind::match))
		selectors.push_back(key.name);
	std::string_view meant = nearest(word, selectors);
	for (const Synonym &synonym : synonyms)
		if (synonym.word == word && std::ranges::count(selectors, synonym.key) != 0)
			meant = synonym.key;
	if (!meant.empty())
		return text("selectors belong in the match of a rule: write match.", meant);
	std::string list;
	for (const std::string_view selector : selectors)
		list += text(list.empty() ? "" : ", ", selector);
	return is_in_match ? "the selectors are " + list : "";
}

bool names_clients(std::string_view word)
{
	return (word.starts_with("src") || word.starts_with("source") || word.starts_with("from") ||
		word.starts_with("client") || word == "saddr") &&
	       !word.contains("port");
}

std::string advice(std::string_view key, const std::vector<std::string_view> &known)
{
	const std::string word = plain(key);
	const auto is_known = [&](std::string_view candidate) {
		return std::ranges::find(known, candidate) != known.end();
	};
	if (word == "enabled" || word == "disabled" || word == "active")
		return "to disable a group, a rule or a set, give it `enabled: false`";
	if (const std::string_view near = nearest(word, known); !near.empty())
		return text("did you mean ", near, '?');
	for (const Synonym &synonym : synonyms)
		if (synonym.word == word && is_known(synonym.key))
			return text("did you mean ", synonym.key, '?');
	if (names_clients(word) || (is_known("sources") && (word == "cidrs" || word == "ips")))
		return "clients are selected by the sources of a group: write sources.ips or sources.cidrs, "
		       "in a separate group if other rules differ";
	if (std::string place = advice_for_selector(word, is_known("dst_ports")); !place.empty())
		return place;
	return text("for a note or a YAML anchor, name the key ", quoted(text(note_prefix, key)));
}

} // namespace

std::string words_of_unknown_keys(const std::vector<std::string_view> &unknown, std::size_t count,
				  const std::vector<std::string_view> &known)
{
	std::string out = text("unknown key: ", advice(unknown.front(), known));
	for (std::size_t i = 1; i < unknown.size(); i++)
		out += text("; also unknown: ", quoted(unknown[i]), ": ", advice(unknown[i], known));
	if (count > unknown.size())
		out += text("; and ", count - unknown.size(), " more");
	return out;
}

} // namespace neuwerk::policy
