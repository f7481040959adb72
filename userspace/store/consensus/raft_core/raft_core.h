// The C ABI of raft-rs 0.7: the Raft algorithm as a pure state machine. It keeps no log and no clock, does no
// I/O and owns no thread; everything that it wants is in a struct nw_raft_ready.
//
// src/abi.rs declares the same structs in Rust: change both. Terms are those of the Raft paper. All numbers
// are in the machine's byte order, but for an encoded configuration:
//
//   for each of voters, learners, outgoing voters, learners_next: the count, then the ids, ascending; then
//   auto_leave (0 or 1). Every number is 64 bits, little-endian. No bytes at all: nobody is a member.
//
// One turn, by the thread that owns the node:
//
//   step | propose | tick | …  any number of inputs
//   nw_raft_take_ready         NULL: nothing to do
//   persist                    hard state, entries, snapshot: durable before anything below
//   nw_raft_advance_append     more committed entries and messages, which rest on what was persisted
//   apply, nw_raft_applied     every committed entry, in order; configurations by nw_raft_apply_configuration
//
// Between take_ready and advance_append only apply_configuration, configuration, status and progress may be
// called. Whoever breaks this, passes NULL for a node, or hands over impossible indexes meets an assertion of
// the core: the text goes to the log callback and the process aborts. Nothing unwinds through this ABI.
#pragma once

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct nw_raft; // one node; not thread-safe, bound to no thread

// Borrowed: an argument until the call returns, a result until the next call on the same node.
struct nw_raft_bytes {
	const uint8_t *data; // may be NULL when there are none
	size_t bytes;
};

// How a call went. Unless it says otherwise nothing was changed; nw_raft_last_error has the words.
enum nw_raft_outcome {
	NW_RAFT_OK = 0,
	NW_RAFT_DROPPED = 1,      // no leader, a transfer is under way, or too much is uncommitted: try again
	NW_RAFT_UNKNOWN_PEER = 2, // a response of somebody who is no member (any more)
	NW_RAFT_MALFORMED = 3,    // the argument contradicts itself; a peer that sends it is broken
	NW_RAFT_REFUSED = 4,      // a change that does not fit the configuration as it is
	NW_RAFT_FAILED = 5,       // the core is in an unknown state: never call it again
};

// EntryType of eraftpb.proto; a configuration is a ConfChangeV2. 1, its older form, is never used.
enum nw_raft_entry_kind {
	NW_RAFT_COMMAND = 0, // no data: a new leader's no-op
	NW_RAFT_CONFIGURATION = 2,
};

struct nw_raft_entry {
	uint64_t term, index;
	uint32_t kind; // enum nw_raft_entry_kind
	struct nw_raft_bytes data;
};

// An image of the state machine up to `index`. `token` names it; the core only carries it.
struct nw_raft_snapshot {
	uint64_t index, term; // index 0: there is none
	struct nw_raft_bytes configuration, token;
};

// What nodes send each other; fields that a kind does not use are 0. `kind` is MessageType of eraftpb.proto,
// without those that a node tells only itself (MsgHup 0, MsgBeat 1, MsgUnreachable 10, MsgSnapStatus 11,
// MsgCheckQuorum 12).
struct nw_raft_message {
	uint32_t kind;
	uint32_t reject; // 0 or 1
	uint64_t to, from;
	uint64_t term;     // of the sender; 0 for a forwarded proposal and a forwarded read
	uint64_t log_term; // of the entry at `index`
	uint64_t index;    // before `entries`; or what is accepted; or the sender's last entry
	uint64_t commit, commit_term;
	uint64_t request_snapshot;
	uint64_t reject_hint;
	int64_t priority;
	struct nw_raft_bytes context;        // whose read it is, also in MsgReadIndex and its response
	const struct nw_raft_entry *entries; // of MsgAppend and MsgPropose
	size_t entry_count;
	struct nw_raft_snapshot snapshot; // of MsgSnapshot
};

// The state machine may answer the read of this context once it has applied `index`.
struct nw_raft_read_state {
	uint64_t index;
	struct nw_raft_bytes context;
};

enum nw_raft_role {
	NW_RAFT_FOLLOWER = 0, // a learner is one, too
	NW_RAFT_CANDIDATE = 1,
	NW_RAFT_LEADER = 2,
	NW_RAFT_PRE_CANDIDATE = 3,
};

