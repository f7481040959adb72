// One machine of a simulated cluster: a disk that loses power, a state machine, a driver, and its deaths.
#pragma once

#include "store/consensus/driver.h"
#include "powerloss/power_disk.h"
#include "simulator/rollback_detection.h"
#include "simulator/software.h"
#include "simulator/trace.h"
#include "simulator/witness.h"

#include <deque>
#include <functional>

namespace neuwerk::simulator {

class Node;

// The bytes of an image on their way.
using ImageBytes = std::shared_ptr<const std::string>;

// Where a node stands: what it says leaves through here.
class Surroundings {
public:
	virtual ~Surroundings() = default;
	virtual void on_message(Node &node, consensus::Message message, ImageBytes image) = 0;
	// A proposal of this process was applied here.
	virtual void on_answer(Node &node, std::uint32_t number, const Result<Index> &outcome) = 0;
	// Everything that the read needs is applied here; its index.
	virtual void on_read(Node &node, const std::string &context, Index index) = 0;
};

struct NodeOptions {
	NodeId id = 0;
	std::uint64_t disk_seed = 0;
	consensus::Limits limits;
	bool bootstrap = false; // the first of a cluster: alone
	std::uint32_t heartbeat_ticks = 5, election_ticks = 20;
	// Now and then, as an engine does that has more at hand: proposals, further messages.
	bool holds_commits = false, gathers = false;
	// Who it is to the witness; 0: as it is to the others. Not so where two machines run from one disk.
	NodeId body = 0;
	// Its members remember each other's lives; else nobody's disk may be set back.
	bool remembers = false;
};

// The whole disk of a machine at some moment, and what was known of it then.
struct DiskCopy {
	powerloss::PowerDisk::Image disk, files;
	Witness::Member witnessed;
	Marks marks;
	std::map<NodeId, Marks> heard; // by the machine, of others
};

class Node final : private consensus::DriverOutlet {
public:
	Node(const NodeOptions &options, std::unique_ptr<Software> software, Surroundings &surroundings,
	     Witness &witness, const Trace &trace);
	~Node() override;

	// Before the first start: a member of a cluster that begins with this configuration.
	void begin_with(const Configuration &configuration);
	// The process starts on what the last death left. It may die again at once where the disk strikes.
	void start(std::uint32_t run, Instant now = {});
	// The same where a refusal is no surprise: it is the error.
	[[nodiscard]] Result<> try_to_start(std::uint32_t run, Instant now = {});
	// The process ends in order.
	void shut_down();
	enum class Loss { process, power }; // of memory; or of what was not fsynced, too
	void crash(Loss loss);
	// It ends itself: its disk failed under it, or it is wrong, and that is an accusation.
	void die_of(std::string_view what, const Error &error);
	// The disk strikes at the `calls`-th changing call from now; what the process that dies of it leaves.
	void strike_after(std::uint64_t calls, powerloss::Fault fault, Loss loss);
	// Of a running machine, as hypervisors make them; or of one that has shut down.
	[[nodiscard]] DiskCopy copy_disk();
	// Its process is dead.
	void put_back(const DiskCopy &copy);

	[[nodiscard]] bool is_up() const
	{
		return driver_ != nullptr;
	}
	[[nodiscard]] bool is_leader() const
	{
		return is_up() && status_.role == consensus::Role::leader;
	}
	[[nodiscard]] NodeId id() const
	{
		return options_.id;
	}
	[[nodiscard]] NodeId body() const
	{
		return options_.body != 0 ? options_.body : options_.id;
	}
	[[nodiscard]] std::uint32_t run() const
	{
		return run_;
	}
	// What it last said may be less than what its disk holds.
	[[nodiscard]] bool died_in_turn() const
	{
		return died_in_turn_;
	}
	[[nodiscard]] const consensus::Status &status() const // after the last turn
	{
		return status_;
	}
	[[nodiscard]] Machine &machine()
	{
		return *machine_;
	}
	[[nodiscard]] Software &software()
	{
		return *software_;
	}

	// Inputs from now on are one turn, which ends with settle(); none may bring an image.
	void gather()
	{
		gathers_ = true;
	}
	void settle();

	// Each of these is a turn, on a node that is up; it may die in it. An error refuses the input.
	void tick();
	void campaign();
	void deliver(const consensus::Message &message, const ImageBytes &image);
	Result<> propose(std::uint32_t number, const std::string &command);
	void read(const std::string &context);
	Result<> change(std::span<const consensus::MemberChange> steps);
	Result<> transfer_to(NodeId node);
	void report_unreachable(NodeId node);
	void report_snapshot(NodeId node, bool arrived);
	// Makes an image where a member waits for one.
	[[nodiscard]] bool wants_image() const;
	void make_image();
	// Compaction and checkpoints.
	void tidy_up(bool idle);
	// The first words of two processes, before any message counts between them: what the peer remembers.
	[[nodiscard]] consensus::Remembered memory_of(NodeId peer) const
	{
		return recollection_ ? recollection_->of(peer) : consensus::Remembered{};
	}
	void hear_memory(NodeId peer, const consensus::Remembered &remembered, Instant now);
	// Whether it would say it again.
	[[nodiscard]] bool stands_by(const consensus::Message &message) const
	{
		return !recollection_ || recollection_->voice().sends(message);
	}
	// Now and then: how a peer stands that has heard what this node remembers of it.
	[[nodiscard]] consensus::Standing standing() const;
	void hear_standing(const Node &peer, Instant now);
	// Time for what it makes of all that.
	void recollect(Instant now);
	[[nodiscard]] const Recollection *recollection() const // nullptr: it does not remember
	{
		return recollection_ ? &*recollection_ : nullptr;
	}
	[[nodiscard]] Marks marks() const;

	// The rest of the process does what it has to do.
	void run_software()
	{
		software_->step(*this);
	}

	powerloss::PowerDisk disk;

private:
	class WatchedMachine;

	void send(consensus::Message message) override;
	void on_applied(const consensus::ProposalId &id, const Result<Index> &outcome) override;
	void on_read(const std::string &context, Index index) override;

	Result<> turn(const std::function<Result<>(consensus::Driver &)> &input, bool is_last = true);
	void end_turn();
	void forget_process();
	void find_out(std::string_view why);
	[[nodiscard]] Result<> open();
	[[nodiscard]] ImageBytes image_named(const consensus::Message &message);

	NodeOptions options_;
	Surroundings &surroundings_;
	Witness &witness_;
	const Trace &trace_;
	std::optional<Recollection> recollection_;
	std::uint64_t starts_ = 0; // of this disk
	std::unique_ptr<Software> software_;
	std::unique_ptr<Machine> machine_;
	std::unique_ptr<WatchedMachine> watched_;
	std::unique_ptr<consensus::Driver> driver_;
	consensus::Status status_;
	std::uint32_t run_ = 0;
	Loss loss_ = Loss::process;
	bool died_in_turn_ = true; // or has never lived
	bool gathers_ = false;
	bool has_lived_ = false;
	std::deque<std::pair<std::string, ImageBytes>>
		images_; // that snapshot messages may name: token, bytes
	struct Waiting {
		std::string context;
		Index index;
	};
	std::vector<Waiting> reads_; // answered, but not applied so far yet
	std::uint64_t image_number_ = 0;
};

} // namespace neuwerk::simulator
