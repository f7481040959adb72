// Stores each cache in the map "cache.NAME".
#include "controller/modes/fabric/caches.h"

#include "base/printable.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "controller/modes/fabric/restrictions.h"

namespace neuwerk::daemon {

Caches::Caches(const std::vector<CacheConfig> &config, Links &links, EventLog &log)
    : config_(config), links_(links), log_(log)
{
	for (const CacheConfig &cache : config)
		links.add_map(cache.fabric, {.name = "cache." + cache.name, .reports_deletions = true});
}

void Caches::start(fabric::Settings settings)
{
	for (const CacheConfig &cache : config_)
		if (cache.fabric.empty())
			settings.maps.push_back({.name = "cache." + cache.name});
	if (settings.maps.empty())
		return;
	const crypto::SigningKey key = crypto::generate_signing_key();
	settings.fabric = "local";
	settings.shared_keys = {crypto::random_bytes(fabric::shared_key_bytes)};
	settings.node_key = {key.public_key, key.private_pkcs8};
	settings.endpoint = {ipv4_loopback, 1};
	local_ = fabric::Service::start(std::move(settings), {}, *this).value();
}

Result<std::shared_ptr<fabric::Service>> Caches::service_of(const std::string &cache) const
{
	const auto found = std::ranges::find(config_, cache, &CacheConfig::name);
	if (found == config_.end())
		return fail(ErrorKind::not_found,
			    text("there is no cache '", printable(cache), "' in this node's configuration"));
	return found->fabric.empty() ? local_ : links_.find(found->fabric).and_then(&Link::service);
}

Result<std::string> Caches::get(const std::string &cache, const std::string &key) const
{
	const auto service = NW_TRY(service_of(cache));
	return service->call([&](fabric::Fabric &own) { return own.get("cache." + cache, key); })
		.transform_error([&](const Error &error) {
			return Error{error.kind, text("cache ", cache, ": no such key")};
		});
}

Result<> Caches::put(const std::string &cache, const std::string &key, std::optional<std::string> value,
		     std::int64_t ttl_s)
{
	if (ttl_s * 1000 > retention_ms)
		return fail(ErrorKind::invalid_argument,
			    text("cache ", cache, ": ttl: an entry lives 24h at most"));
	const auto write = [&](fabric::Fabric &own) {
		return value ? own.put("cache." + cache, key, std::move(*value), std::chrono::seconds(ttl_s))
			     : own.erase("cache." + cache, key);
	};
	const auto service = NW_TRY(service_of(cache));
	NW_TRY(service->call(write));
	if (!value)
		(void)log_.flush();
	return {};
}

} // namespace neuwerk::daemon
