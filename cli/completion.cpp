// neuwerkctl completion: what the shells offer at the Tab key, made from the table of commands.
//
// Each script finds out at which words the line stands ("policy apply") and looks that place up: the words
// that may follow, or the options; after an option with a value, its choices, files or contexts.
// Before that, it asks `neuwerkctl completion SHELL --names` whether a name from the appliance belongs there.
#include "name_completion.h"
#include "nouns.h"

#include "base/text.h"

#include <algorithm>
#include <map>
#include <set>

namespace neuwerk::cli {

namespace {

struct Offer {
	std::string word;
	std::string help;
};

struct Place {
	std::vector<Offer> offers;
	bool files = false;    // a positional argument is a file …
	bool contexts = false; // … or the name of a context
};

// `policy apply -f FILE`, see command_line.cpp.
const Option file_option{.name = "-f", .value = "FILE", .help = "Input file", .completes = Completes::file};

bool takes_file(const Command &command)
{
	return std::ranges::any_of(command.options,
				   [](const Option &option) { return option.name == "FILE"; });
}

std::string shell_quoted(const std::string &words)
{
	std::string out = "'";
	for (const char c : words)
		out += c == '\'' ? "'\\''" : std::string(1, c);
	return out + '\'';
}

std::vector<std::string> names_of(const Option &option)
{
	const auto comma = option.name.find(',');
	if (comma == std::string::npos)
		return {option.name};
	return {option.name.substr(0, comma), option.name.substr(comma + 1)};
}

// The shells have room for one sentence.
std::string hint_of(const Option &option)
{
	return option.help.substr(0, std::min(option.help.find(". "), option.help.rfind('.')));
}

// Every place by its words; "" is the start of the line.
std::map<std::string, Place> places()
{
	std::map<std::string, Place> all;
	std::set<std::string> seen;
	for (const Command &command : all_commands()) {
		for (std::size_t end = 0; end < command.words.size();) {
			const std::string at = command.words.substr(0, end);
			const std::size_t start = end == 0 ? 0 : end + 1;
			end = std::min(command.words.find(' ', start), command.words.size());
			if (const std::string whole = command.words.substr(0, end); seen.insert(whole).second)
				all[at].offers.push_back(
					{command.words.substr(start, end - start), summary_of(whole)});
		}
		Place &place = all[command.words];
		for (const Option &option : command.options) {
			if (!option.is_positional())
				place.offers.push_back({option.long_name(), hint_of(option)});
			for (const std::string &choice : option.choices)
				if (option.is_positional())
					place.offers.push_back({choice, hint_of(option)});
			place.files |= option.is_positional() && option.completes == Completes::file;
			place.contexts |= option.is_positional() && option.completes == Completes::context;
		}
	}
	all[""].offers.push_back({"help", "Show help for a command"});
	all[""].offers.push_back({"version", "Print the version of neuwerkctl"});
	for (auto &[words, place] : all) {
		for (const Option &option : global_options())
			if (std::ranges::none_of(place.offers, [&](const auto &offer) {
				    const auto &[word, help] = offer;
				    return word == option.long_name();
			    }))
				place.offers.push_back({option.long_name(), hint_of(option)});
		place.offers.push_back({"--help", "Print help and exit"});
	}
	return all;
}

// Calls `use` with each option that takes a value, the special places first: "sysdump --output" is no format.
template <typename Use>
void each_value(Use use)
{
	for (const Command &command : all_commands()) {
		for (const Option &option : command.options)
			if (!option.is_positional() && !option.is_flag())
				for (const std::string &name : names_of(option))
					use(command.words + ' ' + name, option);
		if (takes_file(command))
			use(command.words + " -f", file_option);
	}
	for (const Option &option : global_options())
		if (!option.is_flag())
			for (const std::string &name : names_of(option))
				use("* " + name, option);
}

// $1: the program, as the line calls it.
constexpr const char *context_names = R"sh(_neuwerkctl_contexts() {
	"$1" context list -o jsonl 2>/dev/null | sed -n 's/.*"name":"\([^"]*\)".*/\1/p'
}

)sh";

