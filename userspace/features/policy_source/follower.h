// Polls the document and writes each new version as a revision. It does no I/O of its own.
#pragma once

#include "features/policy_source/download.h"
#include "features/policy_source/version.h"

#include <set>

namespace neuwerk::policy_source {

// What the other members of a leaderless cluster mean for a write. Other nodes have the defaults.
struct Peers {
	std::size_t rank = 0;                        // the number of members that may write before this one
	std::set<std::uint64_t> lost_revisions = {}; // They lost a conflict, so they do not count as loaded.
};

enum class Outcome : std::uint8_t { unchanged, applied, waiting, failed };

struct Poll {
	Outcome outcome;
	Duration pause;         // until the next poll
	std::string error = {}; // why the document is not applied
	// The current revision, if its policy is that of the version that was loaded last. Otherwise 0.
	std::uint64_t matching_revision = 0;
	std::uint64_t loaded_revision = 0; // of the version that was loaded last
};

// For one thread.
class Follower {
public:
	static constexpr int hold_poll_count = 10;
	static constexpr std::size_t rank_limit_count = 15;
	static constexpr Duration rank_delay = std::chrono::seconds(2);
	static constexpr Duration first_retry = std::chrono::seconds(5); // while there is no policy
	// An ETag can miss a change, and a rejected document can become valid, for example by an upgrade.
	static constexpr Duration etag_lifetime = std::chrono::minutes(5);

	struct Dependencies {
		const Clock &clock;
		std::function<Result<Download>(const std::string &etag)> download;
		std::function<Result<std::vector<api::PolicyRecord>>()> history; // newest first
		std::function<Result<api::PolicyRecord>(std::uint64_t revision)> revision;
		std::function<Result<>(const api::PolicyWrite &)> write;
		std::function<Peers()> peers;
	};
	Follower(const SourceConfig &config, Dependencies deps);

	// The next poll applies the document even if it is unchanged or outdated, unless the policy was
	// edited since the last version.
	void force();
	[[nodiscard]] Poll poll();

private:
	struct History {
		std::uint64_t head = 0, loaded_revision = 0; // the current revision, and that of loaded[0]
		std::vector<Version> loaded = {};
		bool is_head_loaded = false;
		std::size_t rank = 0;
	};

	[[nodiscard]] Result<History> read_history() const;
	[[nodiscard]] Result<Poll> try_poll();
	[[nodiscard]] Result<std::optional<std::string>> download();
	[[nodiscard]] Result<Poll> act(const History &history, const std::optional<std::string> &document);
	[[nodiscard]] Result<Poll> apply(const History &history, const std::string &document);
	[[nodiscard]] std::uint64_t matching_revision(const History &history);

	Dependencies deps_;
	const std::string url_;
	const Duration period_;
	bool is_forced_ = false, has_policy_ = false;
	std::pair<std::uint64_t, std::uint64_t> compared_ = {}; // two revisions
	bool are_compared_equal_ = false;

	// The rest describes the version that was downloaded last.
	Version seen_;
	std::string etag_;
	Instant etag_expiry_;
	struct Progress {
		bool was_current = false;
		int held_count = 0;
		std::optional<Instant> write_due = {};
		std::optional<Error> rejection = {};
	} progress_;
};

} // namespace neuwerk::policy_source
