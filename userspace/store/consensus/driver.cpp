// What the driver does with each input and each turn of the core; the duties are marked U1 to U8.
#include "store/consensus/driver.h"

#include "base/log.h"
#include "base/text.h"
#include "store/consensus/refutation.h"
#include "store/consensus/split_vote.h"

#include <algorithm>
#include <map>
#include <utility>

namespace neuwerk::consensus {

namespace {

// With a log of huge commands, so many stay behind the applied index.
constexpr Index trailing_entries_min = 8;

Result<> as_result(Core::Outcome outcome)
{
	switch (outcome) {
	case Core::Outcome::accepted:
		return {};
	case Core::Outcome::dropped:
		return fail(ErrorKind::unavailable,
			    "write: there is no leader, or it is handing over: try again");
	case Core::Outcome::unknown_peer:
		return fail(ErrorKind::invalid_argument, "message: of a node that is no member");
	default:
		return fail(ErrorKind::conflict,
			    "members: a change is under way, or this node is not the leader");
	}
}

bool is_alone(const Configuration &members)
{
	return members.voters.size() <= 1 && members.learners.empty() && members.outgoing.empty();
}

} // namespace

struct Driver::State final : CoreStorage {
	State(DriverOptions given, StateMachine &its_machine, DriverOutlet &its_outlet, LogFile its_log)
	    : options(std::move(given)), machine(its_machine), outlet(its_outlet), log(std::move(its_log)),
	      hard(log.hard_state()), split_vote(options.election_ticks), refutation(options.election_ticks)
	{
	}

	// What the core reads.
	HardState hard_state() const override
	{
		return hard;
	}
	Configuration configuration() const override
	{
		return machine.configuration();
	}
	Index first_index() const override
	{
		return log.first_index();
	}
	Index last_index() const override
	{
		return log.last_index();
	}
	std::optional<Term> term_of(Index index) const override
	{
		return log.term_of(index);
	}
	bool read(Index from, Index until, std::uint64_t bytes_max,
		  const std::function<void(LogEntry)> &take) override;
	std::optional<SnapshotInfo> snapshot(Index at_least, NodeId to) override;
	void on_log(bool is_warning, std::string_view line) override;

	Result<> start();
	Result<> turn(Ready ready);
	[[nodiscard]] std::span<const LogEntry> applicable_early(const Ready &ready) const;
	Result<> persist(const Ready &ready, const HardState &next);
	Result<> install(const SnapshotInfo &snapshot, const HardState &next);
	Result<> apply(std::span<const LogEntry> entries);
	Result<> apply_commands(std::span<const LogEntry> entries);
	Result<> apply_configuration(const LogEntry &entry);
	[[nodiscard]] bool must_leave_office() const;
	Result<> leave_office();
	void send(std::vector<Message> messages);
	[[nodiscard]] Result<> agrees_with(const Message &message) const;
	[[nodiscard]] Result<> check_leader(const Message &message, const CoreStatus &now);
	[[nodiscard]] Result<> holds_what_it_says(const Message &message,
						  const std::string &image_path) const;
	Result<> compact();

