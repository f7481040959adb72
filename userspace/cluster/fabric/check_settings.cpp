// Validates fabric settings. Each error names the fabric, the setting and its limit.
#include "cluster/fabric/check_settings.h"
#include "cluster/fabric/keys.h"

#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <set>

namespace neuwerk::fabric {

namespace {

constexpr std::size_t map_limit_count = 64;
constexpr std::chrono::days lifetime_limit{366};

std::string fault_of_maps(const std::vector<MapSettings> &maps)
{
	if (maps.size() > map_limit_count)
		return text("it has ", maps.size(), " maps, the limit is ", map_limit_count);
	std::set<std::string_view> names;
	for (const MapSettings &map : maps) {
		if (map.name.empty() || map.name.size() > label_limit_bytes || map.name.contains('/'))
			return text("map \"", map.name, "\": a name has 1 to ", label_limit_bytes,
				    " bytes and no slash");
		if (!names.insert(map.name).second)
			return text("map ", map.name, ": it is there twice");
		if (map.max_lifetime.count() <= 0 || map.max_lifetime > lifetime_limit)
			return text("map ", map.name, ": the longest life lies between 1 ms and ",
				    lifetime_limit.count(), " days");
		if (map.limit_count == 0 || map.limit_bytes < key_limit_bytes + value_limit_bytes)
			return text("map ", map.name, ": its limits leave no room for one entry");
	}
	return "";
}

std::string fault_of(const Settings &settings)
{
	if (settings.fabric.empty())
		return "it has no name";
	for (const auto &[what, label] : {std::pair{"its name", &settings.fabric},
					  {"the node's name", &settings.name},
					  {"the zone", &settings.zone},
					  {"the release", &settings.release}})
		if (label->size() > label_limit_bytes)
			return text(what, " has ", label->size(), " bytes, the limit is ", label_limit_bytes);
	const auto &keys = settings.shared_keys;
	if (keys.empty() || keys.size() > shared_key_limit_count ||
	    std::ranges::any_of(keys, [](const auto &key) { return key.size() != shared_key_bytes; }))
		return text("it needs 1 to ", shared_key_limit_count, " shared keys of ", shared_key_bytes,
			    " bytes");
	if (std::set(keys.begin(), keys.end()).size() != keys.size())
		return "a shared key is there twice";
	if (settings.endpoint.address.is_unspecified() || settings.endpoint.port == 0)
		return text("others cannot reach it at ", format_endpoint(settings.endpoint),
			    ": name an address and a port");
	if (!is_pair(settings.node_key))
		return "the node key is no Ed25519 pair";
	if (!settings.event_key.public_key.empty() && !is_pair(settings.event_key))
		return "the key for events is no Ed25519 pair";
	if (settings.about.size() > about_limit_bytes)
		return text("the node says more than ", about_limit_bytes, " bytes about itself");
	return fault_of_maps(settings.maps);
}

} // namespace

Result<> check_settings(const Settings &settings)
{
	if (const std::string fault = fault_of(settings); !fault.empty())
		return fail(ErrorKind::invalid_argument, text("fabric \"", settings.fabric, "\": ", fault));
	return {};
}

} // namespace neuwerk::fabric
