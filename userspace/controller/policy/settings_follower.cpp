// One look at all of them.
#include "controller/policy/settings_follower.h"

#include <utility>

namespace neuwerk::daemon {

void SettingsFollower::follow(std::string_view key, Obey obey)
{
	followed_.push_back({key, std::move(obey)});
}

void SettingsFollower::look() const
{
	for (const Followed &each : followed_) {
		const auto record = store_.get(each.key);
		if (!record)
			continue; // what was obeyed last stays until they can be read
		each.obey(*record ? std::optional((*record)->value) : std::nullopt);
	}
}

} // namespace neuwerk::daemon
