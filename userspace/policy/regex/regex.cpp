// Checks and matches patterns: the only file that sees RE2.
#include "policy/regex/regex.h"

#include <boost/unordered/unordered_flat_map.hpp>
#include <re2/re2.h>
#include <re2/set.h>

#include <algorithm>
#include <optional>
#include <span>

namespace neuwerk::policy {

namespace {

constexpr std::size_t patterns_per_set = 256;

RE2::Options options_of(Case letters)
{
	RE2::Options options;
	options.set_max_mem(regex_limit_bytes);
	options.set_case_sensitive(letters == Case::sensitive);
	options.set_log_errors(false);
	return options;
}

// The common patterns ^example\.com$, \.example\.com$ and (^|\.)example\.com$ need no automaton.
struct DomainPattern {
	std::string domain;
	bool matches_domain, matches_subdomains;
	std::uint32_t number;
};

std::optional<DomainPattern> parse_domain_pattern(const std::string &pattern, std::uint32_t number)
{
	static const RE2 plain(R"((\^|\\\.|\(\^\|\\\.\))((?:[a-z0-9_-]|\\\.)+)\$)");
	std::string prefix, domain;
	if (!RE2::FullMatch(pattern, plain, &prefix, &domain))
		return std::nullopt;
	std::erase(domain, '\\');
	return DomainPattern{std::move(domain), prefix != R"(\.)", prefix != "^", number};
}

// One automaton for several patterns; where they are too much for one, each has its own.
struct Automaton {
	std::vector<std::uint32_t> numbers;
	std::unique_ptr<RE2::Set> set;
	std::unique_ptr<RE2> single;
};

void add_automata(std::vector<Automaton> &to, std::span<const std::uint32_t> numbers,
		  const std::vector<std::string> &patterns)
{
	const RE2::Options options = options_of(Case::insensitive);
	auto set = std::make_unique<RE2::Set>(options, RE2::UNANCHORED);
	if (std::ranges::all_of(numbers,
				[&](std::uint32_t each) { return set->Add(patterns[each], nullptr) >= 0; }) &&
	    set->Compile()) {
		to.push_back({{numbers.begin(), numbers.end()}, std::move(set), nullptr});
		return;
	}
	for (const std::uint32_t number : numbers)
		to.push_back({{number}, nullptr, std::make_unique<RE2>(patterns[number], options)});
}

} // namespace

struct Pattern::Compiled {
	Compiled(std::string_view pattern, Case letters) : regex(std::string(pattern), options_of(letters)) {}

	RE2 regex;
};

Pattern::Pattern(std::string_view pattern, Case letters)
    : compiled_(std::make_shared<Compiled>(pattern, letters))
{
}

bool Pattern::is_found_in(std::string_view text) const
{
	return RE2::PartialMatch({text.data(), text.size()}, compiled_->regex);
}

std::string problem_of_regex(std::string_view pattern, Case letters)
{
	const RE2 compiled(re2::StringPiece(pattern.data(), pattern.size()), options_of(letters));
	return compiled.ok() ? std::string{} : compiled.error();
}

struct NamePatterns::Tables {
	std::vector<DomainPattern> domains;
	boost::unordered_flat_map<std::string_view, std::vector<const DomainPattern *>> by_domain;
	std::vector<Automaton> automata;
};

NamePatterns::NamePatterns(const std::vector<std::string> &patterns)
{
	if (patterns.empty())
		return;
	auto tables = std::make_shared<Tables>();
	std::vector<std::uint32_t> others;
	for (std::uint32_t number = 0; number < patterns.size(); number++)
		if (auto parsed = parse_domain_pattern(patterns[number], number))
			tables->domains.push_back(std::move(*parsed));
		else
			others.push_back(number);
	for (const DomainPattern &pattern : tables->domains)
		tables->by_domain[pattern.domain].push_back(&pattern);
	for (std::size_t at = 0; at < others.size(); at += patterns_per_set)
		add_automata(tables->automata,
			     std::span(others).subspan(at, std::min(patterns_per_set, others.size() - at)),
			     patterns);
	tables_ = std::move(tables);
}

// A set that has compiled has shown that its automaton has room: it empties its cache and goes on.
std::vector<std::uint32_t> NamePatterns::matches(std::string_view name) const
{
	std::vector<std::uint32_t> found;
	if (!tables_)
		return found;
	for (std::size_t begin = 0; begin < name.size();
	     begin = std::min(name.find('.', begin), name.size()) + 1)
		if (const auto entry = tables_->by_domain.find(name.substr(begin));
		    entry != tables_->by_domain.end())
			for (const DomainPattern *pattern : entry->second)
				if (begin == 0 ? pattern->matches_domain : pattern->matches_subdomains)
					found.push_back(pattern->number);
	const re2::StringPiece text(name.data(), name.size());
	std::vector<int> places;
	for (const Automaton &automaton : tables_->automata) {
		if (automaton.single && RE2::PartialMatch(text, *automaton.single))
			found.push_back(automaton.numbers.front());
		if (automaton.set && automaton.set->Match(text, &places))
			for (const int place : places)
				found.push_back(automaton.numbers[static_cast<std::size_t>(place)]);
	}
	std::ranges::sort(found);
	return found;
}

} // namespace neuwerk::policy
