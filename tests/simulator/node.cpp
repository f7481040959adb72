// The turns of a node, its deaths and its starts.
#include "simulator/node.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::simulator {

using consensus::Driver;
using consensus::Message;

namespace {

// Images that may still be named by messages when a new one is offered.
constexpr std::size_t images_kept_count = 2;

} // namespace

// The machine as the driver sees it, with the witness in between.
class Node::WatchedMachine final : public consensus::StateMachine {
public:
	WatchedMachine(Machine &machine, Witness &witness, NodeId node)
	    : machine_(machine), witness_(witness), node_(node)
	{
	}
	Index applied_index() const override
	{
		return machine_.applied_index();
	}
	Term applied_term() const override
	{
		return machine_.applied_term();
	}
	const Configuration &configuration() const override
	{
		return machine_.configuration();
	}
	Result<std::vector<Result<Index>>> apply(std::span<const consensus::Entry> entries) override
	{
		for (const consensus::Entry &entry : entries)
			witness_.on_entry(node_, entry);
		return machine_.apply(entries);
	}
	Result<> make_durable() override
	{
		return machine_.make_durable();
	}
	Result<> bootstrap(const Configuration &configuration) override
	{
		witness_.on_bootstrap(configuration);
		return machine_.bootstrap(configuration);
	}
	Result<consensus::Image> make_image(const std::string &path) override
	{
		return machine_.make_image(path);
	}
	Result<consensus::Image> examine(const std::string &image_path) const override
	{
		return machine_.examine(image_path);
	}
	Result<> install(const std::string &image_path) override
	{
		return machine_.install(image_path);
	}
	Result<> tidy_up(bool idle) override
	{
		return machine_.tidy_up(idle);
	}

private:
	Machine &machine_;
	Witness &witness_;
	NodeId node_;
};

Node::Node(const NodeOptions &options, std::unique_ptr<Software> software, Surroundings &surroundings,
	   Witness &witness, const Trace &trace)
    : disk(options.disk_seed), options_(options), surroundings_(surroundings), witness_(witness),
      trace_(trace), software_(std::move(software))
{
	constexpr Duration tick = std::chrono::milliseconds(20);
	if (options_.remembers)
		recollection_.emplace(disk, options_.id, options_.election_ticks * tick);
}

Node::~Node()
{
	disk.stop();
	forget_process();
	// Every connection is closed now, and the disk may go.
}

void Node::begin_with(const Configuration &configuration)
{
	auto machine = software_->open(disk);
	const auto begun = machine ? (*machine)->bootstrap(configuration) : std::unexpected(machine.error());
	if (!begun)
		witness_.accuse(text("node ", id(), " cannot begin: ", begun.error().what));
	software_->on_end(false);
}

void Node::start(std::uint32_t run, Instant now)
{
	if (auto started = try_to_start(run, now); !started)
		die_of("start", started.error());
}

Result<> Node::try_to_start(std::uint32_t run, Instant now)
{
	if (has_lived_ && loss_ == Loss::power)
		disk.restart_after_power_loss();
	else if (has_lived_)
		disk.restart_after_kill();
	run_ = run;
	trace_.say("node ", id(), " starts");
	has_lived_ = true;
	starts_++;
	if (recollection_)
		recollection_->begin(run, now);
	if (auto opened = open(); !opened) {
		died_in_turn_ = true;
		crash(loss_);
		return opened;
	}
	status_ = driver_->status();
	if (recollection_)
		recollection_->raise_voice(status_.configuration, now);
	if (driver_->self() != id())
		witness_.accuse(text("node ", id(), " restarts as ", driver_->self()));
	witness_.on_start(body(), status_, died_in_turn_);
	died_in_turn_ = false;
	end_turn();
	return {};
}

