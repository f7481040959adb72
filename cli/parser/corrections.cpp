// Finds the command or option that is closest to an unknown one.
#include "corrections.h"

#include "base/text.h"
#include "client/client.h"

#include <algorithm>
#include <cctype>
#include <sstream>

namespace neuwerk::cli {

namespace {

struct Synonym {
	std::string_view typed; // words, separated by blanks
	std::string_view meant;
};

// Nouns and whole commands as kubectl, ip, systemd, git and other firewalls call them.
constexpr Synonym nouns[] = {
	{"policies firewall ruleset acl", "policy"},
	{"rules rule filter", "policy"},
	{"connections connection conntrack conn sessions session", "flow"},
	{"snat masquerade translations", "nat"},
	{"sa serviceaccount account accounts user users", "service-account"},
	{"ctx profile profiles", "context"},
	{"nodes node", "cluster info"},
	{"members member", "cluster members"},
	{"voters", "cluster voters"},
	{"keys key", "auth key"},
	{"stats metrics statistics verdicts counter", "counters"},
	{"log logs journal monitor", "events"},
	{"denials denied drops dropped findings", "audit"},
	{"ping health healthz alive", "ready"},
	{"trace simulate why packet-tracer", "explain"},
	{"tcpdump pcap sniff", "capture"},
	{"login", "context set"},
	{"support techsupport bundle", "sysdump"},
	{"use-context", "context use"},
	{"get-contexts current-context", "context list"},
	{"set-context set-cluster set-credentials", "context set"},
	{"undo revert", "policy rollback"},
};

// The candidates are ordered by likelihood.
constexpr Synonym verbs[] = {
	{"get show list ls describe view cat print display read export dump", "get list show info status"},
	{"apply set put load install replace import push commit", "apply set update"},
	{"create add new make generate issue", "create mint apply"},
	{"delete remove rm del drop erase unset forget", "delete remove disable revoke drop"},
	{"validate check lint verify", "validate check test"},
	{"rollback undo revert restore", "rollback restore"},
	{"update edit modify change patch rename", "update set apply"},
	{"watch follow tail stream", "watch"},
	{"use switch select", "use"},
	{"compare changes", "diff"},
	{"log versions revisions", "history"},
};
// These words are redundant once the command is found: `show status`, `config use-context`.
constexpr std::string_view idle = "get show list ls describe view cat print display read config do run";

constexpr Synonym options[] = {
	{"--format --out", "-o FORMAT"},
	{"--json", "-o json"},
	{"--yaml", "-o yaml"},
	{"--host --url --address --endpoint --addr", "--server URL"},
	{"--cacert --insecure -k", "--ca FILE"},
	{"--verbose -v", "--debug"},
	{"--follow -w", "--watch"},
	{"--jwt --password", "--token JWT"},
	{"--filename --file -f", "FILE"},
	{"--protocol", "--proto"},
	{"--expires --expiry --duration --lifetime", "--ttl"},
	{"--role", "--roles"},
	{"--roles", "--role"},
	{"--user --username --subject --name", "--sub"},
	{"--from", "--since"},
	{"--to", "--until"},
	{"--src", "--src-cidr"},
	{"--dst", "--dst-cidr"},
	{"--port", "--dst-port"},
	{"--source", "--from"},
	{"--destination", "--to"},
	{"--tail --max --number", "--limit"},
	{"--force -y", "--yes"},
};

bool has_word(std::string_view list, std::string_view word)
{
	std::istringstream stream{std::string(list)};
	for (std::string each; stream >> each;)
		if (each == word)
			return true;
	return false;
}

std::vector<std::string> split(std::string_view words)
{
	std::vector<std::string> parts;
	std::istringstream stream{std::string(words)};
	for (std::string each; stream >> each;)
		parts.push_back(each);
	return parts;
}

// As cost_of(), for a word of a command with several. A known verb is no typing error: `get` is not `set`.
std::size_t cost_of_part(std::string_view typed, std::string_view known)
{
	bool is_verb = false;
	std::size_t cost = unlike;
	for (const Synonym &verb : verbs) {
		if (!has_word(verb.typed, plain(typed)))
			continue;
		is_verb = true;
		const auto meant = split(verb.meant);
		const auto place = std::ranges::find(meant, known);
		if (place != meant.end())
			cost = std::min(cost, 2 + static_cast<std::size_t>(place - meant.begin()));
	}
	return is_verb && typed != known ? cost : cost_of(typed, known);
}

bool is_noun(const std::string &word)
{
	return std::ranges::any_of(all_commands(), [&](const Command &command) {
		return command.words.substr(0, command.words.find(' ')) == word;
	});
}

bool takes_value(std::string_view name)
{
	const auto is_it = [&](const Option &option) {
		return !option.is_positional() && !option.is_flag() &&
		       (option.long_name() == name || option.name.starts_with(text(name, ',')));
	};
	if (name == "-f" || std::ranges::any_of(global_options(), is_it))
		return true;
	return std::ranges::any_of(all_commands(), [&](const Command &command) {
		return std::ranges::any_of(command.options, is_it);
	});
}

// Holds a command line, split into possible command words and the rest in its original order.
struct Line {
	std::vector<std::string> words; // neither options nor their values
	std::vector<std::string> options;
};

Line cut(const std::vector<std::string> &arguments)
{
	Line line;
	for (std::size_t i = 0; i < arguments.size(); i++) {
		const std::string &each = arguments[i];
		if (!each.starts_with('-') || each == "-") {
			line.words.push_back(each);
			continue;
		}
		const bool is_secret = each == "--token" || each.starts_with("--token=");
		line.options.push_back(is_secret ? "--token" : each);
		if (is_secret)
			line.options.emplace_back("JWT");
		if (each.contains('=') || !takes_value(each) || i + 1 == arguments.size())
			continue;
		i++;
		if (!is_secret)
			line.options.push_back(arguments[i]);
	}
	return line;
}

std::string quoted(const std::string &word)
{
	const bool is_plain = !word.empty() && std::ranges::all_of(word, [](unsigned char c) {
		return std::isalnum(c) || c >= 0x80 ||
		       std::string_view("-_./:,=@%+").contains(static_cast<char>(c));
	});
	if (is_plain)
		return word;
	std::string out = "'";
	for (const char c : word)
		out += c == '\'' ? "'\\''" : std::string(1, c);
	return out + '\'';
}

struct Match {
	std::size_t cost = unlike;
	std::vector<std::string> rest; // words that the command takes as arguments
};

// Matches the words against a command in any order. `apply FILE` can only be `policy apply`, but the object
// that a verb changes is never guessed.
Match match(const Command &command, std::vector<std::string> words)
{
	const std::vector<std::string> known = split(command.words);
	std::size_t cost = 0;
	bool is_found = false, is_noun_missing = false;
	for (const std::string &each : known) {
		std::size_t best = unlike, place = 0;
		for (std::size_t i = 0; i < words.size() && i < 4; i++)
			if (const auto one =
				    known.size() > 1 ? cost_of_part(words[i], each) : cost_of(words[i], each);
			    one < best) {
				best = one;
				place = i;
			}
		if (best < unlike) {
			words.erase(words.begin() + static_cast<std::ptrdiff_t>(place));
			is_found = true;
			cost += best;
			continue;
		}
		const bool is_reading = each == "list" || each == "get" || each == "show";
		if (&each == &known.back() && !is_reading)
			return {};
		is_noun_missing |= !is_reading;
		cost += is_reading ? 3 : 6;
	}
	cost += std::erase_if(words, [](const std::string &word) { return has_word(idle, word); });
	// A suggestion reorders the options, which would change another program's command line.
	const auto room =
		static_cast<std::size_t>(std::ranges::count_if(command.options, [](const Option &option) {
			return option.is_positional() && !option.is_rest;
		}));
	const bool is_of_another = is_noun_missing && std::ranges::any_of(words, is_noun);
	if (!is_found || words.size() > room || is_of_another)
		return {};
	return {cost, std::move(words)};
}

// Returns the words with one synonym replaced by the term of neuwerkctl.
std::vector<std::vector<std::string>> readings(const std::vector<std::string> &words)
{
	std::vector<std::vector<std::string>> all = {words};
	for (std::size_t i = 0; i < words.size() && i < 3; i++)
		for (const Synonym &noun : nouns)
			if (has_word(noun.typed, plain(words[i])) || has_word(noun.typed, words[i])) {
				std::vector<std::string> other = words;
				const auto meant = split(noun.meant);
				other[i] = meant[0];
				other.insert(other.begin() + static_cast<std::ptrdiff_t>(i) + 1,
					     meant.begin() + 1, meant.end());
				all.push_back(std::move(other));
			}
	return all;
}

} // namespace

std::optional<Meant> meant_line(const std::vector<std::string> &arguments)
{
	constexpr std::size_t bearable = 8;
	const Line line = cut(arguments);
	Match best;
	const Command *meant = nullptr;
	for (std::size_t i = 0; const auto &words : readings(line.words)) {
		const std::size_t foreign = i++ == 0 ? 0 : 1;
		for (const Command &command : all_commands()) {
			Match each = match(command, words);
			each.cost += foreign;
			if (each.cost == best.cost && &command != meant)
				meant = nullptr;
			if (each.cost >= best.cost)
				continue;
			best = std::move(each);
			meant = &command;
		}
	}
	if (!meant || best.cost > bearable)
		return std::nullopt;
	std::string out = "neuwerkctl " + meant->words;
	for (const std::string &word : line.options)
		out += ' ' + quoted(word);
	for (const std::string &word : best.rest)
		out += ' ' + quoted(word);
	return Meant{meant, std::move(out)};
}

std::string meant_option(std::string_view typed, const std::string &words)
{
	std::string_view name = typed.substr(0, typed.find('='));
	std::vector<std::string> known = {"--help", "--version"};
	const auto add = [&](const std::vector<Option> &all) {
		for (const Option &option : all)
			known.push_back(option.is_positional() ? option.name : option.long_name());
	};
	for (const Command &command : all_commands())
		if (command.words == words)
			add(command.options);
	add(global_options());
	known.emplace_back("-o");
	for (const Synonym &option : options) {
		const std::string meant(option.meant.substr(0, option.meant.find(' ')));
		if (has_word(option.typed, name) && std::ranges::find(known, meant) != known.end())
			return std::string(option.meant);
	}
	if (name.size() <= 2) // All one-letter options are equally similar.
		return {};
	return nearest(name, known);
}

} // namespace neuwerk::cli
