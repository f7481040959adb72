// Front door of consensus/: commands go in from any thread, come out committed and in order on every node.
//
//   propose ──► one turn: append to raft.db, one fsync ──► committed ──► StateMachine::apply ──► done
//
// Terms are those of the Raft paper. A standalone node is a cluster of one voter.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "store/consensus/message.h"
#include "store/consensus/state_machine.h"
#include "store/consensus/rollback_recovery.h"
#include "store/consensus/write_times.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::consensus {

struct Status {
	NodeId self = 0;
	Role role = Role::follower;
	NodeId leader = 0;     // 0: unknown
	NodeId transferee = 0; // of a leader: to whom it is handing over; 0: nobody
	Term term = 0;
	Index last_index = 0, commit_index = 0, applied_index = 0;
	Configuration configuration; // as applied
	struct Member {
		NodeId node;
		Progress progress;
	};
	std::vector<Member> members; // on a leader: everybody in the configuration
	std::uint64_t log_bytes = 0;
	std::uint64_t stall_count = 0;         // turns of the engine's thread that took more than 200 ms
	std::uint64_t leader_change_count = 0; // from one leader to another, as seen from here
	struct Disk {
		std::optional<std::uint64_t> free_bytes; // nullopt: unknown
		bool is_slow = false;                    // disk_pace.h
		WriteTimes writes;                       // of the log
	};
	Disk disk;
	Standing standing;           // as peers are told, but for its life
	std::string refutation;      // why this node must have forgotten what it confirmed; empty: it has not
	bool accepts_writes = false; // false: the free-space watermark, no leader, stopping
	std::string detail;          // why not
};

// index: of the entry under which the command took effect. An error is the refusal of the state machine or of
// the engine: unavailable (stopping, no leader, no answer in time: `what` says where the command may still
// commit), resource_exhausted (disk nearly full or the queue is; not proposed), invalid_argument (too large).
using Done = std::function<void(Result<Index>)>;

// Safe from every thread.
class ConsensusEngine {
public:
	virtual ~ConsensusEngine() = default;

	// `done` is called once, on the engine's thread, after this node has applied the command; a command
	// that is refused at once is answered on the caller's thread. It must not block. On a follower the
	// leader is asked.
	virtual void propose(std::string command, Done done) = 0;

	// Linearizable reads: waits until this node has applied everything that was acknowledged before the
	// call (ReadIndex, Raft dissertation §6.4). unavailable: no leader answered in time.
	[[nodiscard]] virtual Result<Index> read_barrier() = 0;

	// What this node has applied survives power loss from here on: for a caller that keeps a copy which
	// must never be ahead of the state machine.
	[[nodiscard]] virtual Result<> make_durable() = 0;

	[[nodiscard]] virtual Status status() const = 0;

	// On the leader. conflict: another change is under way. It took effect when `status` shows it.
	[[nodiscard]] virtual Result<> change_members(std::vector<MemberChange> steps) = 0;
	// 0: to whoever is furthest. It happened when `status` shows another leader.
	[[nodiscard]] virtual Result<> transfer_leadership(NodeId to) = 0;

	// From the transport: a peer's message, validated; of a snapshot message with the
	// path of the complete image, which the engine removes. Dropped when too many wait: Raft sends again.
	virtual void receive(Message message, std::string image_path) = 0;
	virtual void report_unreachable(NodeId node) = 0;
	virtual void report_snapshot(NodeId node, bool arrived) = 0; // for every snapshot, findings U6
	// The image that a snapshot message of this node named; nullopt: gone.
	[[nodiscard]] virtual std::optional<std::string> image_path(const std::string &token) const = 0;
	// Which messages count from now on; first Options::voice.
	virtual void speak(Voice) {}

	// Hands over leadership where it can, refuses new commands, finishes those that it was given (in a
	// cluster for Timing::stop at most), joins the thread.
	virtual void stop() = 0;
};

struct Limits {
	std::size_t queue_commands = 4096;
	std::size_t queue_bytes = std::size_t{64} << 20;         // of commands that wait
	std::size_t queue_messages = 4096;                       // of peers; beyond, they are dropped
	std::size_t queue_message_bytes = std::size_t{64} << 20; // of them; one larger waits alone
	std::size_t turn_commands = 256;                         // commands in one fsync
	std::size_t turn_bytes = std::size_t{4} << 20; // of commands in one fsync; one larger goes alone
	std::size_t command_bytes = std::size_t{8} << 20;
	Index trailing_entries = 1024; // kept in the log behind the applied index
	Index compact_entries = 4096;  // the log is compacted when it is this much longer
	std::uint64_t log_bytes_max = std::uint64_t{64}
				      << 20; // of commands: beyond, all but a few entries go
	int wal_pages_idle = 1000;           // a WAL this long is checkpointed when idle,
	int wal_pages_max = 4096;            // and this long also under load
	// Below: client writes are refused and leadership is handed over; below a quarter of it the entries
	// of a leader are declined, too, until there is room (F8, F9).
	std::uint64_t free_bytes_min = std::uint64_t{256} << 20;
	// Taken from the disk in advance, for the WAL of each of the two files: what has to be written on a
	// disk that others have filled still has room. 0: nothing.
	std::uint64_t wal_reserve_bytes = 0;
};

struct Timing {
	Duration heartbeat = std::chrono::milliseconds(100);
	Duration election = std::chrono::milliseconds(400); // a follower waits 1 to 2 times this
	Duration answer = std::chrono::seconds(5);          // for a command or a read; beyond: unavailable
	Duration stop = std::chrono::seconds(1); // the same once the engine stops and has handed over
};

struct Options {
	std::string log_path; // raft.db
	std::string vfs;      // storage::Options
	// The state machine was never driven by a log, or is a restored copy: raft.db may be missing, and
	// must hold no entry. Otherwise it must be there.
	bool fresh = false;
	// A fresh one founds a cluster: the configuration is itself alone. Otherwise it waits for a leader.
	bool bootstrap = true;
	NodeId self = 0; // 0: whom an existing log names; a new one draws an id
	// A cluster of one goes on under the id `self`, whatever it was before. Refused (conflict) where
	// others are in the configuration: they know this node by its old id.
	bool adopt = false;
	bool synced = true; // false: acknowledged commands may be lost; for tests only
	Limits limits;
	Timing timing;
	// Messages for peers, on the engine's thread; must not block. Empty: nobody is there.
	std::function<void(Message)> send;
	Voice voice = {}; // until speak(); a cluster of one needs nobody's
	// Called when the log or the state machine cannot be written; must not return, since nobody may carry
	// on with a half-written log: the next start decides. (Where a test returns, the engine refuses
	// everything from then on.)
	std::function<void(const Error &)> fail_stop;
	// Bytes that are free for `directory`; empty: statvfs. nullopt: unknown, which refuses nothing.
	std::function<std::optional<std::uint64_t>(const std::string &directory)> free_bytes;
};

// Nobody else may use the files meanwhile. Opens or creates raft.db, checks that the log is contiguous and
// every CRC fits, and applies what is committed but not applied; a lone voter is the leader on return. Fails
// with corrupt, naming the file, when the log does not fit itself or the state machine (a log that begins
// behind the applied index + 1; a state machine that is ahead of a log that should hold it).
[[nodiscard]] Result<std::unique_ptr<ConsensusEngine>> open_engine(const Options &options,
								   StateMachine &machine);

} // namespace neuwerk::consensus
