// The engine's thread: turns, time, and the answers.
#include "store/consensus/engine.h"

#include "base/files.h"
#include "base/log.h"
#include "base/text.h"

#include <algorithm>
#include <random>
#include <utility>

namespace neuwerk::consensus {

namespace {

using std::chrono::steady_clock;

constexpr std::uint32_t heartbeat_ticks = 5;
constexpr std::size_t turn_messages = 256;
// After a pause of this many ticks time goes on from now: nobody must be pushed into an election.
constexpr int ticks_late_max = 10;
// A turn that takes this long is reported: heartbeats come late (spec/cluster.md §3.4.1).
constexpr Duration stall = std::chrono::milliseconds(200);

Duration tick_of(const Timing &timing)
{
	return timing.heartbeat / heartbeat_ticks;
}

Error late_error()
{
	return {ErrorKind::unavailable, "write: no majority answered in time; the command may still take "
					"effect: ask before repeating it"};
}

} // namespace

Engine::Engine(Options options, StateMachine &machine)
    : options_(std::move(options)), directory_(directory_of(options_.log_path) + '/'), machine_(machine),
      voice_(options_.voice), notices_([this](Message message) {
	      if (options_.send && voice_.sends(message))
		      options_.send(std::move(message));
      }),
      run_(std::random_device()()), // getrandom
      pace_(options_.timing.heartbeat)
{
}

Engine::~Engine()
{
	stop();
}

Result<> Engine::start()
{
	if (options_.vfs.empty())
		remove_images();
	const auto election_ticks =
		static_cast<std::uint32_t>(options_.timing.election / tick_of(options_.timing));
	auto opened = Driver::open({.files = options_,
				    .heartbeat_ticks = heartbeat_ticks,
				    .election_ticks = std::max(election_ticks, 2 * heartbeat_ticks)},
				   machine_, *this);
	if (!opened)
		return std::unexpected(opened.error());
	driver_ = std::move(*opened);
	if (auto settled = take_office(); !settled)
		return settled;
	publish();
	next_tick_ = steady_clock::now() + tick_of(options_.timing);
	thread_ = std::thread([this] { run(); });
	return {};
}

// A lone voter need not wait for anybody. On a full disk the records can still be read; the term begins with
// the first write that has room.
Result<> Engine::take_office()
{
	if (role_ == Role::leader || status_->configuration.voters.size() > 1)
		return {};
	const Status now = driver_->status();
	if (now.role == Role::leader || now.configuration.voters != std::vector<NodeId>{now.self} ||
	    !now.configuration.outgoing.empty() || !has_room())
		return {};
	driver_->campaign();
	return driver_->settle();
}

void Engine::run()
{
	Turn turn;
	while (next_turn(turn)) {
		auto done = perform(turn);
		if (done)
			done = tidy_up();
		if (!done)
			return give_up(done.error());
		turn = {};
	}
	notices_.send_due(Instant::max());
	answer_unfinished();
}

// What needs a majority may wait for ever: it has until finish_until_. A lone voter finishes its whole queue.
bool Engine::has_finished() const
{
	if (!stopping_ || !tasks_.empty())
		return false;
	const bool is_late = steady_clock::now() >= finish_until_;
	return (waiting_.count() == 0 || is_late) && (commands_.empty() || (is_late && !is_alone()));
}

// What was never proposed surely does not happen; the rest may still be committed by the next leader.
void Engine::answer_unfinished()
{
	std::deque<Queued> queued;
	{
		const std::lock_guard lock(mutex_);
		stopped_ = true;
		queued.swap(commands_);
	}
	for (Queued &each : queued)
		each.done(std::unexpected(stopping_error()));
	waiting_.expire(steady_clock::time_point::max(), late_error());
}

bool Engine::next_turn(Turn &turn)
{
	const bool needs_time = !is_alone() || waiting_.count() != 0 || notices_.next_due() != Instant::max();
	std::unique_lock lock(mutex_);
	const auto has_work = [this] {
		return has_finished() || takes_commands() || !messages_.empty() || !tasks_.empty();
	};
	if (needs_time)
		arrived_.wait_until(lock, std::min(next_tick_, notices_.next_due()), has_work);
	else
		arrived_.wait(lock, has_work);
	if (has_finished())
		return false;
	while (!messages_.empty() && turn.messages.size() < turn_messages) {
		message_bytes_ -= messages_.front().bytes;
		turn.messages.push_back(std::move(messages_.front()));
		messages_.pop_front();
	}
	turn.tasks.assign(std::make_move_iterator(tasks_.begin()), std::make_move_iterator(tasks_.end()));
	tasks_.clear();
	return true;
}

bool Engine::takes_commands() const
{
	return !commands_.empty() && !holds_commands();
}

bool Engine::has_commands() const
{
	const std::lock_guard lock(mutex_);
	return takes_commands();
}

std::vector<Engine::Queued> Engine::take_commands()
{
	const std::lock_guard lock(mutex_);
	std::vector<Queued> taken;
	if (!takes_commands())
		return taken;
	std::size_t bytes = 0;
	while (!commands_.empty() && taken.size() < options_.limits.turn_commands) {
		bytes += commands_.front().command.size();
		if (!taken.empty() && bytes > options_.limits.turn_bytes)
			break;
		command_bytes_ -= commands_.front().command.size();
		taken.push_back(std::move(commands_.front()));
		commands_.pop_front();
	}
	return taken;
}

Result<> Engine::perform(Turn &turn)
{
	pass_time();
	if (auto taken = take_office(); !taken) // before messages: it wins at once, and all has to be on disk
		return taken;
	for (const Task &task : turn.tasks)
		task(true);
	if (task_failure_)
		return std::unexpected(*task_failure_);
	if (has_commands())
		driver_->expect_proposals();
	take_messages(turn.messages);
	tell_next_leader();
	propose_all(take_commands());
	if (auto settled = settle(); !settled)
		return settled;
	notices_.send_due(steady_clock::now());
	for (const Arrived &arrived : turn.messages)
		if (!arrived.image_path.empty())
			remove_file(arrived.image_path);
	publish();
	waiting_.answer_reads(machine_.applied_index());
	// A follower with a full disk takes no entries, so such a read could only time out.
	if (role_ != Role::leader && waiting_.count() != 0 && is_full())
		waiting_.fail_reads_after(
			status_->last_index,
			{ErrorKind::unavailable, "read: the disk of this node is full: ask another node"});
	make_image();
	return {};
}

Result<> Engine::settle()
{
	const std::uint64_t write_count = driver_->log_write_count();
	const auto begin = steady_clock::now();
	auto settled = driver_->settle();
	const auto now = steady_clock::now();
	if (driver_->log_write_count() != write_count) {
		pace_.add(now - begin, now);
		write_times_.add(now - begin);
	}
	if (now - begin < stall)
		return settled;
	stall_count_++;
	log::warning(text("consensus: a turn took ",
			  std::chrono::duration_cast<std::chrono::milliseconds>(now - begin).count(),
			  " ms: is the disk of ", directory_, " slow, or the machine busy?"));
	return settled;
}

void Engine::pass_time()
{
	const auto now = steady_clock::now();
	look_around(now);
	const Duration tick = tick_of(options_.timing);
	if (is_alone() || now > next_tick_ + ticks_late_max * tick)
		next_tick_ = now;
	if (now < next_tick_)
		return;
	for (; next_tick_ <= now; next_tick_ += tick)
		if (!is_alone())
			driver_->tick();
	waiting_.expire(now, late_error());
	for (const std::string &read : waiting_.unanswered())
		ask_for_index(read); // the first may have been lost on its way to the leader
}

void Engine::take_messages(std::vector<Arrived> &messages)
{
	for (const Arrived &arrived : messages) {
		if (declines(arrived.message) || !voice_.takes(arrived.message))
			continue;
		const auto taken = driver_->receive(arrived.message, arrived.image_path);
		if (!taken && taken.error().kind == ErrorKind::corrupt)
			log::error(taken.error().what);
		else if (!taken && taken.error().kind == ErrorKind::invalid_argument)
			log::warning(taken.error().what);
	}
}

void Engine::propose_all(std::vector<Queued> commands)
{
	if (commands.empty())
		return;
	auto admitted = has_room();
	if (!admitted)
		hand_over();
	else if (waiting_.count() + commands.size() > options_.limits.queue_commands)
		admitted = fail(
			ErrorKind::resource_exhausted,
			text("write: ", waiting_.count(), " writes wait for a majority: try again later"));
	std::vector<Driver::Proposal> proposals;
	for (const Queued &queued : commands)
		proposals.push_back({next_id(), queued.command});
	if (admitted)
		admitted = driver_->propose(proposals);
	const auto until = steady_clock::now() + options_.timing.answer;
	for (std::size_t i = 0; i < commands.size(); i++) {
		if (admitted)
			waiting_.add(proposals[i].id.number, std::move(commands[i].done), until);
		else
			commands[i].done(std::unexpected(admitted.error()));
	}
}

void Engine::send(Message message)
{
	notices_.send(std::move(message), steady_clock::now());
}

void Engine::speak(Voice voice)
{
	(void)post([this, voice](bool) { voice_ = voice; });
}

void Engine::on_applied(const ProposalId &id, const Result<Index> &outcome)
{
	if (!driver_ || id.node != driver_->self() || id.run != run_)
		return; // of the log, at the start, or of somebody else
	if (published_index_ != machine_.applied_index())
		publish(); // whoever is answered sees it in status()
	(void)waiting_.answer(id.number, outcome);
}

// Each time under a name of its own: a leader would count the late answers to an earlier heartbeat for a read
// that came after it, and hand out an index that another leader has passed.
void Engine::ask_for_index(const std::string &read)
{
	driver_->read_index(read + encode_proposal(next_id(), {}));
}

void Engine::on_read(const std::string &context, Index index)
{
	waiting_.tell_read(context.substr(0, proposal_id_bytes), index);
}

// Neither compaction nor a checkpoint is worth an end on a full disk: the WAL holds everything meanwhile.
Result<> Engine::tidy_up()
{
	if (is_full())
		return {};
	bool idle = false;
	{
		const std::lock_guard lock(mutex_);
		idle = commands_.empty() && messages_.empty();
	}
	auto tidied = driver_->tidy_up(idle);
	if (!tidied && tidied.error().kind == ErrorKind::resource_exhausted)
		return {};
	return tidied;
}

void Engine::publish()
{
	Status now = driver_->status();
	if (now.leader != 0 && now.transferee == 0)
		holds_until_ = {};
	published_index_ = now.applied_index;
	if (now.leader != 0 && now.leader != leader_)
		leader_change_count_ += std::exchange(leader_, now.leader) != 0;
	if (now.role == Role::leader && role_ != Role::leader)
		leads_since_ = steady_clock::now();
	now.stall_count = stall_count_;
	now.leader_change_count = leader_change_count_;
	now.disk.is_slow = pace_.is_slow();
	now.disk.writes = write_times_;
	const bool is_alone = now.configuration.voters == std::vector<NodeId>{now.self} &&
			      now.configuration.outgoing.empty() && now.configuration.learners.empty();
	auto published = std::make_shared<const Status>(std::move(now));
	{
		const std::lock_guard lock(mutex_);
		role_ = published->role;
		is_alone_ = is_alone;
		status_.swap(published);
	}
	published_.notify_all();
}

void Engine::give_up(const Error &error)
{
	options_.fail_stop(error);
	std::deque<Queued> queued;
	std::deque<Task> tasks;
	{
		const std::lock_guard lock(mutex_);
		failed_ = true;
		queued.swap(commands_);
		tasks.swap(tasks_);
	}
	for (Queued &each : queued)
		each.done(std::unexpected(failed_error()));
	for (const Task &task : tasks)
		task(false);
	waiting_.expire(steady_clock::time_point::max(), failed_error());
}

Result<std::unique_ptr<ConsensusEngine>> open_engine(const Options &options, StateMachine &machine)
{
	auto engine = std::make_unique<Engine>(options, machine);
	if (auto started = engine->start(); !started)
		return std::unexpected(started.error());
	return engine;
}

} // namespace neuwerk::consensus
