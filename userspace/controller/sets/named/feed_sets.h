// Writes the entries of all feeds into address sets and name sets, and describes them to the compiler.
#pragma once

#include "controller/sets/named/feed_state.h"
#include "controller/sets/named/set_writer.h"
#include "policy/sets/tables/set_file.h"

#include <mutex>

namespace neuwerk::sets {

// Blocks and Kubernetes members need the rest of the table.
inline constexpr std::size_t feed_network_limit_count = address_sets::entry_limit_count - 200'000;

// An entry that covers an address or a name. `line` points into `state`.
struct FeedHit {
	std::string feed;
	std::shared_ptr<const FeedState> state;
	FeedLine line;

	[[nodiscard]] bool covers_port(std::uint8_t protocol, std::uint16_t port) const;
};

// The feeds as they are enforced at one moment.
struct EnforcedFeeds {
	std::map<std::string, std::shared_ptr<const FeedState>, std::less<>> states = {};
	SetTables tables = {};
	std::uint64_t version = 0;
	// The versions at which a feed last changed in a way that rules must be compiled for, and in any way.
	struct Changes {
		std::uint64_t for_destinations = 0, for_sources = 0;
	};
	std::map<std::string, Changes, std::less<>> changes = {};
	std::uint64_t threats_changed = 0;

	[[nodiscard]] bool is_threat(const FeedState &state) const;
	[[nodiscard]] policy::SetBindings bindings() const;
	[[nodiscard]] bool outdates(const policy::Resolved &active) const;
	// Both return the most specific entry of a feed first.
	[[nodiscard]] std::vector<FeedHit> find(const Address &address) const;
	[[nodiscard]] std::vector<FeedHit> find(std::string_view name) const;
	// Fails if the feeds would exceed a limit with these counts for one of them.
	[[nodiscard]] Result<> check_size(std::string_view feed, std::size_t network_count,
					  std::size_t name_count) const;
};

// Safe from every thread. Only enforced() never waits for a change.
class FeedSets {
public:
	// `on_bindings` runs when the new entries are in the sets, and before old networks leave them.
	FeedSets(SetWriter writer, SetFile &file, std::function<void()> on_bindings)
	    : writer_(std::move(writer)), file_(file), on_bindings_(std::move(on_bindings))
	{
	}

	// Makes the sets agree with `lists` at this time. A feed that fails keeps its entries, and the next
	// call tries again. Returns the first error.
	[[nodiscard]] Result<> update(const Lists &lists, std::int64_t now_s);
	// Call it periodically while the active policy has the current bindings.
	void erase_unused();
	[[nodiscard]] std::shared_ptr<const EnforcedFeeds> enforced() const;

private:
	[[nodiscard]] Result<> write_all(const Lists &lists, std::int64_t now_s);
	[[nodiscard]] Result<> write_difference(const std::string &feed, const SharedList &list,
						std::int64_t now_s);
	void add_words(SetId set, const SubsetChange::Items &items,
		       std::vector<SetFile::NameWord> &words) const;
	void publish(EnforcedFeeds next);

	std::mutex write_mutex_; // for the next four members
	SetWriter writer_;
	SetFile &file_;
	const std::function<void()> on_bindings_;
	bool are_sets_known_ = false; // not after a start, or after a change that failed halfway
	mutable std::mutex enforced_mutex_;
	std::shared_ptr<const EnforcedFeeds> enforced_ = std::make_shared<const EnforcedFeeds>();
};

} // namespace neuwerk::sets
