// The words of a script, and what they do.
#include "simulator/directed.h"

#include "base/text.h"
#include "simulator/registers.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>

namespace neuwerk::simulator {

using consensus::MemberChange;
using consensus::Message;
using consensus::MessageKind;

namespace {

constexpr std::uint32_t election_ticks = 20;
constexpr unsigned election_attempts_max = 20;
// One `deliver` moves at most so many messages: a script that never comes to rest is wrong.
constexpr unsigned deliveries_max = 20'000;

std::uint32_t number(const std::string &word)
{
	return static_cast<std::uint32_t>(std::strtoul(word.c_str(), nullptr, 10));
}

bool is_vote(const Message &message)
{
	return message.kind == MessageKind::request_vote ||
	       message.kind == MessageKind::request_vote_response ||
	       message.kind == MessageKind::request_pre_vote ||
	       message.kind == MessageKind::request_pre_vote_response;
}

std::string join(const std::deque<std::string> &words, std::size_t from)
{
	std::string out;
	for (std::size_t i = from; i < words.size(); i++)
		out += (out.empty() ? "" : " ") + words[i];
	return out;
}

} // namespace

Stage::Stage() : trace_(std::getenv("NW_TRACE") != nullptr)
{
	consensus::Core::seed(7);
	limits_.wal_pages_idle = limits_.wal_pages_max = 50;
}

std::string Stage::play(std::string_view script)
{
	std::istringstream lines{std::string(script)};
	std::string line;
	while (std::getline(lines, line)) {
		std::istringstream in(line);
		Words words;
		for (std::string word; in >> word;)
			words.push_back(word);
		if (words.empty())
			continue;
		trace_.say("--- ", join(words, 0));
		std::string wrong = play_line(words);
		if (wrong.empty())
			wrong = error_;
		if (wrong.empty())
			wrong = witness_.accusation();
		if (!wrong.empty())
			return text(join(words, 0), ": ", wrong);
	}
	return "";
}

Node &Stage::node(const std::string &word)
{
	const auto found = nodes_.find(number(word));
	if (found != nodes_.end())
		return *found->second;
	error_ = text("there is no node ", word);
	return *nodes_.begin()->second;
}

std::string Stage::play_line(Words words)
{
	const std::string verb = words.front();
	words.pop_front();
	if (verb == "expect")
		return expect(std::move(words));
	if (verb == "tiny")
		limits_.trailing_entries = limits_.compact_entries = 1;
	else if (verb == "remember")
		remembers_ = true;
	else if (verb == "disks")
		disk_seed_ = number(words.at(0));
	else if (verb == "cluster")
		set_up(words);
	else if (verb == "node")
		add_node(number(words.at(0)));
	else if (verb == "elect")
		elect(words);
	else if (verb == "run")
		run(number(words.at(0)));
	else if (verb == "deliver" && words.empty())
		deliver_all();
	else if (verb == "deliver" || verb == "drop" || verb == "double" || verb == "shorten")
		in_flight(verb, words);
	else if (verb == "mend")
		cuts_.clear();
	else if (verb == "change")
		change(std::move(words));
	else if (verb == "put" || verb == "read")
		ask(verb, words);
	else if (Node &it = node(words.at(0)); verb == "tick")
		for (std::uint32_t i = number(words.at(1)); i > 0 && it.is_up(); i--)
			it.tick();
	else if (verb == "transfer" && it.is_up())
		(void)it.transfer_to(number(words.at(1)));
	else if (verb == "broken")
		it.report_unreachable(number(words.at(1)));
	else if (verb == "crash")
		it.crash(words.at(1) == "power" ? Node::Loss::power : Node::Loss::process);
	else if (verb == "strike")
		it.strike_after(number(words.at(1)), powerloss::Fault::power_loss,
				words.at(2) == "power" ? Node::Loss::power : Node::Loss::process);
	else if (verb == "gather")
		it.gather();
	else if (verb == "settle")
		it.settle();
	else if (verb == "stop")
		it.shut_down();
	else if (verb == "copy")
		copies_.insert_or_assign(it.id(), it.copy_disk());
	else if (verb == "set_back")
		it.put_back(copies_.at(it.id()));
	else if (verb == "damage")
		damage(it, words.at(1));
	else if (verb == "start")
		it.is_up() ? void() : it.start(++last_run_, now());
	else if (verb == "cut" || verb == "isolate")
		for (const auto &[id, other] : nodes_) {
			if (id == it.id() || (verb == "cut" && id != number(words.at(1))))
				continue;
			cuts_.insert({id, it.id()});
			cuts_.insert({it.id(), id});
		}
	else
		return "it is no verb";
	return "";
}

void Stage::set_up(const Words &words)
{
	Configuration configuration;
	auto *list = &configuration.voters;
	for (const std::string &word : words) {
		if (word == "learners") {
			list = &configuration.learners;
			continue;
		}
		list->push_back(number(word));
	}
	witness_.on_bootstrap(configuration);
	for (const auto *members : {&configuration.voters, &configuration.learners})
		for (const NodeId id : *members) {
			make_node(id);
			nodes_[id]->begin_with(configuration);
			nodes_[id]->start(++last_run_, now());
		}
}

void Stage::make_node(NodeId id)
{
	Surroundings &here = *this;
	nodes_[id] = std::make_unique<Node>(NodeOptions{.id = id,
							.disk_seed = disk_seed_ * 1000 + id,
							.limits = limits_,
							.remembers = remembers_},
					    install_registers(), here, witness_, trace_);
}

void Stage::add_node(NodeId id)
{
	make_node(id);
	nodes_[id]->start(++last_run_, now());
}

// `words[0]` campaigns; where that does not help, after the voters have forgotten their leader; only votes
// travel meanwhile, and of those no others.
void Stage::elect(const Words &words)
{
	Node &candidate = node(words.at(0));
	std::set<NodeId> helpers;
	for (const auto &[id, other] : nodes_)
		if (words.size() == 1 || std::ranges::count(words, std::to_string(id)))
			helpers.insert(id);
	for (unsigned attempt = 0;
	     attempt < election_attempts_max && candidate.is_up() && !candidate.is_leader(); attempt++) {
		for (const NodeId id : helpers)
			for (std::uint32_t i = 0; attempt > 0 && id != candidate.id() && i <= election_ticks;
			     i++)
				if (nodes_[id]->is_up())
					nodes_[id]->tick();
		if (candidate.is_up())
			candidate.campaign();
		std::deque<Parcel> others;
		for (unsigned moved = 0; !in_flight_.empty() && moved < deliveries_max; moved++) {
			Parcel parcel = std::move(in_flight_.front());
			in_flight_.pop_front();
			const Message &message = parcel.message;
			const bool concerns = message.from == candidate.id() || message.to == candidate.id();
			if (!is_vote(message))
				others.push_back(std::move(parcel));
			else if (concerns && helpers.contains(message.from) && helpers.contains(message.to))
				deliver(std::move(parcel));
		}
		in_flight_ = std::move(others);
	}
}

void Stage::run(std::uint32_t rounds)
{
	for (std::uint32_t i = 0; i < rounds && witness_.accusation().empty(); i++) {
		for (const auto &[id, each] : nodes_) {
			if (each->is_up())
				each->tick();
			if (each->is_up())
				each->tidy_up(true);
		}
		deliver_all();
		pass_time();
	}
}

// After each round; every fifth they find each other and tell how they stand, as a transport has it.
void Stage::pass_time()
{
	now_ms_ += 20;
	if (!remembers_ || now_ms_ % 100 != 0)
		return;
	for (const auto &[id, one] : nodes_)
		for (const auto &[other_id, other] : nodes_)
			if (id < other_id && one->is_up() && other->is_up() &&
			    !cuts_.contains({id, other_id}) && !greet(*one, *other)) {
				one->hear_standing(*other, now());
				other->hear_standing(*one, now());
			}
	for (const auto &[id, each] : nodes_) {
		if (each->is_up())
			each->recollect(now());
		if (!each->is_up() || !each->recollection()->begins_anew())
			continue;
		each->shut_down();
		each->start(++last_run_, now());
	}
}

// False: they have talked before.
bool Stage::greet(Node &one, Node &other)
{
	if (!remembers_ || !greeted_.insert(std::minmax(one.run(), other.run())).second)
		return false;
	const consensus::Remembered of_one = other.memory_of(one.id()), of_other = one.memory_of(other.id());
	one.hear_memory(other.id(), of_one, now());
	other.hear_memory(one.id(), of_other, now());
	return true;
}

void Stage::deliver_all()
{
	make_images();
	for (unsigned moved = 0; !in_flight_.empty(); moved++) {
		if (moved > deliveries_max || !witness_.accusation().empty())
			return;
		Parcel parcel = std::move(in_flight_.front());
		in_flight_.pop_front();
		deliver(std::move(parcel));
	}
}

void Stage::deliver(Parcel parcel)
{
	const auto to = nodes_.find(parcel.message.to);
	if (to == nodes_.end() || !to->second->is_up() || is_cut(parcel.message))
		return lose(parcel);
	Node &from = *nodes_.at(parcel.message.from);
	if (from.is_up())
		(void)greet(from, *to->second);
	to->second->deliver(parcel.message, parcel.image);
	if (parcel.image && from.is_up())
		from.report_snapshot(parcel.message.to, true);
	make_images();
}

void Stage::lose(const Parcel &parcel)
{
	if (Node &from = *nodes_.at(parcel.message.from); parcel.image && from.is_up())
		from.report_snapshot(parcel.message.to, false);
}

// What SQLite does not notice: it checks its pages for their form, not for their content.
void Stage::damage(Node &down, const std::string &word)
{
	auto image = down.disk.image();
	std::size_t count = 0;
	for (auto &[path, content] : image)
		for (std::size_t at = 0; (at = content.find(word, at)) != std::string::npos; count++)
			content[at] = static_cast<char>(content[at] ^ 1);
	down.disk.restore(image);
	if (count == 0)
		error_ = text("no file of node ", down.id(), " holds ", word);
}

void Stage::make_images()
{
	for (const auto &[id, each] : nodes_)
		if (each->wants_image())
			each->make_image();
}

void Stage::in_flight(const std::string &verb, const Words &words)
{
	std::deque<Parcel> now;
	now.swap(in_flight_);
	for (Parcel &parcel : now) {
		const bool concerned = words.empty() || (parcel.message.from == number(words.at(0)) &&
							 parcel.message.to == number(words.at(1)));
		if (concerned && verb == "drop") {
			lose(parcel);
			continue;
		}
		if (concerned && verb == "deliver") {
			deliver(std::move(parcel));
			continue;
		}
		if (concerned && verb == "shorten" && parcel.message.kind == MessageKind::append)
			parcel.message.entries.resize(
				std::min<std::size_t>(parcel.message.entries.size(), number(words.at(2))));
		if (concerned && verb == "double")
			in_flight_.push_back(parcel);
		in_flight_.push_back(std::move(parcel));
	}
}

void Stage::change(Words words)
{
	Node &leader = node(words.at(0));
	if (!leader.is_up())
		return;
	std::vector<MemberChange> steps;
	for (std::size_t i = 1; i + 1 < words.size(); i += 2)
		steps.push_back({words[i] == "voter"    ? MemberChange::Kind::add_voter
				 : words[i] == "remove" ? MemberChange::Kind::remove
							: MemberChange::Kind::add_learner,
				 number(words[i + 1])});
	if (auto changed = leader.change(steps); !changed)
		trace_.say("    refused: ", changed.error().what);
}

void Stage::ask(const std::string &verb, const Words &words)
{
	Node &asked = node(words.at(0));
	if (!asked.is_up())
		return; // nobody hears it
	const std::string name = words.size() >= 2 && words[words.size() - 2] == "as" ? words.back() : "";
	const std::uint32_t number_of_it = ++last_number_;
	asked_[number_of_it] = name;
	if (verb == "read")
		return asked.read(text("r", number_of_it));
	const Request request{text("q", number_of_it), Operation::Kind::put, words.at(1), number(words.at(2)),
			      0};
	if (auto accepted = asked.propose(number_of_it, asked.machine().command(request)); !accepted)
		trace_.say("    refused: ", accepted.error().what);
}

std::string Stage::expect(Words words)
{
	const std::string what = words.front();
	words.pop_front();
	if (what == "leader") {
		std::string leaders;
		for (const auto &[id, each] : nodes_)
			if (each->is_leader())
				leaders += (leaders.empty() ? "" : " ") + std::to_string(id);
		leaders = leaders.empty() ? "none" : leaders;
		const bool is_so = words.at(0) == "somebody" ? leaders != "none" : leaders == join(words, 0);
		return is_so ? "" : "it is " + leaders;
	}
	if (what == "answered" || what == "unanswered")
		return answered_.contains(words.at(0)) == (what == "answered") ? "" : "it is not so";
	if (what == "alive" || what == "same") {
		std::optional<std::string> contents;
		for (const std::string &word : words) {
			if (!node(word).is_up())
				return text(word, " is down");
			const auto own = what == "same" ? node(word).machine().contents() : std::string();
			if (!own || (contents && *contents != *own))
				return text(word, " holds ", own ? *own : own.error().what, " instead of ",
					    contents.value_or(""));
			contents = *own;
		}
		return "";
	}
	if (what == "image") {
		const auto is_it = [&](const Parcel &parcel) {
			return parcel.image && parcel.message.from == number(words.at(0)) &&
			       parcel.message.to == number(words.at(1));
		};
		return std::ranges::any_of(in_flight_, is_it) ? "" : "none is in flight";
	}
	if (what == "refused") {
		const auto started = node(words.at(0)).try_to_start(++last_run_);
		trace_.say("    ", started ? "it starts" : started.error().what);
		return started ? "it starts" : "";
	}
	return expect_of_node(what, node(words.at(0)), words);
}

std::string Stage::expect_of_node(const std::string &what, Node &it, const Words &words)
{
	if (!it.is_up())
		return "the node is down";
	if (what == "voice")
		return it.recollection()->has_forgotten() == (words.at(1) == "no") ? "" : "it is not so";
	if (what == "leads")
		return it.is_leader() == (words.at(1) == "yes") ? "" : "it is not so";
	if (what == "last")
		return it.status().last_index == number(words.at(1)) ? ""
								     : text("it is ", it.status().last_index);
	if (what == "members") {
		const std::string members = to_text(it.status().configuration);
		return members == join(words, 1) ? "" : "they are " + members;
	}
	if (what != "value")
		return "nothing like that can be expected";
	const auto value = it.machine().get(words.at(1));
	if (!value)
		return value.error().what;
	return *value == number(words.at(2)) ? "" : text("it is ", *value);
}

std::string play(const std::string &script)
{
	Stage stage;
	return stage.play(script);
}

std::string play_each(const std::string &script, unsigned count)
{
	for (unsigned at = 1; at <= count; at++) {
		std::string one = script;
		for (std::size_t place; (place = one.find('$')) != std::string::npos;)
			one.replace(place, 1, std::to_string(at));
		if (std::string wrong = play(one); !wrong.empty())
			return text("with ", at, ": ", wrong);
	}
	return "";
}

void Stage::on_message(Node &, Message message, ImageBytes image)
{
	in_flight_.push_back({std::move(message), std::move(image)});
}

void Stage::on_answer(Node &, std::uint32_t number_of_it, const Result<Index> &outcome)
{
	if (outcome)
		witness_.on_acknowledged(*outcome);
	answered_.insert(asked_[number_of_it]);
}

void Stage::on_read(Node &it, const std::string &context, Index index)
{
	trace_.say("node ", it.id(), " answers ", context, " at ", index);
	answered_.insert(asked_[number(context.substr(1))]);
}

} // namespace neuwerk::simulator
