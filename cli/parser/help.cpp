// Lays out the help for a terminal of 80 columns. Examples are not wrapped, so that they can be copied.
#include "help.h"

#include "base/text.h"
#include "command.h"

#include <algorithm>
#include <set>
#include <sstream>

namespace neuwerk::cli {

namespace {

constexpr std::size_t line_columns = 80, summary_column = 19, option_help_column = 26;

// Prints `label`, and `prose` wrapped from `column` on. A label that reaches the column gets its own line.
std::string row(const std::string &label, const std::string &prose, std::size_t column)
{
	const bool is_long = !label.empty() && label.size() + 2 > column;
	std::string out = is_long ? label + '\n' : "";
	std::string line = is_long ? "" : label;
	line.resize(column, ' ');
	std::istringstream words(prose);
	for (std::string word; words >> word;) {
		if (line.size() > column && line.size() + 1 + word.size() > line_columns) {
			out += line + '\n';
			line.assign(column, ' ');
		}
		line += line.size() > column ? ' ' + word : word;
	}
	return out + line + '\n';
}

std::string option_rows(const std::vector<Option> &options)
{
	std::string out;
	for (const Option &option : options) {
		std::string label = "  " + option.name;
		if (const auto comma = label.find(','); comma != std::string::npos)
			label.insert(comma + 1, " ");
		out += row(option.value.empty() ? label : text(label, ' ', option.value),
			   option.required ? option.help + " Required." : option.help, option_help_column);
	}
	return out;
}

std::string example_rows(const std::vector<std::string> &examples, std::string_view indent = "  ")
{
	std::string out;
	for (const std::string &example : examples)
		out += text(indent, example, '\n');
	return out;
}

std::string summary_rows(const std::string &noun, const std::vector<std::string> &words)
{
	std::string out;
	for (const std::string &word : words)
		out += row("  " + word, summary_of(noun.empty() ? word : text(noun, ' ', word)),
			   summary_column);
	return out;
}

std::string footer(const std::set<std::string> &pages)
{
	std::string out = "\nFor global options, run: neuwerkctl --help\n";
	for (const std::string &page : pages)
		out += text("Manual page: man neuwerkctl-", page, '\n');
	return out;
}

std::string program_help()
{
	std::string out = "Manage and inspect a Neuwerk egress firewall.\n\n"
			  "Usage: neuwerkctl COMMAND [OPTIONS]\n\n"
			  "On the appliance, run neuwerkctl as root. Elsewhere, use --server or a context.\n";
	for (const Group &group : all_groups())
		out += text('\n', group.title, ":\n", summary_rows("", group.words),
			    group.guide.empty() ? "" : '\n' + row("", group.guide, 2), '\n',
			    example_rows(group.examples, "  $ "));
	return text(out, "\nGlobal options:\n", option_rows(global_options()),
		    row("  -h, --help", "Print the help of a command.", option_help_column),
		    row("  --version", "Print the version of neuwerkctl.", option_help_column),
		    "\nFor details, run: neuwerkctl help COMMAND\nManual page: man neuwerkctl\n");
}

std::string noun_help(const std::string &noun)
{
	constexpr std::size_t example_limit_count = 3;
	std::vector<std::string> examples;
	std::set<std::string> pages;
	for (const Command &command : all_commands()) {
		if (!command.words.starts_with(noun + ' '))
			continue;
		pages.insert(command.page);
		if (examples.size() < example_limit_count)
			examples.push_back(command.examples.front());
	}
	return text(summary_of(noun), "\n\nUsage: neuwerkctl ", noun, " COMMAND [OPTIONS]\n\nCommands:\n",
		    summary_rows(noun, words_after(noun)), "\nExamples:\n", example_rows(examples),
		    footer(pages));
}

} // namespace

std::string help_of(const std::string &words)
{
	const Command *command = command_of(words);
	if (!command)
		return words.empty() ? program_help() : noun_help(words);
	return text(command->help, "\n\nUsage: ", command->usage, '\n',
		    command->options.empty() ? "" : "\nOptions:\n" + option_rows(command->options),
		    "\nExamples:\n", example_rows(command->examples), footer({command->page}));
}

std::string usage_of(const std::string &words)
{
	if (const Command *command = command_of(words))
		return command->usage;
	std::string out;
	if (words.empty()) {
		for (const Group &group : all_groups())
			out += text('\n', group.title, ":\n", summary_rows("", group.words));
		return text("neuwerkctl COMMAND [OPTIONS]\n", out,
			    "\nFor details, run: neuwerkctl help COMMAND");
	}
	for (const std::string &verb : words_after(words))
		out += (out.empty() ? "" : "|") + verb;
	return text("neuwerkctl ", words, ' ', out);
}

} // namespace neuwerk::cli
