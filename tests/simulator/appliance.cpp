// The life of an appliance's process: enforce, open, hear, write, die.
#include "simulator/appliance.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::simulator {

using daemon::PolicyController;

namespace {

constexpr std::int64_t unix_epoch_ms = 1'800'000'000'000; // 2027-01-15T08:00:00Z
constexpr std::uint64_t control_period_ms = 200;          // as in daemon/daemon.cpp
constexpr std::uint64_t answer_limit_ms = 5000;           // consensus::Timing::answer
constexpr std::size_t orders_max = 8;
constexpr std::uint32_t own_numbers = 1u << 31; // of proposals; clients count from 1
constexpr const char *version_key = "policy/version";

} // namespace

struct Appliance::Process {
	explicit Process(Appliance &appliance)
	    : copy(appliance.files_, "/s"),
	      control({.enforcer = appliance.corridor_,
		       .copy = copy,
		       .files = appliance.files_,
		       .generations = generations,
		       .clock = appliance.clock_,
		       .now_ms = [&appliance] { return appliance.unix_ms(); },
		       .leads = [&appliance] { return appliance.leads_; },
		       .wait_for = [&appliance](const auto &answer) { return appliance.wait_for(answer); }})
	{
	}

	daemon::Generations generations;
	daemon::PolicyFileCache copy;
	PolicyController control;
	StoreMachine *machine = nullptr;
	std::optional<daemon::PolicyRecords> repository;
	std::shared_ptr<state::Store::Watch> everything, policy;
	bool is_open = false; // the repository: from here on there is a control thread
	bool is_over = false;

	bool has_news = false; // the watcher has told the control thread
	std::uint64_t next_tick_ms = 0;
	bool is_tick_ordered = false;
	std::deque<Order> orders;
	bool is_turn_lent = false; // by the order that is under way

	// The write that it waits for.
	struct Written {
		std::string command;
		std::uint32_t number = 0; // 0: not proposed yet
		std::uint64_t deadline_ms = 0;
		std::optional<Result<Index>> outcome;
	};
	std::optional<Written> written;
	std::uint32_t last_number = own_numbers;

	// What its watcher and its reader know.
	std::map<std::string, std::string> heard;
	Index heard_index = 0;
	std::uint64_t read_revision = 0, enforced_revision = 0;
	std::uint64_t copied_revision = 0; // that the start enforced; 0: none, or looked at
};

Appliance::Appliance(Cluster &cluster, PolicyLedger &ledger)
    : cluster_(cluster), ledger_(ledger), clock_(cluster)
{
}

Appliance::~Appliance() = default;

std::int64_t Appliance::unix_ms() const
{
	return unix_epoch_ms + static_cast<std::int64_t>(cluster_.now_ms) + clock_offset_ms_;
}

// First of all the copy of the policy is enforced, whatever becomes of the records.
Result<std::unique_ptr<Machine>> Appliance::open(powerloss::PowerDisk &disk)
{
	process_ = std::make_unique<Process>(*this);
	if (auto started = process_->control.start(daemon::two_arm(), daemon::two_ports()); !started)
		return std::unexpected(started.error());
	if (const auto copy = process_->copy.load(); copy && *copy)
		process_->copied_revision = ledger_.first_revision_of(mark_of(**copy));
	auto machine = StoreMachine::open(
		disk, {.now_ms = [this] { return unix_ms(); },
		       .propose = [this](std::string command,
					 const auto &done) { propose(std::move(command), done); }});
	if (!machine)
		return std::unexpected(machine.error());
	process_->machine = machine->get();
	state::Store &store = (*machine)->store();
	process_->everything = store.watch("", [this](const auto &changes) { hear(changes); });
	const auto records = store.list("");
	if (!records)
		return std::unexpected(records.error());
	for (const state::Record &record : *records) {
		process_->heard[record.key] = record.value;
		ledger_.on_record(self_, record.key, record.value);
	}
	return std::unique_ptr<Machine>(std::move(*machine));
}

