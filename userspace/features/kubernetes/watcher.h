// Lists and watches one scope on its own thread, and keeps its members through an outage of the API server.
#pragma once

#include "api/handling/handling.h"
#include "base/clock.h"
#include "features/kubernetes/object_table.h"

#include <condition_variable>
#include <mutex>
#include <thread>

namespace neuwerk::kubernetes {

struct Credentials {
	std::string url, ca_pem, token;
};

struct WatchStatus {
	enum class State { starting, watching, failing, expired }; // `expired`: the members are stale
	State state = State::starting;
	std::string error = {};
	std::size_t object_count = 0;
	Instant since{}; // of the start, or of the first error in a row
	std::int64_t token_expires_s = 0;
};

// Safe from every thread.
class Watcher {
public:
	static constexpr int watch_timeout_s = 30; // after which the server ends a watch
	static constexpr int page_size = 500;
	// A watch from a version that the server does not have yet is silent, as after a restore of etcd.
	static constexpr Duration relist_period = std::chrono::minutes(5);
	static constexpr Duration first_retry = std::chrono::seconds(1),
				  longest_retry = std::chrono::seconds(15);
	static constexpr std::int64_t longest_retry_after_s = 120;

	struct Dependencies {
		sets::Scope scope;
		const Clock &clock;
		std::function<Result<Credentials>()> credentials; // asked before each list
		std::function<void(sets::SharedList)> publish;    // null: its members are stale now
		std::function<Result<api::OutboundResponse>(const api::OutboundRequest &)> fetch = api::fetch;
	};
	explicit Watcher(Dependencies deps);
	~Watcher();

	// Ends the thread within a second. Nothing is published afterwards.
	void request_stop();
	[[nodiscard]] bool has_stopped() const
	{
		return has_stopped_;
	}
	// Returns when the first list has arrived or failed, or at the deadline.
	void await_first_attempt(std::chrono::steady_clock::time_point deadline) const;
	// Makes the members stale if the API server has failed for this long. Call it periodically.
	void expire_after(Duration grace);
	void retry_now(); // with the current credentials
	[[nodiscard]] WatchStatus status() const;

private:
	void run(const std::stop_token &stop);
	[[nodiscard]] Result<> follow(const std::stop_token &stop, Duration &retry);
	[[nodiscard]] Result<std::string> get(const Credentials &credentials, const std::string &query,
					      std::function<bool(std::string_view)> on_data,
					      const std::stop_token &stop);
	[[nodiscard]] Result<> watch(const Credentials &credentials, ObjectTable &table,
				     const std::stop_token &stop);
	void publish(ObjectTable &table, bool is_watching);

	const Dependencies deps_;
	mutable std::mutex mutex_; // for the next three members, and held while the list is published
	mutable std::condition_variable_any changed_;
	WatchStatus status_;
	bool is_retry_wanted_ = false;
	bool has_watch_failed_ = false;                       // in the last attempt; only the thread uses it
	std::chrono::steady_clock::time_point retry_after_{}; // as the server asked; likewise
	std::atomic<bool> has_stopped_ = false;
	std::stop_source stop_;
	std::jthread thread_;
};

} // namespace neuwerk::kubernetes
