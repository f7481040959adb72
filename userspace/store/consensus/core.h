// raft-rs behind its C ABI (raft_core/), as a C++ value: it decides, does no I/O, and keeps no log.
//
// No duty of an application is done here: see driver.h. Not thread-safe.
#pragma once

#include "base/result.h"
#include "store/consensus/message.h"

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::consensus {

// What the core reads. Called from within Core's functions only.
class CoreStorage {
public:
	virtual ~CoreStorage() = default;
	[[nodiscard]] virtual HardState hard_state() const = 0;
	[[nodiscard]] virtual Configuration configuration() const = 0;
	[[nodiscard]] virtual Index first_index() const = 0;
	[[nodiscard]] virtual Index last_index() const = 0;
	// From first_index() - 1 to last_index(); nullopt beyond.
	[[nodiscard]] virtual std::optional<Term> term_of(Index index) const = 0;
	// Entries of [from, until): one at least, then up to bytes_max of data. False: compacted.
	[[nodiscard]] virtual bool read(Index from, Index until, std::uint64_t bytes_max,
					const std::function<void(LogEntry)> &take) = 0;
	// The image that `to` may be sent, at least as new as `at_least`; nullopt: none is at hand, asked
	// again later.
	[[nodiscard]] virtual std::optional<SnapshotInfo> snapshot(Index at_least, NodeId to) = 0;
	// A line of the core's log, level info or worse; also the text of a panic, before the process aborts.
	virtual void on_log(bool is_warning, std::string_view text) = 0;
};

struct CoreOptions {
	NodeId self = 0;
	std::uint32_t heartbeat_ticks = 5, election_ticks = 20; // the election timeout is 1 to 2 times this
	Index applied = 0;
	std::uint64_t message_bytes_max = std::uint64_t{1} << 20; // of entries in one append
	std::uint32_t inflight_messages_max = 8;                  // findings Part A §2, defect 4
	// Of commands on a leader; beyond, proposals are dropped. A single larger one is taken when it is
	// alone.
	std::uint64_t uncommitted_bytes_max = std::uint64_t{64} << 20;
	std::uint64_t committed_bytes_max = std::uint64_t{16} << 20; // of entries to apply in one Ready
	bool check_quorum = true; // a leader that hears no majority for an election timeout steps down
	bool pre_vote = true;     // nobody's term rises before an election that can be won
};

struct Read {
	std::string context;
	Index index = 0;
};

// One turn, first half: what has to happen before advance().
struct Ready {
	bool role_changed = false;
	std::optional<HardState> hard_state;
	std::vector<LogEntry> entries;        // to be written
	std::optional<SnapshotInfo> snapshot; // to be installed
	std::vector<Message> messages;
	bool messages_wait = false; // they may leave only when all this is durable; a leader's need not wait
	std::vector<LogEntry> committed; // to be applied
	std::vector<Read> reads;
};

// Second half.
struct LightReady {
	std::optional<Index> commit;
	std::vector<Message> messages;
	std::vector<LogEntry> committed;
};

struct CoreStatus {
	Role role = Role::follower;
	bool is_joint = false, is_promotable = false; // promotable: a voter in the core's configuration
	HardState hard;
	Index applied = 0, last_index = 0, persisted = 0;
	NodeId leader = 0, transferee = 0;
	std::uint64_t uncommitted_bytes = 0;
	bool change_pending = false;              // of the configuration, perhaps: a leader refuses another
	std::uint64_t election_timeout_ticks = 0; // as drawn
};

class Core {
public:
	// Fails with invalid_argument for options that make no sense. `storage` outlives the core. A stored
	// configuration that contradicts itself and a commit index outside of [applied, last] abort the
	// process: the driver checks what it loads.
	[[nodiscard]] static Result<Core> create(const CoreOptions &options, CoreStorage &storage);
	Core(Core &&other) noexcept;
	Core &operator=(Core &&other) noexcept;
	~Core();

	// dropped: no leader, a transfer under way, too much uncommitted. unknown_peer: a response of no
	// member. refused: a message that contradicts itself, a change that does not fit.
	enum class Outcome { accepted, dropped, unknown_peer, refused };
	[[nodiscard]] const std::string &why() const; // of the last outcome that was not `accepted`
	void tick();
	void campaign();
	// A second look at what message.h validates, and one at what only the core can see: what raft-rs
	// would abort over is refused.
	[[nodiscard]] Outcome step(const Message &message);
	// All or none. A follower sends them on to its leader, which may still drop them.
	[[nodiscard]] Outcome propose(std::span<const std::string_view> commands);
	// Until it is called with false, followers learn of what is committed by the next append or
	// heartbeat, and are sent none for it alone.
	void hold_commits(bool hold);
	// Joint where it has several steps, auto-leave; no steps: leaves the joint phase. Leaders only.
	[[nodiscard]] Outcome propose_change(std::span<const MemberChange> steps);
	// To be called when a configuration entry is applied; the configuration from then on. Fails with
	// conflict where the change does not fit, alike on every node: all stays as it was, and the entry
	// counts as applied. Fails with corrupt when the entry cannot be read.
	[[nodiscard]] Result<Configuration> apply_change(const LogEntry &entry);
	// `context` must be unique. Dropped without a leader, or before it has committed in its term; may
	// also get lost on the way without a word.
	Outcome read_index(std::string_view context);
	Outcome
	transfer_to(NodeId node); // dropped by others than leaders; given up after an election timeout
	void report_snapshot(NodeId node, bool arrived);
	void report_unreachable(NodeId node);

	// nullopt: nothing to do. Otherwise advance() must follow before the next call.
	[[nodiscard]] std::optional<Ready> ready();
	[[nodiscard]] LightReady advance();
	void applied(Index index); // RawNode::advance_apply_to

	[[nodiscard]] CoreStatus status() const;
	[[nodiscard]] Configuration configuration() const;
	[[nodiscard]] std::optional<Progress> progress(NodeId node) const;

	// Of the election timeouts of the cores that this thread makes from now on. Where it was never
	// called, each core draws its own from the kernel (getrandom).
	static void seed(std::uint64_t seed);

private:
	struct State;
	explicit Core(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::consensus
