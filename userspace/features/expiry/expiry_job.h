// Describes everything that is needed to compile the active policy again at a later time.
//
// Only a process of the same executable reads a job, so the encoding has no version.
#pragma once

#include "policy/policy.h"

namespace neuwerk::daemon {

// In the runtime directory. The process that swaps the policy holds it.
inline constexpr std::string_view swap_lock_name = "policy-swap.lock";

struct ExpiryJob {
	std::string bpffs, run_directory, state_directory;
	std::uint32_t generation = 0;
	std::int64_t from_s = 0, until_s = 0; // as in policy::Resolved
	std::int64_t clock_correction_ms = 0;

	std::string document;
	bool is_audited = false; // the whole policy
	policy::Surroundings surroundings;
	std::map<std::string, policy::FeedBinding> feeds;            // without their `networks`
	std::map<std::string, std::vector<Network>> source_networks; // by the decimal id of a feed's part
	std::vector<policy::Members> members;
	bool has_grants = false;
	std::uint32_t grant_lag_s = 0; // A grant may still be valid this long after its saved expiry.
};

[[nodiscard]] std::string encode_job(const ExpiryJob &job);
[[nodiscard]] Result<ExpiryJob> decode_job(std::string_view bytes);

} // namespace neuwerk::daemon
