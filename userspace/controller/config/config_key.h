// Declares a key of config.yaml. One declaration drives reading, `config explain`, docs/reference/config.md
// and the JSON Schema.
//
// A table is a function that binds its keys to the members of a Config. It is called before the file is read,
// after it for `config explain`, and with the defaults for the manual. Write one key on each line.
#pragma once

#include "base/address.h"
#include "base/clock.h"
#include "controller/config/config_reader.h"

#include <optional>

namespace neuwerk::daemon {

// The type of a key, and where its value is stored. The functions of `setting` create it.
struct KeyValue {
	using Step = std::function<void(ConfigReader &)>;

	std::string words;     // for the manual, in Markdown
	std::string schema;    // JSON Schema of one value
	std::size_t limit = 0; // of a list; 0: a single value
	std::optional<std::string> shown =
		{}; // the current value as YAML; nullopt: `config explain` omits it
	// Without `read` and `check`, the code of another key reads this one.
	std::function<void(ConfigReader &, std::string_view name)> read = {};
	Step check = {};               // gets a mapping after its keys were read
	Step next = {};                // gets the enclosing mapping after this key, even if the key is absent
	ConfigReader::Read parse = {}; // of parsed_by(), for a value from outside the file

	// These set the members above.
	KeyValue &list(std::size_t most);
	KeyValue &shows(std::string yaml);
	KeyValue &read_by(decltype(read) reader);
	KeyValue &parsed_by(ConfigReader::Read parser); // It gets each item of a list.
	KeyValue &checked_by(Step step);
	KeyValue &then(Step step);
};

// What applies a changed value. `uninstall`: the pinned maps must be removed first.
enum class AppliedBy { restart, reload, uninstall };
// `earlier` and `ignored` keys belong to other products. The meaning of an ignored key is the reason.
enum class KeyStatus { current, earlier, ignored };

struct KeyOptions {
	std::string fallback = {};  // the default in the manual, if `otherwise` and the value do not state it
	std::string otherwise = {}; // the default in `config explain`, if the value does not state it
	std::vector<std::string> aliases = {}; // other keys and flags that set it, by precedence
	std::string overrides = {};            // an older key that sets it while it is absent
	std::string after = {}; // `config explain` prints it after that key, and not in the order of reading
	std::string shown_as = {};       // its path in `config explain`, if that differs
	std::function<bool()> when = {}; // false: the key is unknown
	AppliedBy applied_by = AppliedBy::restart;
	KeyStatus status = KeyStatus::current;
	bool is_hidden = false; // from `config explain`
};

struct ConfigKey {
	std::string path; // "dns.close.ech", or "dataplane.ports[].side" in an entry of a list
	KeyValue value;
	std::string meaning; // in Markdown; empty for a mapping that only groups keys
	KeyOptions options = {};
};
using ConfigKeys = std::vector<ConfigKey>; // in the order of reading; a mapping precedes its keys

[[nodiscard]] ConfigKeys join_keys(std::initializer_list<ConfigKeys> tables);
[[nodiscard]] ConfigKeys hidden_if(bool is_hidden, ConfigKeys keys);
[[nodiscard]] ConfigKeys read_elsewhere(ConfigKeys keys); // They are only explained and documented.

// Reads the keys whose paths start with `prefix`, which is empty or ends with a dot.
void read_keys(ConfigReader &mapping, const ConfigKeys &keys, const std::string &prefix = {});
// Without `written`, no line has a comment with its origin.
[[nodiscard]] std::string explain_keys(const ConfigKeys &keys,
				       const std::optional<ConfigReader::Written> &written);
// Returns the values of one entry of a list: "{name: a, tls: {port: 1}}". A new line starts at each key in
// `breaks`.
[[nodiscard]] std::string yaml_entry(const ConfigKeys &keys, const std::vector<std::string> &breaks = {});

// Returns a scalar that the parser reads back as `value`, also inside a list.
[[nodiscard]] std::string yaml_scalar(const std::string &value);
[[nodiscard]] std::string yaml_or_null(const std::string &value);
[[nodiscard]] std::string yaml_or_null(const std::optional<Endpoint> &endpoint);
[[nodiscard]] std::string yaml_boolean(bool value);
[[nodiscard]] std::string yaml_list(const std::vector<std::string> &items); // The items are YAML.

template <typename Item, typename Format = std::identity>
[[nodiscard]] std::string yaml_scalars(const std::vector<Item> &items, const Format &format = {})
{
	std::vector<std::string> words;
	for (const Item &item : items)
		words.push_back(yaml_scalar(format(item)));
	return yaml_list(words);
}

[[nodiscard]] std::string format_interval(Duration interval);
[[nodiscard]] Result<std::string> parse_path(const std::string &written); // absolute, no trailing slash

// A function with `out` reads into it, and shows it. The others only describe a type.
namespace setting {

[[nodiscard]] KeyValue string(std::string words);
[[nodiscard]] KeyValue mapping(std::string words = {});
[[nodiscard]] KeyValue entries(std::size_t limit);
[[nodiscard]] KeyValue entries(std::size_t limit, const ConfigReader::ReadSection &read);
[[nodiscard]] KeyValue anything(); // It is accepted, but no error suggests it.
[[nodiscard]] KeyValue flag();
[[nodiscard]] KeyValue flag(bool &out);
[[nodiscard]] KeyValue flag(const std::function<void(bool)> &set);
[[nodiscard]] KeyValue number(std::uint32_t min, std::uint32_t max);
[[nodiscard]] KeyValue number(std::uint32_t &out, std::uint32_t min, std::uint32_t max); // below min: null
[[nodiscard]] KeyValue port(std::uint16_t &out);
[[nodiscard]] KeyValue interval(Duration &out, Duration min, Duration max);
[[nodiscard]] KeyValue string(std::string &out, std::string words);
[[nodiscard]] KeyValue path(std::string &out);
[[nodiscard]] KeyValue choice(const std::vector<std::string> &names);

template <typename Value, typename Parse>
// NOLINTNEXTLINE(performance-unnecessary-value-param): a function must decay to a pointer to be captured
[[nodiscard]] KeyValue parsed(Value &out, std::string words, Parse parse)
{
	return string(std::move(words)).parsed_by([&out, parse](const std::string &written) {
		return parse(written).transform([&](const auto &value) { out = value; });
	});
}

// Appends to `out`. A single value counts as a list of one.
template <typename Item, typename Parse, typename Format = std::identity>
[[nodiscard]] KeyValue list(std::vector<Item> &out, std::size_t limit, std::string words, Parse parse,
			    Format format = {})
{
	const auto add = [&out, parse](const std::string &written) {
		return parse(written).transform([&](const Item &item) { out.push_back(item); });
	};
	return string(std::move(words)).list(limit).parsed_by(add).shows(yaml_scalars(out, format));
}

// Passes the position of the written name to `choose`.
[[nodiscard]] KeyValue choice(const std::vector<std::string> &names,
			      const std::function<void(std::size_t)> &choose);

template <typename Value>
[[nodiscard]] KeyValue choice(Value &out, const std::vector<std::pair<std::string, Value>> &choices)
{
	std::vector<std::string> names;
	std::string shown;
	for (const auto &[name, value] : choices) {
		names.push_back(name);
		shown = value == out ? name : shown;
	}
	return choice(names, [&out, choices](std::size_t index) { out = choices[index].second; })
		.shows(shown);
}

} // namespace setting

} // namespace neuwerk::daemon
