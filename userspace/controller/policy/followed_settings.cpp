// Applies the replicated log settings to this node.
#include "controller/policy/settings_follower.h"

#include "api/handling/settings_records.h"
#include "base/log_level.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/records/node_settings.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

// Runs when the effective value changes. An empty value selects this node's configuration.
using Effect = void (*)(const api::Choice &choice);

// An unreadable record counts as absent.
void on_change(SettingsFollower &follower, const std::function<std::int64_t()> &now_ms, std::string_view name,
	       Effect effect)
{
	const auto &setting = *std::ranges::find(records::node_settings(), name, &records::NodeSetting::name);
	follower.follow(setting.key, [&setting, now_ms, effect,
				      word = std::string()](const std::optional<std::string> &value) mutable {
		const auto read = value ? api::choice_of(setting, *value) : api::Choice{};
		const api::Choice choice = read && read->counts_at(now_ms()) ? *read : api::Choice{};
		if (std::exchange(word, choice.word) != choice.word)
			effect(choice);
	});
}

void use_log_level(const api::Choice &choice)
{
	const auto level = log::parse_level(choice.word);
	// The level `error` makes the change visible at every log level.
	log::error(level ? text("from now on this log has lines of level ", choice.word,
				choice.until_ms ? text(", until ", format_time(*choice.until_ms)) : "",
				": neuwerkctl settings log-level")
			 : "from now on this log has lines of the level that the configuration says");
	log::use_level(level ? std::optional(*level) : std::nullopt);
}

} // namespace

void follow_settings(SettingsFollower &follower, const std::function<std::int64_t()> &now_ms)
{
	on_change(follower, now_ms, "log-level", use_log_level);
	on_change(follower, now_ms, "log-format", [](const api::Choice &choice) {
		log::use_format(choice.word);
		log::info("the format of this log was changed: neuwerkctl settings log-format");
	});
}

} // namespace neuwerk::daemon
