// Reads a table of keys.
#include "controller/config/config_key.h"

#include <set>

namespace neuwerk::daemon {

KeyValue &KeyValue::list(std::size_t most)
{
	limit = most;
	return *this;
}

KeyValue &KeyValue::shows(std::string yaml)
{
	shown = std::move(yaml);
	return *this;
}

KeyValue &KeyValue::read_by(decltype(read) reader)
{
	read = std::move(reader);
	return *this;
}

KeyValue &KeyValue::parsed_by(ConfigReader::Read parser)
{
	parse = std::move(parser);
	return read_by([parse = parse, most = limit](ConfigReader &mapping, std::string_view name) {
		most == 0 ? mapping.scalar(name, parse) : mapping.scalars(name, most, parse);
	});
}

KeyValue &KeyValue::checked_by(Step step)
{
	check = std::move(step);
	return *this;
}

KeyValue &KeyValue::then(Step step)
{
	next = std::move(step);
	return *this;
}

ConfigKeys join_keys(std::initializer_list<ConfigKeys> tables)
{
	ConfigKeys all;
	for (const ConfigKeys &table : tables)
		all.insert(all.end(), table.begin(), table.end());
	return all;
}

ConfigKeys hidden_if(bool is_hidden, ConfigKeys keys)
{
	for (ConfigKey &key : keys)
		key.options.is_hidden |= is_hidden;
	return keys;
}

ConfigKeys read_elsewhere(ConfigKeys keys)
{
	for (ConfigKey &key : keys) {
		key.value.read = nullptr;
		key.value.check = nullptr;
	}
	return keys;
}

void read_keys(ConfigReader &mapping, const ConfigKeys &keys, const std::string &prefix)
{
	std::set<std::string> done;
	for (const auto &[path, value, meaning, options] : keys) {
		if (!path.starts_with(prefix) || (options.when && !options.when()))
			continue;
		const std::size_t dot = path.find('.', prefix.size());
		const std::string name = path.substr(prefix.size(), dot - prefix.size());
		const bool is_own = dot == std::string::npos, is_read = value.read || value.check;
		// A mapping needs no declaration: its first key opens it.
		if (name.ends_with("[]") || !(is_own || is_read) || !done.insert(name).second || !is_read)
			continue;
		if (is_own && value.read)
			value.read(mapping, name);
		else
			mapping.section(name, [&, &check = value.check](ConfigReader &section) {
				read_keys(section, keys, prefix + name + '.');
				if (is_own)
					check(section);
			});
		if (is_own && value.next)
			value.next(mapping);
	}
}

} // namespace neuwerk::daemon
