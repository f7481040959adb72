// Writes the output of `config explain`: YAML with the origin of each value in a comment.
#include "controller/config/config_key.h"

#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t comment_column = 48;

// Returns the keys that `config explain` prints, in its order.
ConfigKeys shown_keys(ConfigKeys keys)
{
	const auto is_within = [](const std::string &path) {
		return [path](const ConfigKey &key) { return (key.path + '.').starts_with(path + '.'); };
	};
	for (const ConfigKey &key : ConfigKeys(keys)) {
		if (key.options.after.empty() || std::ranges::none_of(keys, is_within(key.options.after)))
			continue;
		const auto moved =
			std::ranges::stable_partition(keys, std::not_fn(is_within(key.path))).begin();
		const auto place =
			std::find_if(std::reverse_iterator(moved), keys.rend(), is_within(key.options.after));
		std::rotate(place.base(), moved, keys.end());
	}
	std::erase_if(keys, [](const ConfigKey &key) {
		return !key.value.shown || key.options.is_hidden ||
		       key.options.status != KeyStatus::current || (key.options.when && !key.options.when());
	});
	return keys;
}

std::string yaml_mapping(const ConfigKeys &keys, const std::string &prefix,
			 const std::vector<std::string> &breaks)
{
	std::string pairs, previous;
	for (const auto &[path, value, meaning, options] : keys) {
		if (!path.starts_with(prefix))
			continue;
		const std::size_t dot = path.find('.', prefix.size());
		const std::string name = path.substr(prefix.size(), dot - prefix.size());
		if (std::exchange(previous, name) == name)
			continue;
		if (!pairs.empty())
			pairs += std::ranges::count(breaks, name) != 0 ? ",\n   " : ", ";
		pairs += text(name, ": ",
			      dot == std::string::npos ? *value.shown
						       : yaml_mapping(keys, prefix + name + '.', {}));
	}
	return text('{', pairs, '}');
}

std::string origin_of(const ConfigKey &key, const std::string &shown_path,
		      const ConfigReader::Written &written)
{
	std::vector<std::string> names = key.options.aliases;
	if (!key.options.overrides.empty() || !key.options.shown_as.empty())
		names = {key.path, key.options.overrides};
	names.push_back(shown_path);
	for (const std::string &name : names) {
		if (name.starts_with("--"))
			return text("flag ", name);
		if (const auto found = written.find(name); found != written.end())
			return text("file, line ", found->second, name == shown_path ? "" : ", as " + name);
	}
	return key.options.otherwise.empty() ? "default" : text("default: ", key.options.otherwise);
}

} // namespace

std::string explain_keys(const ConfigKeys &keys, const std::optional<ConfigReader::Written> &written)
{
	std::string out, previous;
	for (const ConfigKey &key : shown_keys(keys)) {
		const std::string &path = key.options.shown_as.empty() ? key.path : key.options.shown_as;
		if (path.contains("[]"))
			continue;
		std::string line;
		std::size_t start = 0;
		for (std::size_t dot = path.find('.'); dot != std::string::npos;
		     dot = path.find('.', start)) {
			if (!previous.starts_with(path.substr(0, dot + 1))) // The section is not open yet.
				out += text(line, path.substr(start, dot - start), ":\n");
			line += "  ";
			start = dot + 1;
		}
		line += text(path.substr(start), ": ", *key.value.shown);
		if (written) {
			line.resize(std::max(line.size() + 1, comment_column), ' ');
			line += "# " + origin_of(key, path, *written);
		}
		out += line + '\n';
		previous = path;
	}
	return out;
}

std::string yaml_entry(const ConfigKeys &keys, const std::vector<std::string> &breaks)
{
	const std::string &path = keys.front().path;
	return yaml_mapping(shown_keys(keys), path.substr(0, path.find("[].") + 3), breaks);
}

std::string yaml_scalar(const std::string &value)
{
	constexpr std::string_view plain =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./-";
	const bool is_null = value.empty() || value == "null" || value == "Null" || value == "NULL";
	if (!is_null && value[0] != '-' && value.find_first_not_of(plain) == std::string::npos)
		return value;
	std::string quoted = "\"";
	for (const char c : value) {
		if (c == '"' || c == '\\')
			quoted += '\\';
		if (static_cast<unsigned char>(c) < 0x20) {
			constexpr const char *digits = "0123456789abcdef";
			quoted += text("\\x", digits[c >> 4 & 1], digits[c & 15]);
			continue;
		}
		quoted += c;
	}
	return quoted + '"';
}

std::string yaml_list(const std::vector<std::string> &items)
{
	std::string out = "[";
	for (const std::string &item : items)
		out += (out.size() > 1 ? ", " : "") + item;
	return out + ']';
}

std::string yaml_or_null(const std::string &value)
{
	return value.empty() ? "null" : yaml_scalar(value);
}

std::string yaml_or_null(const std::optional<Endpoint> &endpoint)
{
	return endpoint ? yaml_scalar(format_endpoint(*endpoint)) : "null";
}

std::string yaml_boolean(bool value)
{
	return value ? "true" : "false";
}

} // namespace neuwerk::daemon
