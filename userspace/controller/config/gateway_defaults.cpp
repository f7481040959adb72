// Merges two YAML trees. The values keep their lines, so an error names the right one.
#include "controller/config/gateway_defaults.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using Kind = yaml::Value::Kind;

yaml::ValuePointer merged(const yaml::ValuePointer &own, const yaml::Value &defaults, std::string_view name)
{
	const bool adds_entries = own->kind == Kind::sequence && name == "host_services";
	if (own->kind != defaults.kind || (own->kind != Kind::mapping && !adds_entries))
		return own;
	yaml::Value all = *own;
	if (adds_entries)
		std::ranges::copy(defaults.items, std::back_inserter(all.items));
	for (std::size_t i = 0; i < defaults.keys.size(); i++) {
		const std::string &key = defaults.keys[i]->scalar;
		if (const auto found = std::ranges::find(own->keys, key, &yaml::Value::scalar);
		    found != own->keys.end()) {
			yaml::ValuePointer &item =
				all.items[static_cast<std::size_t>(found - own->keys.begin())];
			item = merged(item, *defaults.items[i], key);
		} else {
			all.keys.push_back(defaults.keys[i]);
			all.items.push_back(defaults.items[i]);
		}
	}
	return std::make_shared<const yaml::Value>(std::move(all));
}

bool has_key(const yaml::Value &file, std::string_view section, std::string_view key)
{
	const yaml::Value *found = yaml::find(file, section);
	return found && yaml::find(*found, key);
}

} // namespace

yaml::ValuePointer with_gateway_defaults(const yaml::ValuePointer &file)
{
	const yaml::Value *defaults = yaml::find(*file, gateway_defaults_key);
	const bool has_ports =
		has_key(*file, "dataplane", "ports") || has_key(*file, "bootstrap", "data_interface");
	return defaults && has_ports ? merged(file, *defaults, "") : file;
}

} // namespace neuwerk::daemon