Result<> Node::open()
{
	auto machine = software_->open(disk);
	if (!machine)
		return std::unexpected(machine.error());
	machine_ = std::move(*machine);
	watched_ = std::make_unique<WatchedMachine>(*machine_, witness_, body());
	consensus::DriverOptions options;
	options.files.log_path = "/raft.db";
	options.files.vfs = disk.vfs();
	options.files.fresh = machine_->fresh();
	options.files.bootstrap = options_.bootstrap;
	options.files.self = id();
	options.files.limits = options_.limits;
	options.heartbeat_ticks = options_.heartbeat_ticks;
	options.election_ticks = options_.election_ticks;
	auto driver = Driver::open(options, *watched_, *this);
	if (!driver)
		return std::unexpected(driver.error());
	driver_ = std::move(*driver);
	return {};
}

void Node::crash(Loss loss)
{
	trace_.say("node ", id(), loss == Loss::power ? " loses power" : " is killed");
	disk.stop();
	loss_ = loss;
	forget_process();
}

void Node::shut_down()
{
	loss_ = Loss::process;
	forget_process();
	disk.stop();
}

void Node::forget_process()
{
	software_->on_end(loss_ == Loss::power);
	driver_.reset();
	watched_.reset();
	machine_.reset();
	images_.clear();
	reads_.clear();
	gathers_ = false;
}

void Node::strike_after(std::uint64_t calls, powerloss::Fault fault, Loss loss)
{
	disk.strike_after(calls, fault);
	loss_ = loss;
}

void Node::die_of(std::string_view what, const Error &error)
{
	trace_.say("node ", id(), " ends: ", what, ": ", error.what);
	if (!disk.has_struck())
		witness_.accuse(text("node ", id(), " ends without a fault: ", what, ": ", error.what));
	died_in_turn_ = true;
	witness_.on_death_in_turn(body());
	crash(loss_);
}

Result<> Node::turn(const std::function<Result<>(Driver &)> &input, bool is_last)
{
	auto accepted = input(*driver_);
	if (gathers_ || !is_last)
		return accepted;
	if (auto settled = driver_->settle(); !settled)
		die_of("a turn", settled.error());
	else
		end_turn();
	return accepted;
}

void Node::settle()
{
	gathers_ = false;
	(void)turn([](Driver &) -> Result<> { return {}; });
}

void Node::end_turn()
{
	status_ = driver_->status();
	witness_.on_turn(body(), run_, status_, *machine_);
	if (const auto digest = machine_->digest())
		witness_.on_digest(body(), machine_->applied_index(), *digest);
	for (std::size_t i = 0; i < reads_.size();) {
		if (reads_[i].index > machine_->applied_index()) {
			i++;
			continue;
		}
		const Waiting read = std::exchange(reads_[i], reads_.back());
		reads_.pop_back();
		surroundings_.on_read(*this, read.context, read.index);
	}
}

void Node::send(Message message)
{
	if (recollection_ && !recollection_->voice().sends(message))
		return;
	witness_.on_send(body(), message);
	if (trace_.is_on())
		trace_.say("send ", to_text(message));
	ImageBytes image = message.snapshot ? image_named(message) : nullptr;
	surroundings_.on_message(*this, std::move(message), std::move(image));
}

ImageBytes Node::image_named(const Message &message)
{
	for (const auto &[token, bytes] : images_)
		if (token == message.snapshot->token)
			return bytes;
	witness_.accuse(text("node ", id(), " names an image that it does not have"));
	return nullptr;
}

void Node::on_applied(const consensus::ProposalId &proposal, const Result<Index> &outcome)
{
	if (proposal.node == id() && proposal.run == run_ && !software_->on_answer(proposal.number, outcome))
		surroundings_.on_answer(*this, proposal.number, outcome);
}

void Node::on_read(const std::string &context, Index index)
{
	reads_.push_back({context, index});
}

void Node::tick()
{
	(void)turn([](Driver &driver) -> Result<> {
		driver.tick();
		return {};
	});
}

void Node::campaign()
{
	(void)turn([](Driver &driver) -> Result<> {
		driver.campaign();
		return {};
	});
}