// What has to be done now. Everything in it is borrowed until the next take_ready or advance_append.
struct nw_raft_ready {
	uint8_t has_role;            // role and leader have changed
	uint8_t has_hard_state;      // term, vote and commit have changed
	uint8_t must_sync;           // entries, a snapshot, term or vote; not for the commit index alone
	uint8_t messages_after_sync; // they may leave only when all this is durable; 0 on a leader
	uint8_t has_commit;          // of advance_append: the commit index; no later hard state repeats it
	uint32_t role;               // enum nw_raft_role
	uint64_t leader;             // 0: not known
	uint64_t term, vote, commit;
	// To append; they replace everything from the first one's index on.
	const struct nw_raft_entry *entries;
	size_t entry_count;
	const struct nw_raft_message *messages;
	size_t message_count;
	const struct nw_raft_entry *committed; // to apply
	size_t committed_count;
	struct nw_raft_snapshot snapshot; // to install, before the entries
	const struct nw_raft_read_state *reads;
	size_t read_count;
};

struct nw_raft_status {
	uint32_t role;       // enum nw_raft_role
	uint32_t in_joint;   // 1: two majorities count
	uint32_t promotable; // 0: no voter, cannot lead (and must not go on leading)
	uint64_t term, vote, commit, applied;
	uint64_t last;                        // index of the last entry, persisted or not
	uint64_t persisted;                   // index up to which entries are known to be durable here
	uint64_t leader;                      // 0: not known
	uint64_t transferee;                  // to whom leadership is being handed; 0: nobody
	uint64_t pending_configuration_index; // above `applied`: a change may be under way
	uint64_t uncommitted_bytes;           // of commands, on a leader
	uint64_t election_timeout_ticks;      // as drawn
};

enum nw_raft_progress_state {
	NW_RAFT_PROBE = 0,     // one message per heartbeat, to find out where the logs part
	NW_RAFT_REPLICATE = 1, // pipelined
	NW_RAFT_SNAPSHOT = 2,  // paused until nw_raft_report_snapshot
};

// What a leader knows about a member.
struct nw_raft_progress {
	uint64_t match, next;      // the last entry that it is known to hold; the next that it is sent
	uint64_t pending_snapshot; // index of the snapshot that it was sent; 0: none
	uint32_t state;            // enum nw_raft_progress_state
	uint32_t recent_active;    // 1: heard of within the last election timeout (with check_quorum)
};

struct nw_raft_options {
	uint64_t id;                // not 0
	uint64_t seed;              // of the election timeouts; different on every node
	uint64_t applied;           // what the state machine has applied
	size_t election_ticks;      // a timeout is drawn from [election_ticks, 2 * election_ticks)
	size_t heartbeat_ticks;     // less than election_ticks
	size_t inflight_messages;   // appends that a follower may lag behind; each up to message_bytes_max
	uint64_t message_bytes_max; // of the entries in one append; a single larger entry goes alone
	uint64_t uncommitted_bytes_max; // more and proposals are dropped
	uint64_t committed_bytes_max;   // of the entries that one ready hands out to apply
	uint8_t check_quorum;           // a leader that hears no majority for an election timeout steps down
	uint8_t pre_vote;               // ask whether an election could be won before starting it
};

// What a callback of the storage found. Only `snapshot` may answer NW_RAFT_NOT_YET.
enum nw_raft_found {
	NW_RAFT_FOUND = 0,
	NW_RAFT_COMPACTED = 1,   // the index lies before what is kept
	NW_RAFT_UNAVAILABLE = 2, // the index lies behind the last one
	NW_RAFT_NOT_YET = 3,     // a snapshot is being made: the core asks again
	NW_RAFT_BROKEN = 4,      // the storage failed: the core aborts the process
};

typedef void (*nw_raft_push)(void *sink, const struct nw_raft_entry *entry); // copies the entry

// The log and the state as they are on disk; called only from inside the calls below. What the callbacks lend
// must live until they are called again. They may not call the core.
struct nw_raft_storage {
	void *context; // first argument of each
	// At create: term, vote, commit index, and the configuration as of the applied index.
	int (*initial)(void *context, uint64_t hard_state[3], struct nw_raft_bytes *configuration);
	// Of the first entry that is kept, and of the last; first = last + 1 when none is.
	uint64_t (*first_index)(void *context);
	uint64_t (*last_index)(void *context);
	// From first_index - 1 to last_index.
	int (*term)(void *context, uint64_t index, uint64_t *term);
	// Those of [low, high), in order, as long as they take no more than bytes_max; at least one.
	int (*entries)(void *context, uint64_t low, uint64_t high, uint64_t bytes_max, nw_raft_push push,
		       void *sink);
	// One of at least request_index, for the member `to`.
	int (*snapshot)(void *context, uint64_t request_index, uint64_t to,
			struct nw_raft_snapshot *snapshot);
	// Info and above (levels of slog: 1 critical, 2 error, 3 warning, 4 info). NULL: nobody listens.
	void (*log)(void *context, uint32_t level, struct nw_raft_bytes text);
};

