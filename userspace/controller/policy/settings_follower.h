// Settings of the whole cluster, on their way from a committed record to the part of this node that obeys
// them.
//
//   a commit, on whichever member ─► watcher ─► control thread ─► look() ─► Obey, for each key
//
// What is obeyed is what the record says now, not what has changed: a look too many does no harm, and one
// that fails is made up for by the next.
#pragma once

#include "store/state/state.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// On the control thread: one thread's.
class SettingsFollower {
public:
	// `value` of the record; nullopt: there is none. Called at every look, and quick where nothing is
	// new.
	using Obey = std::function<void(const std::optional<std::string> &value)>;

	explicit SettingsFollower(const state::Store &store) : store_(store) {}

	void follow(std::string_view key, Obey obey);
	// After each commit that concerns settings, and several times a second: some of them end by
	// themselves.
	void look() const;

private:
	struct Followed {
		std::string_view key;
		Obey obey;
	};
	const state::Store &store_;
	std::vector<Followed> followed_;
};

// Every setting that this node obeys; who adds one adds it here.
void follow_settings(SettingsFollower &follower, const std::function<std::int64_t()> &now_ms);

} // namespace neuwerk::daemon
