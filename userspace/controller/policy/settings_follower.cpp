// Reads each followed setting and passes it to its handler.
#include "controller/policy/settings_follower.h"

#include <utility>

namespace neuwerk::daemon {

void SettingsFollower::follow(std::string_view key, Handler handler)
{
	followed_.push_back({key, std::move(handler)});
}

void SettingsFollower::look() const
{
	for (const Followed &each : followed_) {
		const auto record = store_.get(each.key);
		if (!record)
			continue; // The previous value applies until the store can be read.
		each.handler(*record ? std::optional((*record)->value) : std::nullopt);
	}
}

} // namespace neuwerk::daemon
