// Wraps CLI11, which only splits the command line. This file validates the values against the command table
// and writes every message. Messages that scripts rely on match the earlier Rust implementation.
#include "command_line.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/version/version.h"
#include "client/client.h"
#include "corrections.h"
#include "help.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <deque>

namespace neuwerk::cli {

namespace {

// Receives the values that CLI11 parses. A deque keeps their addresses stable.
struct Slot {
	const Option *option;
	CLI::Option *parsed;
	std::vector<std::string> values;
};

const std::string file_argument = "FILE";
// Users of kubectl write `apply -f FILE`.
const Option file_option{.name = "-f,--file,--filename", .value = "FILE", .help = ""};

struct Tree {
	CLI::App root{"", "neuwerkctl"};
	std::map<std::string, CLI::App *> apps; // by their words; "" is the root
	std::map<std::string, std::deque<Slot>> slots;
};

void add_option(Tree &tree, const std::string &words, const Option &option)
{
	CLI::App &app = *tree.apps.at(words);
	Slot &slot = tree.slots[words].emplace_back(Slot{&option, nullptr, {}});
	if (option.is_flag()) {
		slot.parsed = app.add_flag(option.name);
		return;
	}
	slot.parsed = app.add_option(option.name, slot.values)
			      ->expected(1)
			      ->multi_option_policy(option.repeated ? CLI::MultiOptionPolicy::TakeAll
								    : CLI::MultiOptionPolicy::TakeLast)
			      ->allow_extra_args(option.is_positional() && option.repeated);
}

CLI::App &app_of(Tree &tree, const std::string &words)
{
	if (const auto found = tree.apps.find(words); found != tree.apps.end())
		return *found->second;
	const auto blank = words.rfind(' ');
	CLI::App &parent = app_of(tree, blank == std::string::npos ? "" : words.substr(0, blank));
	CLI::App *app = parent.add_subcommand(words.substr(blank + 1))->fallthrough();
	app->require_subcommand(0, 1);
	tree.apps[words] = app;
	return *app;
}

// Adding every command would take longer than most requests do.
void build(Tree &tree, const std::vector<std::string> &line)
{
	tree.apps[""] = &tree.root;
	tree.root.allow_extras()->require_subcommand(0, 1);
	tree.root.set_version_flag("--version", std::string("neuwerkctl ") + build_version);
	for (const Option &option : global_options())
		add_option(tree, "", option);
	for (const Command &command : all_commands()) {
		const std::string_view words = command.words;
		if (std::ranges::count(line, words.substr(0, words.find(' '))) == 0)
			continue;
		app_of(tree, command.words);
		for (const Option &option : command.options)
			add_option(tree, command.words, option);
		if (std::ranges::any_of(command.options,
					[](const Option &option) { return option.name == file_argument; }))
			add_option(tree, command.words, file_option);
	}
}

// The deepest words that were recognised: "auth key" of `auth key bogus`.
std::string reached(const Tree &tree)
{
	std::string words;
	for (const auto &[each, app] : tree.apps)
		if (app->parsed() && each.size() > words.size())
			words = each;
	return words;
}

// Uses the messages of the earlier Rust implementation: "unknown auth key action: x", "missing cluster
// action".
std::string fault_of_noun(const std::string &words, const std::string &extra)
{
	const std::string first = words.substr(0, words.find(' '));
	if (extra.starts_with('-'))
		return words.empty() ? text("unknown flag: ", extra)
				     : text("unknown ", first, " flag: ", extra);
	if (extra.empty())
		return words.empty() ? "missing command" : text("missing ", first, " action");
	if (words.empty())
		return text("unknown command: ", extra);
	return text("unknown ", words, !words.contains(' ') ? " command: " : " action: ", extra);
}

// Choices are case-insensitive.
void settle_case(const Option &option, std::vector<std::string> &values)
{
	for (std::string &value : values)
		for (const std::string &choice : option.choices)
			if (lower(value) == lower(choice))
				value = choice;
}

std::string fault_of_option(const Option &option, const std::vector<std::string> &values)
{
	std::string name = option.long_name();
	if (option.is_positional())
		name = lower(name);
	if (option.required && values.empty())
		return option.missing.empty() ? text("missing ", name) : option.missing;
	for (const std::string &value : values) {
		if (option.max != 0)
			if (const auto number = parse_number(value, option.max);
			    !number || *number < option.min)
				return text(name, ": '", value, "' is not a number from ", option.min, " to ",
					    option.max);
		if (!option.choices.empty() &&
		    std::ranges::find(option.choices, value) == option.choices.end()) {
			std::string list;
			for (const std::string &choice : option.choices)
				list += (list.empty() ? "" : ", ") + choice;
			const std::string near = nearest(value, option.choices);
			return text(name, ": '", value, "' is not one of ", list,
				    near.empty() ? "" : text("; did you mean ", near, '?'));
		}
	}
	return {};
}

// `-f FILE` is an alias of the argument FILE.
std::string settle_file(std::deque<Slot> &slots)
{
	Slot *argument = nullptr;
	for (Slot &slot : slots)
		if (slot.option->name == file_argument)
			argument = &slot;
	for (Slot &slot : slots) {
		if (slot.option != &file_option || slot.values.empty())
			continue;
		if (!argument->values.empty())
			return text("-f ", slot.values[0], " and ", argument->values[0],
				    ": specify only one file");
		argument->values.swap(slot.values);
	}
	return {};
}

// Fills `words`, or returns the usage error.
std::string read_values(Tree &tree, const std::string &command, Words &words)
{
	if (std::string fault = settle_file(tree.slots[command]); !fault.empty())
		return fault;
	for (const std::string &place : {command, std::string()})
		for (Slot &slot : tree.slots[place]) {
			if (slot.option->is_flag() && slot.parsed->count() > 0)
				slot.values.emplace_back("yes");
			settle_case(*slot.option, slot.values);
			if (std::string fault = fault_of_option(*slot.option, slot.values); !fault.empty())
				return fault;
			const std::string &key = slot.option->key;
			for (const std::string &value : slot.values)
				words.add(key.empty() ? slot.option->long_name() : key, value);
		}
	return {};
}

Parsed wrong(const std::string &what, const std::string &words)
{
	return {.usage_error = text(what, "\n\nusage: ", usage_of(words))};
}

Parsed wrong_option(const std::string &option, const std::string &words)
{
	const std::string meant = meant_option(option, words);
	return wrong(fault_of_noun(words, option) +
			     (meant.empty() ? "" : text(": did you mean `", meant, "`?")),
		     words);
}

// `words` were recognised, `extra` was not.
Parsed wrong_word(const std::vector<std::string> &arguments, const std::string &words,
		  const std::string &extra)
{
	const std::string first = words.substr(0, words.find(' '));
	const bool is_before = std::ranges::find(arguments, extra) < std::ranges::find(arguments, first);
	std::string what = fault_of_noun(words, extra);
	if (is_before && !words.empty())
		what = text("unknown command: ", extra, ' ', words); // `get policy`
	else if (command_of(words))
		what = text(words, ": '", extra, "' was not expected");
	const std::string near = nearest(extra, words_after(words));
	const std::string noun = words.empty() ? near : text(words, ' ', near);
	const bool is_noun = !near.empty() && !command_of(noun);
	const auto behind = std::ranges::find(arguments, extra) + 1;
	const bool is_last = std::all_of(behind, arguments.end(),
					 [](const std::string &each) { return each.starts_with('-'); });
	if (const auto meant = is_noun && is_last ? std::nullopt : meant_line(arguments))
		return wrong(text(what, ": did you mean `", meant->line, "`?"), meant->command->words);
	if (is_noun)
		return wrong(text(what, ": did you mean `neuwerkctl ", noun, "`?"), noun);
	return wrong(what, words);
}

// Rewrites `help policy apply` and `policy help` to --help, and `version` to --version.
std::vector<std::string> rewritten(std::vector<std::string> arguments)
{
	if (arguments.empty())
		return arguments;
	std::string before;
	for (std::size_t i = 0; i + 1 < arguments.size(); i++)
		before += (i == 0 ? "" : " ") + arguments[i];
	const bool is_of_noun =
		std::ranges::any_of(all_nouns(), [&](const Noun &noun) { return noun.words == before; });
	if (arguments[0] == "help")
		std::ranges::rotate(arguments, arguments.begin() + 1);
	else if (arguments[0] != "version" && !(arguments.back() == "help" && is_of_noun))
		return arguments;
	std::string &question = arguments[0] == "version" ? arguments[0] : arguments.back();
	question = "--" + question;
	return arguments;
}

bool takes_rest(const Command *command)
{
	return command && !command->options.empty() && command->options.back().is_rest;
}

// CLI11 would interpret some of these words, such as [a,b].
std::vector<std::string> take_rest(std::vector<std::string> &line)
{
	const auto dashes = std::ranges::find(line, "--");
	if (dashes == line.end() || !takes_rest(command_of(line.front())))
		return {};
	std::vector<std::string> rest(dashes + 1, line.end());
	line.erase(dashes, line.end());
	return rest;
}

} // namespace

Parsed parse_command_line(const std::vector<std::string> &arguments)
{
	Tree tree;
	std::vector<std::string> line = rewritten(arguments);
	std::vector<std::string> rest = take_rest(line);
	build(tree, line);
	std::vector<std::string> reversed(line.rbegin(), line.rend());
	std::string answer;
	try {
		tree.root.parse(reversed);
	} catch (const CLI::CallForVersion &version) {
		answer = text(version.what(), '\n');
	} catch (const CLI::CallForHelp &) {
		answer = help_of(reached(tree));
	} catch (const CLI::ParseError &error) {
		return wrong(error.what(), reached(tree));
	}
	const std::string words = reached(tree);
	const Command *command = command_of(words);
	const std::vector<std::string> extras = tree.root.remaining(true);
	const auto option =
		std::ranges::find_if(extras, [](const std::string &each) { return each.starts_with('-'); });
	const auto word =
		std::ranges::find_if(extras, [](const std::string &each) { return !each.starts_with('-'); });
	if (command && answer.empty() && option != extras.end() && option == extras.begin())
		return wrong_option(*option, words); // The next word may be its value.
	if (word != extras.end() && (!command || answer.empty()))
		return wrong_word(line, words, *word);
	if (!answer.empty())
		return {.answer = std::move(answer)};
	if (option != extras.end())
		return wrong_option(*option, words);
	if (!command)
		return wrong(fault_of_noun(words, ""), words);
	if (takes_rest(command) && !std::exchange(tree.slots[words].back().values, std::move(rest)).empty())
		return wrong("put -- before the command", words);
	Order order{command, {}};
	if (const std::string fault = read_values(tree, words, order.words); !fault.empty())
		return wrong(fault, words);
	if (command->handler.check)
		if (const auto checked = command->handler.check(order.words); !checked)
			return wrong(checked.error().what, words);
	return {.order = std::move(order)};
}

} // namespace neuwerk::cli