// The part that bash and zsh share: `at` and `previous` are set; fills `offers` ("word:help" lines) and
// `files` and `contexts`.
std::string lookup_function()
{
	std::string at, values, offers;
	for (const auto &[words, place] : places()) {
		if (!words.empty())
			at += text(at.empty() ? "" : "|", shell_quoted(words));
		offers += text("\t", shell_quoted(words), ")\n\t\tfiles=", place.files ? 1 : 0,
			       " contexts=", place.contexts ? 1 : 0, "\n\t\toffers=(");
		for (const Offer &offer : place.offers)
			offers += text("\n\t\t\t", shell_quoted(text(offer.word, ':', offer.help)));
		offers += ") ;;\n";
	}
	std::set<std::string> seen;
	each_value([&](const std::string &where, const Option &option) {
		if (!seen.insert(where).second)
			return;
		const std::string pattern =
			where[0] == '*' ? "*" + shell_quoted(where.substr(1)) : shell_quoted(where);
		values += text(
			"\t", pattern, ")\n\t\tvalue=1 files=", option.completes == Completes::file ? 1 : 0,
			" contexts=", option.completes == Completes::context ? 1 : 0, "\n\t\toffers=(");
		for (const std::string &choice : option.choices)
			values += ' ' + shell_quoted(choice + ":");
		values += ") ;;\n";
	});
	return text("_neuwerkctl_is_place() {\n\tcase $1 in\n\t", at,
		    ") return 0 ;;\n\tesac\n\treturn 1\n}\n\n"
		    "_neuwerkctl_value() {\n\tvalue=0 files=0 contexts=0 offers=()\n\tcase \"$at $previous\" "
		    "in\n",
		    values,
		    "\tesac\n\t[ $value = 1 ]\n}\n\n"
		    "_neuwerkctl_offers() {\n\tfiles=0 contexts=0 offers=()\n\tcase $at in\n",
		    offers, "\tesac\n}\n\n", context_names);
}

// Walks the words before the cursor; `previous` is the last of them.
constexpr const char *walk = R"sh(	at='' previous=''
	local word next skip=0
	for word in "$@"; do
		[ "$word" != = ] || continue # bash cuts --ca=FILE into three
		next=${at:+$at }$word
		if [ $skip = 0 ] && _neuwerkctl_is_place "$next"; then at=$next; fi
		skip=0 previous=$word
		if _neuwerkctl_value; then skip=1; fi
	done
	_neuwerkctl_value || _neuwerkctl_offers
)sh";

constexpr const char *bash_function = R"sh(_neuwerkctl() {
	local at previous value files contexts offers offer
	local current=${COMP_WORDS[COMP_CWORD]} names
	if names=$(printf %s "${COMP_LINE:0:COMP_POINT}" |
		"${COMP_WORDS[0]}" completion bash --names --word-breaks "$COMP_WORDBREAKS" 2>/dev/null); then
		COMPREPLY=()
		[ -z "$names" ] || mapfile -t COMPREPLY <<<"$names"
		return 0
	fi
	[ "$current" != = ] || current=''
	_neuwerkctl_walk "${COMP_WORDS[@]:1:COMP_CWORD-1}"
	COMPREPLY=()
	for offer in "${offers[@]}"; do
		offer=${offer%%:*}
		[[ $offer != -* || $current == -* ]] || continue
		[[ $offer != "$current"* ]] || COMPREPLY+=("$offer")
	done
	if [ $contexts = 1 ]; then
		while IFS= read -r offer; do
			[[ $offer != "$current"* ]] || COMPREPLY+=("$offer")
		done < <(_neuwerkctl_contexts "${COMP_WORDS[0]}")
	fi
	if [ $files = 1 ]; then
		compopt -o filenames 2>/dev/null # quotes blanks, and goes on behind a directory
		while IFS= read -r offer; do
			COMPREPLY+=("$offer")
		done < <(compgen -f -- "$current")
	fi
}

)sh";

std::string bash_script()
{
	return text("# bash completion of neuwerkctl, made by `neuwerkctl completion bash`\n",
		    lookup_function(), bash_function, "_neuwerkctl_walk() {\n", walk,
		    "}\n\ncomplete -F _neuwerkctl neuwerkctl\n");
}

