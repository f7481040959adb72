// Finds the option that the cursor is in, and asks the appliance that the command line selects for its names.
#include "name_completion.h"

#include "base/text.h"
#include "parser/shell_line.h"

#include <algorithm>
#include <set>

namespace neuwerk::cli {

namespace {

// The prompt is frozen for this long at most, whatever blocks: a DNS lookup, a connection or a token file.
constexpr std::chrono::milliseconds completion_timeout{1500};

// What the words of an unfinished command line mean.
struct Cursor {
	std::string command; // "policy rule get"
	std::vector<std::string>
		connection;             // the global options that select the appliance, with their values
	std::string group;              // the group that the line names, if any
	const Option *option = nullptr; // the option or argument that the last word belongs to
	std::size_t name_start = 0;     // in the last word: 8 in "--group=clients"
};

const Option *option_named(const std::vector<Option> &options, const std::string &name)
{
	const auto found = std::ranges::find_if(options, [&](const Option &option) {
		return option.long_name() == name || option.name.starts_with(name + ',');
	});
	return found == options.end() ? nullptr : &*found;
}

const Option *argument_at(const Command *command, std::size_t position)
{
	if (command)
		for (const Option &option : command->options)
			if (option.is_positional() && position-- == 0)
				return &option;
	return nullptr;
}

// Unlike the parser, it accepts a line with missing or wrong values.
Cursor cursor_of(const std::vector<std::string> &words)
{
	Cursor cursor;
	std::size_t argument_count = 0;
	bool has_options_ended = false;
	for (std::size_t at = 1; at < words.size(); at++) {
		const std::string &word = words[at];
		const Command *command = command_of(cursor.command);
		const Option *option = nullptr;
		std::size_t value_start = 0;
		if (word.starts_with('-') && word != "-" && !has_options_ended) {
			has_options_ended = word == "--";
			const std::string name = word.substr(0, word.find('='));
			option = command ? option_named(command->options, name) : nullptr;
			option = option ? option : option_named(global_options(), name);
			if (!option || option->is_flag())
				continue;
			if (name != word)
				value_start = name.size() + 1;
			else if (++at == words.size())
				break;
		} else if (command) {
			option = argument_at(command, argument_count++);
		} else {
			cursor.command += cursor.command.empty() ? word : ' ' + word;
		}
		if (!option)
			continue;
		const std::string value = words[at].substr(value_start);
		if (at + 1 == words.size()) {
			cursor.option = option;
			cursor.name_start = value_start;
		} else if (option->completes == Completes::group) {
			cursor.group = value;
		} else if (option == option_named(global_options(), option->long_name()) &&
			   option->key != "format") {
			cursor.connection.insert(cursor.connection.end(), {option->long_name(), value});
		}
	}
	return cursor;
}

// Runs a command of neuwerkctl without retries and messages. Returns its JSON output, or null if it fails.
Json ask_quietly(World world, std::vector<std::string> arguments, const char *noun, const char *verb)
{
	std::string output;
	world.out = [&output](std::string_view part) { output += part; };
	world.error = [](std::string_view) {};
	world.pause = [](std::chrono::seconds) { return false; };
	world.standard_input = [] { return std::string(); };
	world.is_out_terminal = false;
	arguments.insert(arguments.end(), {"-o", "json", noun, verb});
	return run(arguments, world) == 0 ? Json::parse(output).value_or(Json()) : Json();
}

// Returns "" for a name with control characters, which must not reach a terminal.
std::string typable(const Json &name)
{
	return Json(name.text()).compact() == name.compact() ? name.text() : "";
}

std::set<std::string> names_in_policy(const Json &policy, const Cursor &cursor)
{
	const Completes wanted = cursor.option->completes;
	std::set<std::string> names;
	for (const Json &group : policy["source_groups"].items()) {
		const std::string group_name = typable(group["id"]);
		if (wanted != Completes::rule)
			names.insert(group_name);
		if (wanted == Completes::group || group_name.empty() ||
		    (!cursor.group.empty() && cursor.group != group_name))
			continue;
		for (const Json &rule : group["rules"].items())
			if (const std::string name = typable(rule["id"]); !name.empty())
				names.insert(wanted == Completes::rule ? name : text(group_name, '/', name));
	}
	return names;
}

std::set<std::string> appliance_names(const World &world, const Cursor &cursor)
{
	if (cursor.option->completes != Completes::feed)
		return names_in_policy(ask_quietly(world, cursor.connection, "policy", "get"), cursor);
	const Json feeds = ask_quietly(world, cursor.connection, "feed", "list");
	std::set<std::string> names;
	for (const Json &feed : feeds.items())
		names.insert(typable(feed["name"]));
	return names;
}

} // namespace

bool is_from_appliance(Completes completes)
{
	return completes != Completes::nothing && completes != Completes::file &&
	       completes != Completes::context;
}

Result<> print_appliance_names(const Session &session)
{
	const auto typed = NW_TRY(read_file(session.world, "-"));
	const std::string shell = session.words.get("SHELL");
	const ShellLine line = split_shell_line(typed, {.is_fish = shell == "fish",
							.word_breaks = session.words.get("--word-breaks"),
							.variable = session.world.variable});
	const Cursor cursor = cursor_of(line.words);
	if (!cursor.option || !is_from_appliance(cursor.option->completes))
		return fail(ErrorKind::not_found,
			    "the line does not end in the name of a group, a rule or a feed");
	if (session.world.exit_after)
		session.world.exit_after(completion_timeout);
	const std::string &word = line.words.back();
	std::string out;
	for (const std::string &name : appliance_names(session.world, cursor)) {
		const std::string completed = word.substr(0, cursor.name_start) + name;
		// zsh and fish match and quote the names themselves.
		if (!name.empty() && shell != "bash")
			out += name + '\n';
		else if (!name.empty() && completed.starts_with(word))
			out += quote_for_bash(completed.substr(line.kept_bytes), line.open_quote) + '\n';
	}
	session.print(out);
	return {};
}

} // namespace neuwerk::cli