// Why the last call of this thread that did not return NW_RAFT_OK did not; until its next such call.
struct nw_raft_bytes nw_raft_last_error(void);

// A node as it was when its storage was written, a follower in its term. NULL when the options contradict
// themselves. A stored configuration that cannot be and a commit index outside of [applied, last] abort. What
// the callbacks need outlives the node.
struct nw_raft *nw_raft_create(const struct nw_raft_options *options, const struct nw_raft_storage *storage);
void nw_raft_free(struct nw_raft *node);

void nw_raft_tick(struct nw_raft *node);    // one unit of time has passed
int nw_raft_campaign(struct nw_raft *node); // as if the election timeout had passed

// A message of a peer. Malformed: it contradicts itself or this node, and raft-rs would abort over it or
// remember nonsense (src/admission.rs). Dropped: a proposal or a read that was sent on to a node that does
// not lead.
int nw_raft_step(struct nw_raft *node, const struct nw_raft_message *message);

// Appends all commands to the log or drops all. A follower sends them on to its leader (MsgPropose), where
// they may still be dropped.
int nw_raft_propose(struct nw_raft *node, const struct nw_raft_bytes *commands, size_t count);

// 1: followers learn of what is committed from here on by the next append or heartbeat, and are sent none for
// it alone. 0, as at the beginning: at once.
void nw_raft_hold_commits(struct nw_raft *node, uint32_t hold);

enum nw_raft_change_kind {
	NW_RAFT_ADD_VOTER = 0,
	NW_RAFT_REMOVE = 1,
	NW_RAFT_ADD_LEARNER = 2, // a voter becomes one
};

struct nw_raft_change {
	uint32_t kind; // enum nw_raft_change_kind
	uint64_t node; // not 0
};

enum nw_raft_transition {
	NW_RAFT_AUTOMATIC = 0, // joint when more than one change, left by itself; no change at all: leave now
	NW_RAFT_IMPLICIT = 1,  // joint, left by itself
	NW_RAFT_EXPLICIT = 2,  // joint until another proposal of no changes
};

// Leaders only (dropped elsewhere). Refused when a change is under way, when joint and not leaving, when not
// joint and leaving, and when nobody would be left to vote.
int nw_raft_propose_configuration(struct nw_raft *node, const struct nw_raft_change *changes, size_t count,
				  uint32_t transition);

// A committed entry of kind NW_RAFT_CONFIGURATION takes effect. `configuration` gets what holds from now on.
// Refused (on every node alike) leaves all as it was and is no error of this node.
int nw_raft_apply_configuration(struct nw_raft *node, struct nw_raft_bytes change,
				struct nw_raft_bytes *configuration);
void nw_raft_configuration(struct nw_raft *node, struct nw_raft_bytes *configuration);

// Asks for a read state under this context, which must be unique. Dropped: no leader, or one that has not
// committed anything in its term. May also get lost on the way without a word.
int nw_raft_read_index(struct nw_raft *node, struct nw_raft_bytes context);

// Leaders only (dropped elsewhere); given up after an election timeout.
int nw_raft_transfer_leader(struct nw_raft *node, uint64_t to);

// The fate of a snapshot that was sent: due for each one, or the member hears nothing more.
void nw_raft_report_snapshot(struct nw_raft *node, uint64_t to, uint32_t arrived);
void nw_raft_report_unreachable(struct nw_raft *node, uint64_t to);

const struct nw_raft_ready *nw_raft_take_ready(struct nw_raft *node);
const struct nw_raft_ready *nw_raft_advance_append(struct nw_raft *node);
// Everything up to `index` is applied, and that is stored together with the configuration.
void nw_raft_applied(struct nw_raft *node, uint64_t index);

void nw_raft_get_status(const struct nw_raft *node, struct nw_raft_status *status);
// 0: no member of that id.
int nw_raft_get_progress(const struct nw_raft *node, uint64_t id, struct nw_raft_progress *progress);

#ifdef __cplusplus
}
#endif
