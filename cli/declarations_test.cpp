// Checks the declarations of the commands against their handlers, the parser and the help.
#include "base/text.h"
#include "parser/shell_line.h"
#include "policy/sets/formats/feed_formats.h"
#include "store/records/node_settings.h"
#include "test_world.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <sstream>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

// Parses each neuwerkctl of a pipeline, and returns the commands that the line runs.
std::set<std::string> commands_in_example(const std::string &example)
{
	CAPTURE(example);
	const ShellLine line = split_shell_line(example, {});
	CHECK(line.open_quote == 0);
	const auto is_operator = [](const std::string &word) {
		return word == "|" || word == "<" || word == ">";
	};
	std::set<std::string> commands;
	for (auto word = line.words.begin(); word != line.words.end(); word++) {
		if (*word != "neuwerkctl")
			continue;
		const Parsed parsed =
			parse_command_line({word + 1, std::find_if(word, line.words.end(), is_operator)});
		CHECK(parsed.usage_error == "");
		if (parsed.order)
			commands.insert(parsed.order->command->words);
	}
	return commands;
}

std::string printed_help(const std::string &words)
{
	TestWorld ctl;
	CHECK(ctl(split_shell_line(words + " --help", {}).words) == 0);
	return ctl.out;
}

const Option &declared_option(const std::string &words, const std::string &name)
{
	const Command *command = command_of(words);
	REQUIRE_MESSAGE(command, words);
	const auto option = std::ranges::find(command->options, name, &Option::name);
	REQUIRE(option != command->options.end());
	return *option;
}

} // namespace

TEST_CASE("every declared command has one handler, and every handler is declared")
{
	std::vector<std::string> handled;
	for (const Handler &handler : all_handlers()) {
		CHECK_MESSAGE(command_of(handler.words), handler.words);
		handled.push_back(handler.words);
	}
	for (const Command &command : all_commands())
		CHECK_MESSAGE(std::ranges::count(handled, command.words) == 1, command.words);
}

TEST_CASE("every command is in one group and has an example, and every example parses")
{
	for (const Command &command : all_commands()) {
		CAPTURE(command.words);
		const std::string first = command.words.substr(0, command.words.find(' '));
		CHECK(std::ranges::count_if(all_groups(), [&](const Group &group) {
			      return std::ranges::count(group.words, first) > 0;
		      }) == 1);
		CHECK_FALSE(command.examples.empty());
		for (const std::string &example : command.examples)
			CHECK(commands_in_example(example).contains(command.words));
	}
	for (const Group &group : all_groups()) {
		CHECK_FALSE(group.examples.empty());
		for (const std::string &example : group.examples)
			CHECK_FALSE(commands_in_example(example).empty());
	}
}

TEST_CASE("the help shows the groups with their commands and examples, and says how to choose a view of "
	  "traffic")
{
	const std::string help = printed_help("");
	std::size_t at = 0;
	for (const Group &group : all_groups()) {
		at = help.find(text('\n', group.title, ":\n"), at);
		for (const std::string &word : group.words)
			at = help.find(text("\n  ", word, ' '), at);
		at = help.find(text("$ ", group.examples.front(), '\n'), at);
		CHECK_MESSAGE(at != std::string::npos, group.title);
	}
	for (const char *command : {"`history`", "`audit`", "`events`", "`flow`", "`wiretap`"})
		CHECK(help.contains(command));
	std::istringstream lines(help);
	for (std::string line; std::getline(lines, line);)
		CHECK_MESSAGE(line.size() <= 80, line);
}

TEST_CASE("the help of a command shows its options, its examples and its manual page, without Markdown links")
{
	for (const Command &command : all_commands()) {
		const std::string help = printed_help(command.words);
		CAPTURE(help);
		for (const Option &option : command.options)
			CHECK(help.find(option.long_name(), help.find("\nOptions:\n")) != std::string::npos);
		CHECK(help.contains(text("\n  ", command.examples.back(), '\n')));
		CHECK(help.ends_with(text("man neuwerkctl-", command.page, '\n')));
		CHECK(!help.contains("]("));
	}
	const std::string noun = printed_help("config");
	CHECK(noun.contains("\n  push "));
	CHECK(noun.ends_with("man neuwerkctl-config\nManual page: man neuwerkctl-distribution\n"));
}

TEST_CASE("the options accept the list formats and the node settings of the appliance")
{
	CHECK(std::ranges::equal(declared_option("feed preview", "--list-format").choices,
				 feeds::format_names));
	CHECK(declared_option("feed preview", "--limit").max == feeds::entry_limit_count);
	for (const records::NodeSetting &setting : records::node_settings()) {
		CHECK(std::ranges::count(declared_option("settings get", "SETTING").choices, setting.name) ==
		      1);
		for (const std::string_view choice : setting.choices) {
			TestWorld ctl;
			CHECK(ctl.answer(200, "{}")(
				      {"settings", std::string(setting.name), std::string(choice)}) == 0);
			CHECK(ctl.requests.at(0).body == text("{\"", setting.field, "\":\"", choice, "\"}"));
		}
	}
}
