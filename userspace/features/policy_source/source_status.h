// Describes the state of policy.url for /ready, the metrics and the API.
#pragma once

#include "controller/component/component.h"
#include "features/policy_source/follower.h"

#include <array>

namespace neuwerk::policy_source {

struct SourceStatus {
	std::string url = {}; // without its query; empty: this node follows none
	std::string error = {};
	std::int64_t last_success_ms = 0; // Unix time; 0: never since the start
	std::uint64_t matching_revision = 0, loaded_revision = 0;
	std::array<std::uint64_t, 4> poll_counts = {}; // by Outcome

	void record(const Poll &poll, std::int64_t now_ms);
	// Returns true if the policy of `current` did not come from the URL.
	[[nodiscard]] bool is_edited(const api::PolicyRecord &current) const;
	// Says that the edit stays, and how to discard it.
	[[nodiscard]] std::string edit_warning(const api::PolicyRecord &current) const;

	void add_checks(daemon::Checks &checks, const api::PolicyRecord &current) const;
	void add_metrics(daemon::MetricsPage &page, bool is_edited) const;
	// Adds the member `source` to the JSON of the policy status.
	[[nodiscard]] std::string added_to(const std::string &policy_status, bool is_edited) const;
};

} // namespace neuwerk::policy_source
