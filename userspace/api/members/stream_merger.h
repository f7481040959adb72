// Merges the event streams of all members into one. Events stay whole, in their order of arrival.
//
// One thread subscribes to each missing member, and resubscribes when a stream breaks. A `gap` event reports
// the missing member to the client. The failure of a member does not affect the events of the others.
#pragma once

#include "api/http/http.h"
#include "base/result.h"

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace neuwerk::api {

inline constexpr std::chrono::milliseconds subscribe_interval{1000};
// A member's stream counts as broken if an incomplete event exceeds this size.
inline constexpr std::size_t unfinished_event_bytes = std::size_t{64} << 10;

class MergedStream;

// Safe from every thread. The server limits the number of streams.
class StreamMerger {
public:
	// May block. Fails with unavailable if the node is unreachable. Other errors affect only this caller.
	using Subscribe = std::function<Result<std::shared_ptr<StreamSource>>(const std::string &node_id)>;

	// `members` returns the current ids of the other nodes to subscribe to. It may block.
	explicit StreamMerger(std::function<std::vector<std::string>()> members,
			      std::chrono::milliseconds interval = subscribe_interval);
	~StreamMerger(); // waits for a subscription in progress

	// Ends with `own`. Event `gap`, {"node_id","reason"}: from now on that node's events are missing.
	[[nodiscard]] std::shared_ptr<StreamSource> merge(std::shared_ptr<StreamSource> own,
							  Subscribe subscribe);

private:
	void run(const std::stop_token &stop);
	void subscribe(const std::vector<std::shared_ptr<MergedStream>> &streams,
		       const std::stop_token &stop) const;

	const std::function<std::vector<std::string>()> members_;
	const std::chrono::milliseconds interval_;
	std::mutex mutex_;
	std::condition_variable_any changed_;
	std::vector<std::weak_ptr<MergedStream>> streams_;
	bool has_new_ = false;
	std::jthread thread_; // last: it uses the others
};

} // namespace neuwerk::api
