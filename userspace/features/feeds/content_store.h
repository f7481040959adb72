// Stores the entries of feeds as records, so that members and backups have them.
//
// A list can be larger than one transaction. Each bucket therefore has three slots: for the enforced version,
// for one that awaits approval, and for the next one. A writer fills free slots, and then replaces the head,
// which names the slot and the digest of each bucket. Only changed buckets are written.
#pragma once

#include "policy/sets/lists/feed_lines.h"
#include "store/state/state.h"

namespace neuwerk::feeds {

class ContentStore {
public:
	static constexpr std::size_t transaction_bytes = std::size_t{4} << 20;

	ContentStore(state::Store &store, std::string feed) : store_(store), feed_(std::move(feed)) {}

	// Returns null if the feed has no entries yet. Parts of `known` are not read again. Fails with
	// corrupt if a part is not what the head says, as during the replication of a leaderless cluster.
	[[nodiscard]] Result<sets::SharedList> load(const sets::SharedList &known) const;
	[[nodiscard]] Result<std::optional<sets::FeedHead>> head(bool is_held) const;
	// Reads the held version's first parts, until they have `entry_count` entries. The others stay empty.
	[[nodiscard]] Result<sets::Parts> sample_held(std::size_t entry_count) const;

	// Writes the parts that no stored version has, and names all parts in `head`. Each write has the
	// condition `guard`. The last ones are returned instead.
	[[nodiscard]] Result<std::vector<state::Operation>> stage(const sets::Parts &parts,
								  sets::FeedHead &head,
								  const state::Operation &guard,
								  bool rewrites_all);
	// Returns the operations after which exactly these two versions exist.
	[[nodiscard]] Result<std::vector<state::Operation>>
	keep(const std::optional<sets::FeedHead> &enforced, const std::optional<sets::FeedHead> &held) const;
	[[nodiscard]] std::vector<state::Operation> erase_all() const;

private:
	[[nodiscard]] std::string head_key(bool is_held) const;
	[[nodiscard]] std::string part_key(std::size_t bucket, char slot) const;
	[[nodiscard]] Result<sets::Part> read_part(std::size_t bucket, std::string_view name) const;

	state::Store &store_;
	const std::string feed_;
};

// Returns whether both heads name the same entries.
[[nodiscard]] bool has_same_parts(const sets::FeedHead &one, const sets::FeedHead &other);

} // namespace neuwerk::feeds
