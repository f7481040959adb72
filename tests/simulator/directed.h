// Plays a cluster by a script: nothing happens that no line says, so that a story can be told exactly.
//
// clang-format off
//   tiny                       logs are compacted at every opportunity; before `cluster`
//   remember                   they remember each other's lives, and tell ten times a second; before `cluster`
//   disks 5                    from which seed it is drawn what survives a power loss; before `cluster`
//   cluster 1 2 learners 3     the cluster begins with these, and all are started
//   node 4                     another machine, empty and started
//   elect 1 with 2 3           1 leads; of the others only these may help; without `with`: everybody
//   tick 1 30                  30 ticks of node 1
//   run 50                     50 rounds: everybody ticks, everything is delivered
//   deliver                    what is in flight, and what that leads to
//   deliver 1 2                only what is in flight from 1 to 2 now
//   drop [1 2]                 loses what is in flight
//   double 1 2                 repeats it
//   shorten 1 2 3              its appends keep the first 3 entries
//   cut 1 2, isolate 1, mend   messages between 1 and 2, of 1, are lost when they are delivered; no more
//   gather 1, settle 1         what node 1 is told in between is one turn; no image may be in it
//   put 1 x 5 [as a]           asks node 1 for x = 5; `a` is what `expect` calls the answer
//   read 1 x [as a]
//   change 1 voter 4 remove 2 learner 3
//   transfer 1 2
//   broken 1 2                 1 is told that its stream to 2 broke
//   crash 1 process|power      loses its memory; what was not fsynced, too
//   strike 1 7 process|power   the same within the 7th write to its disk from now
//   start 1, stop 1            stop: in order
//   copy 1                     of its whole disk, while it runs or after it was stopped
//   set_back 1                 1, which is down, has the disk of the last `copy 1`
//   damage 1 word              other bytes in the place of `word` in all files of 1, which is down
//
//   expect leader 1|none|somebody   who leads, of all
//   expect leads 1 yes|no
//   expect alive 1 2
//   expect refused 1           it does not start
//   expect voice 1 yes|no      no: it has found out that it forgot something, and says nothing any more
//   expect value 1 x 5
//   expect same 1 2            as a whole
//   expect answered a, expect unanswered a
//   expect members 1 voters 1 2, learners 3
//   expect last 1 7            the last index of its log
//   expect image 1 2           one is on its way
// clang-format on
#pragma once

#include "simulator/node.h"

#include <deque>
#include <map>
#include <set>

namespace neuwerk::simulator {

class Stage final : private Surroundings {
public:
	Stage();

	// "" or what is wrong: the line, an expectation that does not hold, or the witness's accusation.
	[[nodiscard]] std::string play(std::string_view script);

private:
	struct Parcel {
		consensus::Message message;
		ImageBytes image;
	};
	using Words = std::deque<std::string>;
	[[nodiscard]] std::string play_line(Words words);
	[[nodiscard]] std::string expect(Words words);
	[[nodiscard]] std::string expect_of_node(const std::string &what, Node &node, const Words &words);
	void set_up(const Words &words);
	void make_node(NodeId id);
	void add_node(NodeId id);
	void elect(const Words &words);
	void run(std::uint32_t rounds);
	void deliver_all();
	void deliver(Parcel parcel);
	void change(Words words);
	void ask(const std::string &verb, const Words &words);
	void in_flight(const std::string &verb, const Words &words);
	void lose(const Parcel &parcel);
	void damage(Node &down, const std::string &word);
	void make_images();
	void pass_time();
	[[nodiscard]] bool greet(Node &one, Node &other);
	[[nodiscard]] Instant now() const
	{
		return Instant(std::chrono::milliseconds(now_ms_));
	}
	[[nodiscard]] bool is_cut(const consensus::Message &message) const
	{
		return cuts_.contains({message.from, message.to});
	}
	[[nodiscard]] Node &node(const std::string &word);

	void on_message(Node &node, consensus::Message message, ImageBytes image) override;
	void on_answer(Node &node, std::uint32_t number, const Result<Index> &outcome) override;
	void on_read(Node &node, const std::string &context, Index index) override;

	Trace trace_;
	Witness witness_;
	consensus::Limits limits_;
	std::map<NodeId, std::unique_ptr<Node>> nodes_;
	std::deque<Parcel> in_flight_;
	std::set<std::pair<NodeId, NodeId>> cuts_;
	std::map<NodeId, DiskCopy> copies_;
	std::set<std::pair<std::uint32_t, std::uint32_t>> greeted_; // processes
	bool remembers_ = false;
	std::uint64_t now_ms_ = 0;
	std::map<std::uint32_t, std::string> asked_; // number of the proposal → name of the answer
	std::set<std::string> answered_;
	std::uint64_t disk_seed_ = 0;
	std::uint32_t last_number_ = 0, last_run_ = 0;
	std::string error_; // of the script
};

// On a stage of its own.
[[nodiscard]] std::string play(const std::string &script);
// Once with each number from 1 to `count` in the place of `$`: a write within which a disk strikes, a seed.
[[nodiscard]] std::string play_each(const std::string &script, unsigned count);

} // namespace neuwerk::simulator
