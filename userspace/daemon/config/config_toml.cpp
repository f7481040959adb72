// The adapter of toml++.
#include "daemon/config/config_toml.h"

#include "base/spelling.h"
#include "base/text.h"

#define TOML_ENABLE_FORMATTERS 0
#include <toml++/toml.h>

namespace neuwerk::daemon {

namespace {

// toml++ refuses values that are nested deeply, but not tables.
constexpr std::size_t dot_limit_count = 4096;

YAML::Node converted(const toml::node &node, const std::string &path, ConfigReader::Written &lines)
{
	lines.emplace(path, static_cast<int>(node.source().begin.line));
	if (const toml::table *table = node.as_table()) {
		YAML::Node map(YAML::NodeType::Map);
		for (const auto &[key, value] : *table)
			map.force_insert(
				std::string(key.str()),
				converted(value, text(path, path.empty() ? "" : ".", key.str()), lines));
		return map;
	}
	if (const toml::array *array = node.as_array()) {
		YAML::Node list(YAML::NodeType::Sequence);
		for (const toml::node &value : *array)
			list.push_back(converted(value, text(path, '[', list.size(), ']'), lines));
		return list;
	}
	if (const auto *flag = node.as_boolean())
		return YAML::Node(flag->get());
	if (const auto *number = node.as_integer())
		return YAML::Node(number->get());
	// No key takes a fraction or a date: each says itself what it wants.
	return YAML::Node(node.value_or(std::string("(a fraction, date or time)")));
}

} // namespace

bool is_toml(std::string_view written)
{
	for (written = trimmed(written); written.starts_with('#');)
		written = trimmed(written.substr(std::min(written.find('\n'), written.size())));
	const bool is_table = written.starts_with('[');
	const std::size_t begin = std::min(written.find_first_not_of("[ \t"), written.size());
	const std::size_t end = written.find_first_not_of("abcdefghijklmnopqrstuvwxyz_. \t", begin);
	return end != std::string_view::npos && end > begin && written[end] == (is_table ? ']' : '=');
}

Result<YAML::Node> tree_of_toml(std::string_view written, ConfigReader::Written &lines)
{
	if (std::cmp_greater(std::ranges::count(written, '.'), dot_limit_count))
		return fail(ErrorKind::invalid_argument, text("TOML with more than ", dot_limit_count,
							      " dots is not read: write it as YAML"));
	try {
		return converted(toml::parse(written), "", lines);
	} catch (const toml::parse_error &error) {
		return fail(ErrorKind::invalid_argument, text("not TOML: ", error.description(), " (line ",
							      error.source().begin.line, ')'));
	}
}

} // namespace neuwerk::daemon
