// Joins the declared commands with their handlers, and looks commands up by their words.
#include "command.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

const Declarations &declarations()
{
	static const Declarations joined = [] {
		Declarations all = read_declarations();
		for (Handler &handler : all_handlers()) {
			const auto command = std::ranges::find(all.commands, handler.words, &Command::words);
			if (command != all.commands.end())
				command->handler = std::move(handler);
		}
		return all;
	}();
	return joined;
}

} // namespace

const std::vector<Command> &all_commands()
{
	return declarations().commands;
}

const std::vector<Noun> &all_nouns()
{
	return declarations().nouns;
}

const std::vector<Option> &global_options()
{
	return declarations().global_options;
}

const std::vector<Group> &all_groups()
{
	return declarations().groups;
}

const Command *command_of(std::string_view words)
{
	const auto found = std::ranges::find(all_commands(), words, &Command::words);
	return found == all_commands().end() ? nullptr : &*found;
}

std::vector<std::string> words_after(const std::string &words)
{
	const std::string start = words.empty() ? "" : words + ' ';
	std::vector<std::string> next;
	for (const Command &command : all_commands()) {
		if (!command.words.starts_with(start))
			continue;
		const std::string rest = command.words.substr(start.size());
		std::string word = rest.substr(0, rest.find(' '));
		if (std::ranges::find(next, word) == next.end())
			next.push_back(std::move(word));
	}
	return next;
}

std::string summary_of(std::string_view words)
{
	if (const Command *command = command_of(words))
		return command->help;
	const auto noun = std::ranges::find(all_nouns(), words, &Noun::words);
	return noun == all_nouns().end() ? "" : noun->help;
}

} // namespace neuwerk::cli
