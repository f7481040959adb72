// The driver of the core: feeds it, obeys it, and does the duties that raft-rs leaves to its application.
//
//   receive, propose, tick, … ──► settle: one transaction in raft.db ──► apply ──► answers and messages leave
//
// Decision 12 lists duties U1 to U8. Not thread-safe, without a clock, sockets or randomness of its own:
// the engine (engine.h) gives it a thread, the simulator a whole cluster in one.
#pragma once

#include "store/consensus/consensus.h"
#include "store/consensus/core.h"
#include "store/consensus/log_file.h"
#include "store/consensus/message.h"

#include <memory>
#include <span>

namespace neuwerk::consensus {

// Names a proposal in the log, so that its outcome finds whoever waits, on whatever node it was proposed.
// `node` and `run` keep the proposals of a restarted node apart from those before.
struct ProposalId {
	NodeId node = 0;
	std::uint32_t run = 0; // random, of this process
	std::uint32_t number = 0;

	bool operator==(const ProposalId &) const = default;
};

// What a driver says. Called from within settle(), once the turn is durable. Only a leader's appends and
// the outcomes of entries from earlier turns may come before that.
class DriverOutlet {
public:
	virtual ~DriverOutlet() = default;
	virtual void send(Message message) = 0;
	// A command was applied here; `outcome` is the state machine's. Also for proposals of other nodes.
	virtual void on_applied(const ProposalId &id, const Result<Index> &outcome) = 0;
	// Everything up to `index` has to be applied before the read named `context` may be answered.
	virtual void on_read(const std::string &context, Index index) = 0;
};

struct DriverOptions {
	Options files; // all but timing, send, fail_stop and free_bytes; self is set where the log is new
	std::uint32_t heartbeat_ticks = 5, election_ticks = 20;
};

class Driver {
public:
	// `machine` and `outlet` outlive the driver.
	[[nodiscard]] static Result<std::unique_ptr<Driver>>
	open(const DriverOptions &options, StateMachine &machine, DriverOutlet &outlet);
	~Driver();

	// Inputs: they change memory only; settle() makes them happen. Not accepted is no failure of storage:
	// the error says why (unavailable: no leader, or a transfer is under way; conflict: a change is under
	// way).
	void tick();
	void campaign();
	struct Proposal {
		ProposalId id;
		std::string_view command;
	};
	[[nodiscard]] Result<> propose(std::span<const Proposal> proposals);
	// Proposals follow the messages before the next settle(): their appends tell the followers what those
	// messages commit, and none is sent for that alone.
	void expect_proposals();
	// A validated message (message.h). For a snapshot message, `image_path` is the complete image;
	// corrupt: it is damaged, or not what the message says.
	[[nodiscard]] Result<> receive(const Message &message, const std::string &image_path = "");
	void read_index(const std::string &context);
	// Joint where it has more than one step; the joint phase ends by itself.
	[[nodiscard]] Result<> change(std::span<const MemberChange> steps);
	[[nodiscard]] Result<> transfer_to(NodeId node);
	void report_unreachable(NodeId node);
	void report_snapshot(NodeId node, bool arrived); // U6: for every snapshot message that was sent

	// The image that snapshot messages may name from now on.
	void offer_image(Image image);
	// A follower needs an image that is not at hand: make one (StateMachine::make_image) and offer it.
	[[nodiscard]] bool wants_image() const;

	// Runs turns until the core has nothing more to say. A failure is one of storage: end the process.
	[[nodiscard]] Result<> settle();
	// Compacts, checkpoints; work that nobody should wait for. Failures as with settle().
	[[nodiscard]] Result<> tidy_up(bool idle);

	[[nodiscard]] Status status() const;
	[[nodiscard]] Standing standing() const; // but for its life
	[[nodiscard]] NodeId self() const;
	[[nodiscard]] NodeId leader() const;                 // 0: unknown
	[[nodiscard]] std::uint64_t log_write_count() const; // transactions of raft.db

private:
	struct State;
	explicit Driver(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

// How a proposal stands in the log: its id, then the command.
inline constexpr std::size_t proposal_id_bytes = 16;
[[nodiscard]] std::string encode_proposal(const ProposalId &id, std::string_view command);
[[nodiscard]] ProposalId proposal_id_of(std::string_view data); // at least proposal_id_bytes

} // namespace neuwerk::consensus