// Whoever waits for an answer gets one, and finds nothing that still works.
void Appliance::on_end(bool loses_power)
{
	if (!process_)
		return;
	process_->is_over = true;
	corridor_.prepare_fails = corridor_.flip_fails = corridor_.configure_fails = true;
	files_.disk_is_full = true;
	while (strand_.is_busy())
		strand_.resume();
	process_.reset();
	corridor_.prepare_fails = corridor_.flip_fails = corridor_.configure_fails = false;
	files_.disk_is_full = false;
	leads_ = false;
	if (!loses_power)
		return;
	corridor_ = daemon::FakeEnforcer();
	enforced_count_ = 0;
}

void Appliance::hear(const std::vector<state::Change> &changes)
{
	Process &process = *process_;
	const Index index = changes.front().index;
	if (index <= process.heard_index)
		cluster_.witness.accuse(text("a watcher on node ", self_, " hears of entry ", index,
					     " after ", process.heard_index));
	process.heard_index = index;
	for (const state::Change &change : changes) {
		if (!change.value) {
			process.heard.erase(change.key);
			continue;
		}
		process.heard[change.key] = *change.value;
		ledger_.on_record(self_, change.key, *change.value);
	}
}

// As PolicyWriter does it; whoever gets the turn first has it.
Result<> Appliance::wait_for(const std::function<Result<>()> &answer)
{
	if (!strand_.is_running()) {
		cluster_.witness.accuse(text("the control thread of node ", self_, " waits for the records"));
		return fail(ErrorKind::unavailable, "nobody works meanwhile");
	}
	Process &process = *process_;
	process.is_turn_lent = true;
	strand_.pause();
	auto answered = answer();
	process.is_turn_lent = false;
	return answered;
}

// Called by the Store for an order: step() takes it from here.
void Appliance::propose(std::string command, const consensus::Done &done)
{
	if (!process_->is_over) {
		process_->written = Process::Written{.command = std::move(command)};
		strand_.pause();
	}
	const auto written = std::exchange(process_->written, std::nullopt);
	if (process_->is_over)
		return done(fail(ErrorKind::unavailable, "stopping"));
	done(*written->outcome);
}

bool Appliance::on_answer(std::uint32_t number, const Result<Index> &outcome)
{
	if (number < own_numbers)
		return false;
	if (process_ && process_->written && process_->written->number == number)
		process_->written->outcome = outcome;
	return true;
}

// Whether the order may go on.
bool Appliance::carry_write(Node &node)
{
	Process::Written &written = *process_->written;
	if (written.number == 0) {
		written.number = ++process_->last_number;
		written.deadline_ms = cluster_.now_ms + answer_limit_ms;
		const auto accepted = node.propose(written.number, written.command);
		if (!process_)
			return false; // it died of it
		if (!accepted)
			written.outcome = std::unexpected(accepted.error());
	}
	if (!written.outcome && cluster_.now_ms > written.deadline_ms)
		written.outcome = fail(ErrorKind::unavailable, "no answer in time: it may still be written");
	return written.outcome.has_value();
}

void Appliance::step(Node &node)
{
	self_ = node.id();
	leads_ = node.is_leader();
	const bool is_turn_free = process_->is_open && (!strand_.is_busy() || process_->is_turn_lent);
	if (is_turn_free && cluster_.once_in(2)) // which thread runs is up to the system
		run_control();
	else
		run_orders(node);
	if (process_ && process_->machine->failure())
		node.die_of("an order", Error(*process_->machine->failure()));
	if (process_)
		look(node.id());
}

// As Daemon and daemon::Node have it on the control thread.
void Appliance::run_control()
{
	Process &process = *process_;
	if (std::exchange(process.has_news, false))
		process.control.repository_changed();
	if (cluster_.now_ms < process.next_tick_ms)
		return;
	process.next_tick_ms = cluster_.now_ms + control_period_ms;
	process.control.retry();
	if (std::exchange(process.is_tick_ordered, true))
		return;
	process.orders.emplace_back([&process](PolicyController &control) {
		process.is_tick_ordered = false;
		control.tick();
	});
}

