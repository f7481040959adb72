// Writes the output of `config explain`: YAML with the origin of each value in a comment.
#pragma once

#include "base/address.h"
#include "controller/config/config_reader.h"

#include <optional>

namespace neuwerk::daemon {

class ConfigPage {
public:
	explicit ConfigPage(const ConfigReader::Written &written) : written_(written) {}

	// Adds a key; `value` is YAML. `aliases` lists the other keys and flags that can set it, by
	// precedence. `otherwise` describes the default if the value does not.
	void line(const std::string &path, const std::string &value,
		  const std::vector<std::string> &aliases = {}, const std::string &otherwise = {});
	[[nodiscard]] const std::string &text_of() const
	{
		return out_;
	}

private:
	// Writes the headings that the path needs, and returns its last part.
	std::string open_sections(const std::string &path);
	[[nodiscard]] std::string origin(const std::string &path, const std::vector<std::string> &aliases,
					 const std::string &otherwise) const;

	const ConfigReader::Written &written_;
	std::vector<std::string> open_; // the sections that enclose the last line
	std::string out_;
};

// Returns a scalar that the parser reads back as `value`, also inside a list.
[[nodiscard]] std::string yaml_scalar(const std::string &value);
[[nodiscard]] std::string yaml_or_null(const std::string &value);
[[nodiscard]] std::string yaml_or_null(const std::optional<Endpoint> &endpoint);
[[nodiscard]] std::string yaml_boolean(bool value);
[[nodiscard]] std::string yaml_list(const std::vector<std::string> &items); // The items are YAML.
[[nodiscard]] std::string yaml_scalars(std::vector<std::string> items);

template <typename Item, typename Format>
[[nodiscard]] std::string yaml_scalars(const std::vector<Item> &items, const Format &format)
{
	std::vector<std::string> words;
	for (const Item &item : items)
		words.push_back(format(item));
	return yaml_scalars(std::move(words));
}

} // namespace neuwerk::daemon
