// Decides which data plane gets an update of its lists, and when.
#pragma once

#include "base/clock.h"
#include "cluster/distribution/list_updates.h"

namespace neuwerk::distribution {

// Not thread-safe. A node has at most one unanswered update of each kind, so a slow node skips versions.
class ListPusher {
public:
	using StreamId = std::uint64_t;
	using Send = std::function<void(Frame)>;
	// TLS copies a frame for each stream, so only this much is under way. A silent node counts for
	// window_timeout.
	static constexpr std::size_t window_bytes = std::size_t{32} << 20;
	static constexpr Duration window_timeout = std::chrono::seconds(2),
				  retry_period = std::chrono::seconds(2);

	explicit ListPusher(const Clock &clock) : clock_(clock) {}

	void offer(SignedLists lists);
	// Sends the node its missing lists at once, before its first bundle, if the window has space.
	void add(StreamId id, const v1::Connect &connect, Send send);
	void remove(StreamId id);
	void take_report(StreamId id, const v1::ListsReport &report);
	void tick();
	// A parent that is cut off may know less than its nodes. Then only a node without lists gets them.
	void set_current(sets::ListKind kind, bool is_current);

private:
	struct Progress {
		std::string digest;         // that the node has
		std::string signature = {}; // that was sent last
		bool is_unanswered = false;
		std::size_t window_bytes = 0;
		Instant due{}; // of the next attempt, or of the end of its place in the window
	};
	struct Node {
		Send send;
		bool is_relay;
		std::array<Progress, sets::list_kinds.size()> kinds;
	};
	void push(Node &node);

	const Clock &clock_;
	std::array<ListOffer, sets::list_kinds.size()> offers_;
	std::array<bool, sets::list_kinds.size()> is_current_{true, true};
	std::map<StreamId, Node> nodes_;
	std::size_t used_window_bytes_ = 0;
	bool has_work_ = false; // Some node lacks something, or has not answered.
};

} // namespace neuwerk::distribution
