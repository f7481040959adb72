// Implements the named caches. Each is a replicated map of its fabric, or a map of this node alone.
#pragma once

#include "controller/modes/fabric/event_log.h"
#include "controller/modes/fabric/links.h"

namespace neuwerk::daemon {

// Safe from every thread after start().
class Caches final : fabric::Listener {
public:
	Caches(const std::vector<CacheConfig> &config, Links &links, EventLog &log);
	void start(fabric::Settings settings);

	[[nodiscard]] Result<std::string> get(const std::string &cache, const std::string &key) const;
	// Deletes the entry if there is no value.
	[[nodiscard]] Result<> put(const std::string &cache, const std::string &key,
				   std::optional<std::string> value, std::int64_t ttl_s);

private:
	[[nodiscard]] bool may_emit(std::string_view, std::string_view) const override
	{
		return false;
	}
	[[nodiscard]] Result<std::shared_ptr<fabric::Service>> service_of(const std::string &cache) const;

	const std::vector<CacheConfig> &config_;
	const Links &links_;
	EventLog &log_;                          // It saves the deletions.
	std::shared_ptr<fabric::Service> local_; // a fabric of one member, without a socket
};

} // namespace neuwerk::daemon