void Node::deliver(const Message &message, const ImageBytes &image)
{
	if (recollection_ && !recollection_->voice().takes(message))
		return;
	if (trace_.is_on())
		trace_.say("take ", to_text(message));
	if (auto valid = validate(message, message.from, driver_->self()); !valid) {
		trace_.say("     refused: ", valid.error().what);
		// A late one of another term may look odd, and so may an answer to what this node said before
		// it died.
		const bool is_late =
			message.term < status_.term ||
			(message.kind == consensus::MessageKind::append_response && !is_leader());
		if (!is_late)
			witness_.accuse(
				text("node ", id(), " refuses an honest message: ", valid.error().what));
		return;
	}
	std::string path;
	if (image) {
		path = text("/arrived-", ++image_number_);
		disk.write_file(path, *image);
	}
	const bool is_vote = message.kind == consensus::MessageKind::request_vote_response && !message.reject;
	if (const auto now = is_vote ? driver_->status() : consensus::Status{};
	    now.role == consensus::Role::candidate && now.term == message.term)
		witness_.on_vote_counted(message.from, message.term, body());
	const Index applied = machine_->applied_index();
	const bool is_last = image || !options_.gathers || message.index % 4 != 3;
	const auto taken = turn(
		[&](Driver &driver) -> Result<> {
			if (options_.holds_commits && message.index % 2 == 0)
				driver.expect_proposals();
			return driver.receive(message, path);
		},
		is_last);
	if (!taken)
		trace_.say("     not taken: ", taken.error().what);
	if (!taken && taken.error().kind == ErrorKind::corrupt && !disk.has_struck())
		witness_.accuse(text("node ", id(), " refuses an honest image: ", taken.error().what));
	if (!image)
		return;
	disk.remove_file(path);
	if (is_up() && machine_->applied_index() != applied)
		witness_.on_installed(body(), *message.snapshot, *machine_);
}

Result<> Node::propose(std::uint32_t number, const std::string &command)
{
	const Driver::Proposal proposal{{id(), run_, number}, command};
	return turn([&](Driver &driver) -> Result<> { return driver.propose({&proposal, 1}); });
}

void Node::read(const std::string &context)
{
	(void)turn([&](Driver &driver) -> Result<> {
		driver.read_index(context);
		return {};
	});
}

Result<> Node::change(std::span<const consensus::MemberChange> steps)
{
	return turn([&](Driver &driver) { return driver.change(steps); });
}

Result<> Node::transfer_to(NodeId node)
{
	return turn([&](Driver &driver) { return driver.transfer_to(node); });
}

void Node::report_unreachable(NodeId node)
{
	(void)turn([&](Driver &driver) -> Result<> {
		driver.report_unreachable(node);
		return {};
	});
}

void Node::report_snapshot(NodeId node, bool arrived)
{
	(void)turn([&](Driver &driver) -> Result<> {
		driver.report_snapshot(node, arrived);
		return {};
	});
}

bool Node::wants_image() const
{
	return is_up() && driver_->wants_image();
}

void Node::make_image()
{
	const std::string path = text("/image-", ++image_number_);
	auto image = machine_->make_image(path);
	if (!image)
		return die_of("an image", image.error());
	witness_.on_image(body(), *image);
	const auto bytes = disk.read_file(path);
	disk.remove_file(path); // the surroundings carry its bytes
	images_.emplace_back(image->sha256, std::make_shared<const std::string>(*bytes));
	if (images_.size() > images_kept_count)
		images_.pop_front();
	trace_.say("node ", id(), " offers an image of index ", image->index);
	(void)turn([&](Driver &driver) -> Result<> {
		driver.offer_image(*image);
		return {};
	});
}

void Node::tidy_up(bool idle)
{
	if (auto tidied = driver_->tidy_up(idle); !tidied)
		die_of("tidying up", tidied.error());
}

} // namespace neuwerk::simulator
