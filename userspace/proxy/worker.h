// Runs the connections of one thread, and holds what all threads share.
#pragma once

#include "proxy/block_index.h"
#include "proxy/configuration.h"
#include "proxy/flows.h"
#include "proxy/loop.h"
#include "proxy/probes.h"
#include "proxy/trusting_clients.h"
#include "proxy/unreplaced.h"

#include <atomic>
#include <deque>
#include <mutex>
#include <thread>
#include <unordered_map>

namespace neuwerk::proxy {

// Safe from every thread.
class Shared {
public:
	explicit Shared(Dependencies given);

	[[nodiscard]] std::shared_ptr<const Configuration> configuration() const;
	void set_configuration(std::shared_ptr<const Configuration> configuration);

	[[nodiscard]] std::shared_ptr<const BlockIndex> blocks() const;
	void set_blocks(std::shared_ptr<const BlockIndex> blocks);
	[[nodiscard]] std::uint32_t blocks_version() const
	{
		return blocks_version_;
	}

	[[nodiscard]] std::shared_ptr<const Secrets> secrets() const;
	void set_secrets(std::shared_ptr<const Secrets> secrets);

	const Dependencies dependencies;
	std::atomic<bool> logs_requests = false,
			  logs_queries = false; // These settings reach open connections too.
	Probes probes;
	TrustingClients trusting_clients;
	UnreplacedLog unreplaced;
	Flows flows{dependencies};

private:
	std::atomic<std::uint32_t> blocks_version_ = 0;
	mutable std::mutex mutex_; // for the members below
	std::shared_ptr<const BlockIndex> blocks_ = std::make_shared<const BlockIndex>();
	std::shared_ptr<const Configuration> configuration_;
	std::shared_ptr<const Secrets> secrets_ = std::make_shared<const Secrets>();
};

// One thread adds, and any thread reads.
class Count {
public:
	void add(std::uint64_t more = 1)
	{
		value_.store(get() + more, std::memory_order_relaxed);
	}
	[[nodiscard]] std::uint64_t get() const
	{
		return value_.load(std::memory_order_relaxed);
	}

private:
	std::atomic<std::uint64_t> value_ = 0;
};

struct Counts {
	void add_to(Counters &total) const;

	Count intercepted, relayed, plain_http, allowed_requests, denied_requests, leaves_made, probes;
	Count bytes_from[2]; // by Side
	std::array<Count, std::size(inspection::reason_rows)> refusals;
};

// A connection or a probe. Its worker owns it.
class Task : public std::enable_shared_from_this<Task> {
public:
	virtual ~Task() = default;
	virtual void run() = 0;   // does all that can be done now
	virtual void sweep() = 0; // applies timeouts
	virtual void on_new_policy() {}
	virtual void on_silence() {}
	[[nodiscard]] virtual std::size_t held_bytes() const
	{
		return 0;
	}
	virtual void shed() {} // ends it to free memory
};

// Only post(), stop() and reading `counts` are safe from other threads.
class Worker {
public:
	Worker(Shared &shared, unsigned worker_count);
	~Worker();

	void start(std::function<void()> on_tick);
	void stop(); // waits for the thread
	void post(std::function<void()> task);

	void add(const std::shared_ptr<Task> &task);
	void remove(Task &task); // It is destroyed after the current call.
	void call_on_silence(Task &task);
	[[nodiscard]] bool is_blocked(const Address &address);
	[[nodiscard]] bool has_blocks(bool is_ipv4);

	// Returns a function for any thread. It calls `handle` on this one and runs the task, if that still
	// exists.
	template <typename Value>
	[[nodiscard]] std::function<void(Value)> callback(Task &task, std::function<void(Value)> handle)
	{
		return [loop = std::weak_ptr(loop_), weak = task.weak_from_this(),
			handle = std::move(handle)](Value value) {
			if (const auto alive = loop.lock())
				alive->post([weak, handle, value = std::move(value)] {
					if (const auto waiting = weak.lock()) {
						handle(value);
						waiting->run();
					}
				});
		};
	}

	[[nodiscard]] Loop &loop()
	{
		return *loop_;
	}
	[[nodiscard]] Instant now() const // of the last tick
	{
		return now_;
	}
	[[nodiscard]] std::span<char> read_space()
	{
		return read_space_;
	}

	Shared &shared;
	Counts counts;

private:
	[[nodiscard]] const BlockIndex &current_blocks();
	void tick();
	void sweep();

	const unsigned worker_count_;
	std::shared_ptr<Loop> loop_ = std::make_shared<Loop>();
	std::unordered_map<Task *, std::shared_ptr<Task>> tasks_;
	std::deque<std::pair<Instant, std::weak_ptr<Task>>> silent_; // at most one entry for each task
	std::vector<char> read_space_;
	Instant now_;
	std::shared_ptr<const BlockIndex> blocks_ = shared.blocks();
	std::uint32_t blocks_version_ = 0; // of blocks_
	std::pair<std::uint32_t, std::uint32_t>
		checked_; // the versions of the policy and the blocks of the last tick
	unsigned tick_count_ = 0;
	std::thread thread_;
};

} // namespace neuwerk::proxy
