// Declares the table of commands and options, and the values that a command line gives them.
//
// The build generates the table from cli/declarations. The parser, the help and the completions read it.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

class Session;

// What the shells offer for a value, besides its choices. The last four are names from the appliance.
enum class Completes { nothing, file, context, group, rule, group_and_rule, feed };

// An option "--limit" or "-n,--limit", or a positional argument, which is spelled in capitals: "FILE".
struct Option {
	std::string name;
	std::string value = {}; // placeholder in the help; empty: a flag
	std::string help;
	bool required = false;
	std::vector<std::string> choices = {};
	std::uint64_t max = 0; // not 0: a number from `min` up to this
	std::uint64_t min = 0;
	bool repeated = false;
	Completes completes = Completes::nothing;
	std::string missing = {}; // error if absent; by default "missing <name>"
	std::string key = {};     // its key in Words; by default the long name
	bool is_rest = false;     // It is the last option, and takes all words after `--`.

	[[nodiscard]] bool is_positional() const
	{
		return name[0] != '-';
	}
	[[nodiscard]] bool is_flag() const
	{
		return !is_positional() && value.empty();
	}
	// "--limit" of "-n,--limit"
	[[nodiscard]] std::string long_name() const
	{
		return name.substr(name.find(',') + 1);
	}
};

// Holds the values of a command line, by the key of their option.
class Words {
public:
	void add(const std::string &name, std::string value)
	{
		values_[name].push_back(std::move(value));
	}
	[[nodiscard]] bool has(const std::string &name) const
	{
		return values_.contains(name);
	}
	// The last one; empty when there is none.
	[[nodiscard]] std::string get(const std::string &name) const
	{
		const auto found = values_.find(name);
		return found == values_.end() ? "" : found->second.back();
	}
	[[nodiscard]] std::vector<std::string> all(const std::string &name) const
	{
		const auto found = values_.find(name);
		return found == values_.end() ? std::vector<std::string>{} : found->second;
	}

private:
	std::map<std::string, std::vector<std::string>> values_;
};

// The code of the declared command with the same words.
struct Handler {
	std::string words;
	std::function<Result<>(Session &)> run;
	// Validates combinations of options. A failure is a usage error.
	std::function<Result<>(const Words &)> check = {};
	bool offline = false; // contacts no appliance
	bool local = false;   // contacts the local host and ignores the context
};

struct Command {
	std::string words; // "policy apply"
	std::string help;  // one line
	std::string usage; // "neuwerkctl policy apply [--wait] FILE"
	std::string page;  // "policy" for neuwerkctl-policy(1)
	std::vector<Option> options;
	std::vector<std::string> examples; // lines for a shell
	Handler handler = {};
};

// Words that need a verb.
struct Noun {
	std::string words; // "policy", "auth key"
	std::string help;
};

// A section of `neuwerkctl --help`.
struct Group {
	std::string title;
	std::string guide; // how to choose between its commands; may be empty
	std::vector<std::string> examples;
	std::vector<std::string> words; // the first words of its commands
};

struct Declarations {
	std::vector<Command> commands;
	std::vector<Noun> nouns;
	std::vector<Option> global_options; // anywhere on the line
	std::vector<Group> groups;
};

[[nodiscard]] Declarations read_declarations(); // generated; the commands have no handlers yet
[[nodiscard]] std::vector<Handler> all_handlers();

[[nodiscard]] const std::vector<Command> &all_commands();
[[nodiscard]] const std::vector<Noun> &all_nouns();
[[nodiscard]] const std::vector<Option> &global_options();
[[nodiscard]] const std::vector<Group> &all_groups();
[[nodiscard]] const Command *command_of(std::string_view words); // null if there is none
// The words that may follow: "list", "rotate" and "retire" after "auth key", and the first words after "".
[[nodiscard]] std::vector<std::string> words_after(const std::string &words);
[[nodiscard]] std::string summary_of(std::string_view words); // of a command or a noun; else empty

} // namespace neuwerk::cli