	DriverOptions options;
	StateMachine &machine;
	DriverOutlet &outlet;
	LogFile log;
	std::optional<Core> core;
	HardState hard; // the core's, mirrored; on disk with the next write
	SplitVote split_vote;
	Refutation refutation;
	NodeId doubted = 0; // a leader whose stream has broken
	std::uint32_t doubt_ticks = 0;
	std::optional<Image> image;
	std::map<std::string, std::string> arriving; // images that messages brought, token → path
	bool wants_image = false;
	std::optional<Error> failure; // of a read in the middle of the core
};

bool Driver::State::read(Index from, Index until, std::uint64_t bytes_max,
			 const std::function<void(LogEntry)> &take)
{
	if (from < log.first_index())
		return false;
	if (auto done = log.read(from, until, bytes_max, take); !done && !failure)
		failure = done.error();
	return !failure;
}

// An image helps only when the log goes on from where it ends, and a node only when it is a member there.
std::optional<SnapshotInfo> Driver::State::snapshot(Index at_least, NodeId to)
{
	if (image && image->index >= at_least && image->index + 1 >= log.first_index() &&
	    image->configuration.holds(to))
		return SnapshotInfo{image->index, image->term, image->configuration, image->sha256};
	wants_image = true;
	return std::nullopt;
}

void Driver::State::on_log(bool is_warning, std::string_view line)
{
	if (is_warning)
		log::warning(text("raft ", log.self(), ": ", line));
}

Result<> Driver::State::start()
{
	auto made = Core::create({.self = log.self(),
				  .heartbeat_ticks = options.heartbeat_ticks,
				  .election_ticks = options.election_ticks,
				  .applied = machine.applied_index()},
				 *this);
	if (!made)
		return std::unexpected(made.error());
	core.emplace(std::move(*made));
	return {};
}

// A leader's appends may leave before they are durable here (Raft dissertation §10.2.1); other messages wait.
Result<> Driver::State::turn(Ready ready)
{
	const HardState next = ready.hard_state.value_or(hard);
	if (!ready.messages_wait)
		send(std::exchange(ready.messages, {}));
	if (ready.snapshot)
		if (auto installed = install(*ready.snapshot, next); !installed)
			return installed;
	if (auto applied = apply(applicable_early(ready)); !applied)
		return applied;
	if (auto persisted = persist(ready, next); !persisted)
		return persisted;
	send(std::move(ready.messages));
	if (auto applied = apply(ready.committed); !applied)
		return applied;
	if (must_leave_office())
		return {}; // the core would abort over the entries of this very turn; settle() drops it
	for (const Read &read : ready.reads)
		outlet.on_read(read.context, read.index);
	LightReady light = core->advance();
	if (light.commit)
		hard.commit = *light.commit; // U2: no later Ready repeats it
	send(std::move(light.messages));
	if (auto applied = apply(light.committed); !applied)
		return applied;
	core->applied(machine.applied_index()); // U3: after the configuration was stored with its index
	return {};
}

// U8: a leader answers committed commands before the fsync of the next ones. The core reports only entries
// that are durable here. A membership change still waits for its commit index to be written (U1).
std::span<const LogEntry> Driver::State::applicable_early(const Ready &ready) const
{
	if (ready.entries.empty() || ready.committed.empty() || core->status().role != Role::leader)
		return {};
	const auto change = std::ranges::find(ready.committed, EntryKind::configuration, &LogEntry::kind);
	return {ready.committed.begin(), change};
}

// U1: entries, term, vote and commit index in one transaction.
Result<> Driver::State::persist(const Ready &ready, const HardState &next)
{
	hard = next;
	hard.commit = std::max(next.commit, log.hard_state().commit);
	const HardState &durable = log.hard_state();
	if (ready.entries.empty() && hard.term == durable.term && hard.vote == durable.vote)
		return {};
	return log.write(hard, ready.entries);
}

// Term and vote first, then the machine, then the log; log_file.h says what a crash in between leaves.
Result<> Driver::State::install(const SnapshotInfo &snapshot, const HardState &next)
{
	const auto path = arriving.find(snapshot.token);
	if (path == arriving.end())
		return fail(ErrorKind::internal, "snapshot: the core installs one that was not received");
	const Applied applied{snapshot.index, snapshot.term};
	if (auto begun = log.begin_install(next, applied); !begun)
		return begun;
	if (auto installed = machine.install(path->second); !installed)
		return installed;
	return log.end_install();
}

Result<> Driver::State::apply(std::span<const LogEntry> entries)
{
	while (!entries.empty() && entries.front().index <= machine.applied_index())
		entries = entries.subspan(1);
	while (!entries.empty()) {
		if (entries.front().kind == EntryKind::configuration) {
			if (auto applied = apply_configuration(entries.front()); !applied)
				return applied;
			entries = entries.subspan(1);
			continue;
		}
		std::size_t count = 0;
		while (count < entries.size() && count < options.files.limits.turn_commands &&
		       entries[count].kind == EntryKind::command)
			count++;
		if (auto applied = apply_commands(entries.first(count)); !applied)
			return applied;
		entries = entries.subspan(count);
	}
	return {};
}

Result<> Driver::State::apply_commands(std::span<const LogEntry> entries)
{
	std::vector<Entry> commands;
	for (const LogEntry &entry : entries) {
		const bool is_no_op = entry.data.size() < proposal_id_bytes;
		commands.push_back({entry.index, entry.term,
				    is_no_op ? std::string_view()
					     : std::string_view(entry.data).substr(proposal_id_bytes)});
	}
	const auto outcomes = machine.apply(commands);
	if (!outcomes)
		return std::unexpected(outcomes.error());
	for (std::size_t i = 0; i < entries.size(); i++)
		if (entries[i].data.size() >= proposal_id_bytes)
			outlet.on_applied(proposal_id_of(entries[i].data), (*outcomes)[i]);
	return {};
}

// From here on this node acts by the new configuration. It must not forget that: the commit index that led to
// it is made durable first (U1), then the machine keeps the configuration with its index (U3).
Result<> Driver::State::apply_configuration(const LogEntry &entry)
{
	if (log.hard_state().commit < entry.index)
		if (auto written = log.write(hard, {}); !written)
			return written;
	const auto configuration = core->apply_change(entry);
	if (!configuration && configuration.error().kind != ErrorKind::conflict)
		return std::unexpected(configuration.error());
	// A change that does not fit changes nothing, on no node.
	const Entry change{entry.index, entry.term, {}, configuration ? &*configuration : nullptr};
	const auto outcome = machine.apply({&change, 1});
	if (!outcome)
		return std::unexpected(outcome.error());
	return {};
}

bool Driver::State::must_leave_office() const
{
	const CoreStatus now = core->status();
	return now.role == Role::leader && !now.is_promotable;
}

// U7: a leader that is no voter any more would abort on the next answer, or answer reads that it must not.
Result<> Driver::State::leave_office()
{
	if (auto durable = machine.make_durable(); !durable)
		return durable;
	if (auto written = log.write(hard, {}); !written)
		return written;
	core.reset();
	return start();
}

void Driver::State::send(std::vector<Message> messages)
{
	for (Message &message : messages)
		outlet.send(std::move(message));
}

// The core aborts when it is told to replace what is committed, and accepts up to there what it need not
// compare.
Result<> Driver::State::agrees_with(const Message &message) const
{
	const auto compare = [&](Index index, Term term) -> Result<> {
		const auto ours = log.term_of(index);
		if (index == 0 || index > hard.commit || !ours || *ours == term)
			return {};
		return fail(ErrorKind::invalid_argument,
			    text("message append of ", message.from, ": entry ", index, " of term ", term,
				 " against a committed one of term ", *ours));
	};
	if (auto fits = compare(message.index, message.log_term); !fits)
		return fits;
	for (const LogEntry &entry : message.entries)
		if (auto fits = compare(entry.index, entry.term); !fits)
			return fits;
	return {};
}

Result<> Driver::State::check_leader(const Message &message, const CoreStatus &now)
{
	const bool is_heartbeat = message.kind == MessageKind::heartbeat;
	if (!is_heartbeat && message.kind != MessageKind::append)
		return {};
	auto fits = is_heartbeat ? validate_indexes(message, now.last_index) : agrees_with(message);
	if (message.term < now.hard.term)
		return fits; // of one that leads no more
	if (!fits)
		refutation.refuted(message, fits.error().what);
	else if (!is_heartbeat || message.commit != 0) // 0: it does not know yet what is here
		refutation.fitted();
	return fits;
}

// Before the core has taken the message: from then on there is no way back, and a peer's mistake would end
// this node.
Result<> Driver::State::holds_what_it_says(const Message &message, const std::string &image_path) const
{
	const SnapshotInfo &said = *message.snapshot;
	const auto refuse = [&message](std::string_view why) {
		return fail(ErrorKind::corrupt,
			    text("image of node ", message.from, ": ", why, ": it is not installed"));
	};
	const auto image = machine.examine(image_path);
	if (!image)
		return refuse(image.error().what);
	if (image->index != said.index || image->term != said.term)
		return refuse(text("it holds index ", image->index, " of term ", image->term,
				   ", its message says ", said.index, " of term ", said.term));
	if (image->configuration != said.configuration)
		return refuse("its members are not those of its message");
	return {};
}

Result<> Driver::State::compact()
{
	const Limits &limits = options.files.limits;
	const Index applied = machine.applied_index();
	const bool heavy = log.data_bytes() > limits.log_bytes_max;
	const Index trailing = heavy ? trailing_entries_min : limits.trailing_entries;
	const Index enough = heavy ? trailing_entries_min : limits.compact_entries;
	if (applied < log.first_index() + trailing + enough)
		return {};
	if (auto durable = machine.make_durable(); !durable)
		return durable;
	log.compact(applied + 1 - trailing);
	return {};
}

Driver::Driver(std::unique_ptr<State> state) : state_(std::move(state)) {}

Driver::~Driver() = default;

Result<std::unique_ptr<Driver>> Driver::open(const DriverOptions &options, StateMachine &machine,
					     DriverOutlet &outlet)
{
	const bool begins = options.files.fresh && options.files.bootstrap;
	if (options.files.adopt && !is_alone(machine.configuration()))
		return fail(ErrorKind::conflict,
			    text("log: ", options.files.log_path,
				 ": this node is a member of a cluster, which knows it by another id"));
	Applied applied{machine.applied_index(), machine.applied_term()};
	if (begins && applied.index == 0)
		applied = {1, 1}; // StateMachine::bootstrap
	auto log = LogFile::open(options.files, applied);
	if (!log)
		return std::unexpected(log.error());
	if (const Configuration alone{.voters = {log->self()}};
	    (begins || options.files.adopt) && machine.configuration() != alone)
		if (auto made = machine.bootstrap(alone); !made)
			return std::unexpected(made.error());
	// Not only when the log was created just now: that start may have ended right after.
	if (options.files.fresh)
		if (auto durable = machine.make_durable(); !durable)
			return std::unexpected(durable.error());
	auto state = std::make_unique<State>(options, machine, outlet, std::move(*log));
	if (auto started = state->start(); !started)
		return std::unexpected(started.error());
	std::unique_ptr<Driver> driver(new Driver(std::move(state)));
	if (auto settled = driver->settle(); !settled)
		return std::unexpected(settled.error());
	return driver;
}

// A process that dies closes its streams. For two election timeouts after that, time passes twice as fast
// until another one leads: a leader that is still there has time for a heartbeat, and the others do not let
// it go.
void Driver::tick()
{
	state_->core->tick();
	if (state_->doubt_ticks != 0) {
		state_->doubt_ticks--;
		if (const NodeId leader = state_->core->status().leader;
		    leader == state_->doubted || leader == 0)
			state_->core->tick();
	}
	state_->refutation.tick();
	if (state_->split_vote.tick(state_->core->status()))
		campaign();
}

// The core would try it for a node that is no voter any more, and abort when it wins.
void Driver::campaign()
{
	if (state_->core->status().is_promotable)
		state_->core->campaign();
}

Result<> Driver::propose(std::span<const Proposal> proposals)
{
	std::vector<std::string> data;
	for (const Proposal &proposal : proposals)
		data.push_back(encode_proposal(proposal.id, proposal.command));
	const std::vector<std::string_view> views(data.begin(), data.end());
	return as_result(state_->core->propose(views));
}

void Driver::expect_proposals()
{
	state_->core->hold_commits(true);
}

Result<> Driver::receive(const Message &message, const std::string &image_path)
{
	const CoreStatus now = state_->core->status();
	if (auto fits = state_->check_leader(message, now); !fits)
		return fits;
	if (auto fine = validate_indexes(message, now.last_index); !fine)
		return fine;
	if (message.kind == MessageKind::snapshot && image_path.empty())
		return fail(ErrorKind::invalid_argument, "message snapshot: its image is missing");
	if (message.snapshot) {
		// The core takes nothing old: not worth reading a whole image.
		const bool is_old = message.term < now.hard.term || message.snapshot->index < now.hard.commit;
		if (auto sound = is_old ? Result<>{} : state_->holds_what_it_says(message, image_path);
		    !sound)
			return sound;
		state_->arriving[message.snapshot->token] = image_path;
	}
	const Result<> done = as_result(state_->core->step(message));
	if (done && message.kind == MessageKind::request_vote_response && message.reject)
		state_->split_vote.on_refusal(message.term, state_->core->status());
	return done;
}

void Driver::read_index(const std::string &context)
{
	state_->core->read_index(context);
}

Result<> Driver::change(std::span<const MemberChange> steps)
{
	return as_result(state_->core->propose_change(steps));
}

Result<> Driver::transfer_to(NodeId node)
{
	if (state_->core->status().role != Role::leader)
		return fail(ErrorKind::conflict, "transfer: this node is not the leader");
	state_->core->transfer_to(node);
	return {};
}

void Driver::report_unreachable(NodeId node)
{
	state_->core->report_unreachable(node);
	if (node != self() && node == state_->core->status().leader) {
		state_->doubted = node;
		state_->doubt_ticks = 2 * state_->options.election_ticks;
	}
}

void Driver::report_snapshot(NodeId node, bool arrived)
{
	state_->core->report_snapshot(node, arrived);
}

void Driver::offer_image(Image image)
{
	state_->image = std::move(image);
	state_->wants_image = false;
}

bool Driver::wants_image() const
{
	return state_->wants_image;
}

Result<> Driver::settle()
{
	State &state = *state_;
	state.core->hold_commits(false);
	while (!state.failure) {
		auto ready = state.core->ready();
		if (!ready)
			break;
		if (auto done = state.turn(std::move(*ready)); !done)
			return done;
		if (state.must_leave_office())
			if (auto left = state.leave_office(); !left)
				return left;
	}
	state.arriving.clear();
	if (state.failure)
		return std::unexpected(*state.failure);
	return {};
}

Result<> Driver::tidy_up(bool idle)
{
	if (auto compacted = state_->compact(); !compacted)
		return compacted;
	const Limits &limits = state_->options.files.limits;
	if (state_->log.wal_pages() >= (idle ? limits.wal_pages_idle : limits.wal_pages_max))
		if (auto moved = state_->log.checkpoint(); !moved)
			return moved;
	return state_->machine.tidy_up(idle);
}

Status Driver::status() const
{
	const CoreStatus core = state_->core->status();
	Status status{.self = state_->log.self(),
		      .role = core.role,
		      .leader = core.leader,
		      .transferee = core.transferee,
		      .term = core.hard.term,
		      .last_index = core.last_index,
		      .commit_index = core.hard.commit,
		      .applied_index = state_->machine.applied_index(),
		      .configuration = state_->machine.configuration()};
	status.log_bytes = state_->log.file_bytes();
	status.standing = standing();
	status.refutation = state_->refutation.proof();
	if (status.role != Role::leader)
		return status;
	const Configuration &all = status.configuration;
	for (const auto *list : {&all.voters, &all.outgoing, &all.learners})
		for (const NodeId node : *list) {
			const auto same = [node](const Status::Member &member) {
				return member.node == node;
			};
			if (const auto progress = state_->core->progress(node);
			    progress && std::ranges::none_of(status.members, same))
				status.members.push_back({node, *progress});
		}
	return status;
}

// Whatever the core holds, only what the log has on disk counts: peers hold this node to it.
Standing Driver::standing() const
{
	const LogFile &log = state_->log;
	const Index commit = std::min(state_->hard.commit, log.last_index());
	Standing standing{.term = log.hard_state().term,
			  .commit = commit,
			  .commit_term = log.term_of(commit).value_or(0),
			  .last_index = log.last_index(),
			  .last_term = log.term_of(log.last_index()).value_or(0),
			  .leader = leader(),
			  .voters = state_->machine.configuration().voters};
	const std::vector<NodeId> &outgoing = state_->machine.configuration().outgoing;
	standing.voters.insert(standing.voters.end(), outgoing.begin(), outgoing.end());
	return standing;
}

NodeId Driver::leader() const
{
	return state_->core->status().leader;
}

NodeId Driver::self() const
{
	return state_->log.self();
}

std::uint64_t Driver::log_write_count() const
{
	return state_->log.write_count();
}

} // namespace neuwerk::consensus