void Appliance::run_orders(Node &node)
{
	Process &process = *process_;
	if (strand_.is_busy()) {
		if (!process.written || carry_write(node))
			strand_.resume();
		return;
	}
	if (!process.is_open)
		return open_repository();
	if (process.orders.empty())
		return;
	Order order = std::move(process.orders.front());
	process.orders.pop_front();
	strand_.run([&process, order = std::move(order)] { order(process.control); });
}

void Appliance::open_repository()
{
	Process &process = *process_;
	if (process.machine->applied_index() == 0)
		return; // a newcomer waits for the records
	process.repository.emplace(process.machine->store());
	process.policy = process.machine->store().watch(
		"policy/", [&process](const auto &) { process.has_news = true; });
	strand_.run([&process] {
		(void)process.control.open_repository(*process.repository);
		process.is_open = true;
	});
}

bool Appliance::ask(Order order)
{
	if (!process_ || !process_->is_open || process_->orders.size() >= orders_max)
		return false;
	process_->orders.push_back(std::move(order));
	return true;
}

void Appliance::look(NodeId node)
{
	for (; enforced_count_ < corridor_.published.size(); enforced_count_++) {
		const std::string mark = mark_of(corridor_.published[enforced_count_]);
		cluster_.trace.say("node ", node, " enforces ", mark);
		ledger_.on_enforced(node, mark);
	}
	const daemon::PolicyStatus status = process_->control.status();
	if (process_->is_open)
		if (const auto copied = std::exchange(process_->copied_revision, 0); status.revision < copied)
			cluster_.witness.accuse(text("node ", node, " restarts with the policy of revision ",
						     copied, ", and goes back to ", status.revision));
	const std::uint64_t enforced = status.enforced_revision;
	if (enforced < process_->enforced_revision)
		cluster_.witness.accuse(text("node ", node, " enforces revision ", enforced, " after ",
					     process_->enforced_revision));
	process_->enforced_revision = enforced;
	if (cluster_.once_in(20))
		read(node);
}

void Appliance::read(NodeId node)
{
	const auto version = process_->machine->store().get(version_key);
	if (!version)
		return; // its disk failed; the next turn will see that
	const std::uint64_t revision = *version ? (*version)->revision : 0;
	if (revision < process_->read_revision)
		cluster_.witness.accuse(text("a reader on node ", node, " sees revision ", revision,
					     " after ", process_->read_revision));
	process_->read_revision = revision;
}

std::string Appliance::waits_for() const
{
	if (!process_ || !process_->is_open)
		return "the records are not open";
	const daemon::PolicyStatus status = process_->control.status();
	if (strand_.is_busy() || !process_->orders.empty() || process_->has_news)
		return "there is an order or news";
	if (status.pending || status.enforced_revision != ledger_.newest())
		return text("enforces revision ", status.enforced_revision, " instead of ", ledger_.newest(),
			    status.last_error.empty() ? "" : ": ", status.last_error);
	return "";
}

void Appliance::judge(NodeId node)
{
	if (const std::string mark = mark_of(corridor_.published.back()); mark != ledger_.newest_mark())
		cluster_.witness.accuse(
			text("node ", node, " enforces ", mark, " in the end, not ", ledger_.newest_mark()));
	const auto records = process_->machine->store().list("");
	std::map<std::string, std::string> held;
	if (records)
		for (const state::Record &record : *records)
			held[record.key] = record.value;
	if (held != process_->heard)
		cluster_.witness.accuse(text("a watcher on node ", node, " has missed a change: it knows ",
					     process_->heard.size(), " records of ", held.size()));
}

} // namespace neuwerk::simulator
