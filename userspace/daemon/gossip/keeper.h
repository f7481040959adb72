// Takes what events restrict to where it counts, on a thread of its own.
//
//   hear ─► memory, which every request asks ─► XDP ─► events.db ─► the Store
//
// Nothing waits for a later step: a full disk or a lost quorum holds up no block and no revocation.
#pragma once

#include "daemon/gossip/block_table.h"
#include "daemon/gossip/journal.h"
#include "state/state.h"

#include <condition_variable>
#include <mutex>
#include <set>
#include <thread>

namespace neuwerk::daemon {

// Safe from every thread.
class Keeper {
public:
	struct Parts {
		std::string directory;
		std::function<std::int64_t()> now_ms;
		std::function<Result<>(std::span<const dataplane::Block>)> set_blocks;
		std::function<std::vector<Exemption>()> exemptions;
		std::function<Instant()> steady_now = std::chrono::steady_clock::now;
	};

	// What the disk holds is in force when it returns.
	explicit Keeper(Parts parts);
	// The store outlives stop(). With a fabric only the leader writes to it, because it receives all
	// events.
	void follow(state::Store &store, bool has_fabric = true);
	void stop();

	// Never waits for a disk. `fabric` empty: the event is this node's alone. True: it restricts anew.
	bool hear(const std::string &fabric, const fabric::Event &event);
	// Waits until what was heard is in XDP and on the disk; then as faults().
	[[nodiscard]] std::vector<std::string> settle();
	// Waits until the store has committed the revocation. Returns false after a timeout.
	[[nodiscard]] bool await_stored(const Restriction &revocation);
	[[nodiscard]] std::vector<std::string> faults() const;
	[[nodiscard]] std::vector<std::string> records(const std::string &fabric); // for Fabric::restore()

	template <typename Question>
	auto ask(const Question &question) const
	{
		const std::lock_guard lock(mutex_);
		return question(restrictions_);
	}

private:
	// Under the mutex:
	bool take(Restriction heard);
	void take_of_before(Restriction saved);
	[[nodiscard]] std::int64_t surely_passed_ms() const;

	[[nodiscard]] std::int64_t uptime_ms() const;
	void take_record(const std::string &key, const std::string &value);
	void run(const std::stop_token &stop);
	void enforce();
	void save();
	void tell_store();
	void propose_as_follower(state::Store &store, const std::vector<Restriction> &revocations);
	void note(std::string &fault, const Result<> &outcome, std::string_view consequence);

	const Parts parts_;
	const Instant started_ = parts_.steady_now();
	const std::int64_t clock_at_start_ms_ = parts_.now_ms();
	std::mutex journal_mutex_;
	Journal journal_;

	mutable std::mutex mutex_;
	std::condition_variable_any changed_;
	Restrictions restrictions_;
	std::optional<std::int64_t> start_ms_; // that had surely passed at the start
	Journal::Batch unsaved_;
	std::set<std::pair<std::string, std::string>> unstored_; // topic and subject
	std::uint64_t heard_count_ = 0, settled_count_ = 0;
	bool are_blocks_new_ = false, has_blocks_ = false, has_fabric_ = true;
	std::string xdp_fault_, disk_fault_;
	state::Store *store_ = nullptr;

	Instant blocks_due_{}, sweep_due_{};
	std::shared_ptr<state::Store::Watch> watch_;
	std::jthread thread_; // last: it uses the others
};

} // namespace neuwerk::daemon