constexpr const char *zsh_function = R"sh(_neuwerkctl() {
	local at previous value files contexts found
	local -a offers names
	if found=$(print -rn -- "${(@)words[1,CURRENT]}" | "${words[1]}" completion zsh --names 2>/dev/null); then
		names=(${(f)found})
		compset -P 1 '--*='
		compadd -a names
		return
	fi
	_neuwerkctl_walk "${(@)words[2,CURRENT-1]}"
	(( ${#offers} )) && _describe -t words neuwerkctl offers
	if [ $contexts = 1 ]; then
		names=("${(@f)$(_neuwerkctl_contexts "${words[1]}")}")
		compadd -a names
	fi
	[ $files = 1 ] && _files
	return 0
}

compdef _neuwerkctl neuwerkctl
)sh";

std::string zsh_script()
{
	return text("#compdef neuwerkctl\n# zsh completion of neuwerkctl, made by `neuwerkctl completion "
		    "zsh`\n",
		    lookup_function(), "_neuwerkctl_walk() {\n", walk, "}\n\n", zsh_function);
}

std::string fish_line(const std::string &at, const Option &option)
{
	std::string line = "complete -c neuwerkctl";
	if (!at.empty())
		line += " -n " + shell_quoted(text("__neuwerkctl_at '", at, '\''));
	for (const std::string &name : names_of(option))
		line += name.starts_with("--") ? " -l " + name.substr(2) : " -s " + name.substr(1);
	if (!option.is_flag())
		line += option.completes == Completes::file ? " -r -F" : " -x";
	if (option.completes == Completes::context)
		line += " -a '(__neuwerkctl_contexts)'";
	if (is_from_appliance(option.completes))
		line += " -a '(__neuwerkctl_names)'";
	if (!option.choices.empty()) {
		std::string choices;
		for (const std::string &choice : option.choices)
			choices += (choices.empty() ? "" : " ") + choice;
		line += " -a " + shell_quoted(choices);
	}
	return line + " -d " + shell_quoted(hint_of(option)) + '\n';
}

constexpr const char *fish_walk = R"sh(# Is this the place at which the line stands?
function __neuwerkctl_at --argument-names wanted
	set -l at ''
	set -l skip 0
	set -l words (commandline -opc)
	set -e words[1]
	for word in $words
		set -l next (string trim "$at $word")
		if test $skip = 1
			set skip 0
		else if contains -- $next $__neuwerkctl_places
			set at $next
		else if contains -- $word $__neuwerkctl_valued
			set skip 1
		end
	end
	test "$at" = "$wanted"
end

function __neuwerkctl_contexts
	set -l program (commandline -opc)[1]
	$program context list -o jsonl 2>/dev/null | string replace -rf '.*"name":"([^"]*)".*' '$1'
end

function __neuwerkctl_names
	set -l program (commandline -opc)[1]
	command -q $program; or return
	printf %s (commandline -pc | string collect) | $program completion fish --names 2>/dev/null
end

complete -c neuwerkctl -f -a '(__neuwerkctl_names)'
)sh";

std::string fish_script()
{
	std::string known = "set -g __neuwerkctl_places", valued = "set -g __neuwerkctl_valued", lines;
	std::set<std::string> seen;
	each_value([&](const std::string &where, const Option &) {
		const std::string name = where.substr(where.rfind(' ') + 1);
		if (seen.insert(name).second)
			valued += ' ' + name;
	});
	for (const auto &[words, place] : places()) {
		if (!words.empty())
			known += ' ' + shell_quoted(words);
		const std::string start =
			"complete -c neuwerkctl -n " + shell_quoted(text("__neuwerkctl_at '", words, '\''));
		for (const Offer &offer : place.offers)
			if (offer.word[0] != '-')
				lines += text(start, " -a ", shell_quoted(offer.word), " -d ",
					      shell_quoted(offer.help), '\n');
		if (place.files)
			lines += start + " -F\n";
		if (place.contexts)
			lines += start + " -a '(__neuwerkctl_contexts)'\n";
	}
	for (const Command &command : all_commands()) {
		for (const Option &option : command.options)
			if (!option.is_positional())
				lines += fish_line(command.words, option);
		if (takes_file(command))
			lines += fish_line(command.words, file_option);
	}
	for (const Option &option : global_options())
		lines += fish_line("", option);
	return text("# fish completion of neuwerkctl, made by `neuwerkctl completion fish`\n", known, '\n',
		    valued, "\n\n", fish_walk, lines);
}

} // namespace

std::string completion_of(const std::string &shell)
{
	return shell == "bash" ? bash_script() : shell == "zsh" ? zsh_script() : fish_script();
}

std::vector<Handler> completion_handlers()
{
	const auto complete = [](Session &session) -> Result<> {
		if (session.words.has("--names"))
			return print_appliance_names(session);
		session.print(completion_of(session.words.get("SHELL")));
		return {};
	};
	return {{.words = "completion", .run = complete, .offline = true}};
}

} // namespace neuwerk::cli
