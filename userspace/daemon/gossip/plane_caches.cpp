// Named caches: each is a map of its fabric, or of one that this node has to itself.
#include "daemon/gossip/plane.h"

#include "base/printable.h"
#include "base/text.h"
#include "fabric/keys.h"

namespace neuwerk::daemon {

Result<std::shared_ptr<fabric::Service>> Plane::home_of(const std::string &cache) const
{
	const auto found = std::ranges::find(config_.caches, cache, &CacheConfig::name);
	if (found == config_.caches.end())
		return fail(ErrorKind::not_found,
			    text("there is no cache '", printable(cache), "' in this node's configuration"));
	return found->fabric.empty() ? local_caches_ : link_named(found->fabric).and_then(&Link::service);
}

Result<std::string> Plane::cached(const std::string &cache, const std::string &key) const
{
	return home_of(cache).and_then([&](const auto &home) {
		return home->call([&](fabric::Fabric &own) { return own.get("cache." + cache, key); })
			.map_error([&](const Error &error) {
				return Error{error.kind, text("cache ", cache, ": no such key")};
			});
	});
}

Result<std::string> Plane::cache(const std::string &cache, const std::string &key,
				 std::optional<std::string> value, std::int64_t ttl_s)
{
	if (ttl_s * 1000 > retention_ms)
		return fail(ErrorKind::invalid_argument,
			    text("cache ", cache, ": ttl: an entry lives 24h at most"));
	const auto write = [&](fabric::Fabric &own) {
		return value ? own.put("cache." + cache, key, std::move(*value), std::chrono::seconds(ttl_s))
			     : own.erase("cache." + cache, key);
	};
	const auto own_id = [](fabric::Fabric &own) {
		return Result<std::string>(fabric::name_of_node(own.status().node));
	};
	return home_of(cache).and_then([&](const auto &home) { return home->call(write); }).map([&] {
		return link_named(config_.routing_fabric)
			.and_then([&](Link *link) { return link->call(own_id); })
			.value_or("");
	});
}

} // namespace neuwerk::daemon
