// Declares the table of commands and options, and the values that a command line gives them.
//
// The parser, the help, the completions and the test that compares the manual with the program all read the
// same table.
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
	bool is_file = false;     // for completion
	bool is_context = false;  // its value is the name of a context; for completion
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

struct Command {
	std::string words; // "policy apply"
	std::string help;  // one line
	std::vector<Option> options = {};
	std::function<Result<>(Session &)> run;
	// Validates combinations of options. A failure is a usage error.
	std::function<Result<>(const Words &)> check = {};
	bool offline = false; // contacts no appliance
	bool local = false;   // contacts the local host and ignores the context
};

struct Noun {
	std::string words; // "policy", "auth key"
	std::string help;
};

[[nodiscard]] const std::vector<Command> &all_commands();
[[nodiscard]] const std::vector<Noun> &all_nouns();        // words that need a verb
[[nodiscard]] const std::vector<Option> &global_options(); // anywhere on the line

} // namespace neuwerk::cli
