// The driver with a thread of its own: proposals, messages and time go in, answers come out.
//
//   queue ──► take what fits one turn ──► driver (one fsync) ──► answers ──► tidy up
#pragma once

#include "store/consensus/commit_notices.h"
#include "store/consensus/disk_pace.h"
#include "store/consensus/driver.h"
#include "store/consensus/waiting.h"

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

namespace neuwerk::consensus {

class Engine final : public ConsensusEngine, private DriverOutlet {
public:
	Engine(Options options, StateMachine &machine);
	~Engine() override;

	// Opens the files, settles what they hold; a lone voter takes office. Then the thread runs.
	[[nodiscard]] Result<> start();

	void propose(std::string command, Done done) override;
	[[nodiscard]] Result<Index> read_barrier() override;
	[[nodiscard]] Result<> make_durable() override;
	[[nodiscard]] Status status() const override;
	[[nodiscard]] Result<> change_members(std::vector<MemberChange> steps) override;
	[[nodiscard]] Result<> transfer_leadership(NodeId to) override;
	void receive(Message message, std::string image_path) override;
	void report_unreachable(NodeId node) override;
	void report_snapshot(NodeId node, bool arrived) override;
	[[nodiscard]] std::optional<std::string> image_path(const std::string &token) const override;
	void speak(Voice voice) override;
	void stop() override;

private:
	struct Queued {
		std::string command;
		Done done;
	};
	struct Arrived {
		Message message;
		std::string image_path;
		std::size_t bytes; // of the message in memory
	};
	// For the engine's thread. False: the engine has failed, nothing may be done any more.
	using Task = std::function<void(bool)>;
	struct Turn {
		std::vector<Arrived> messages;
		std::vector<Task> tasks;
	};

	// DriverOutlet
	void send(Message message) override;
	void on_applied(const ProposalId &id, const Result<Index> &outcome) override;
	void on_read(const std::string &context, Index index) override;

	[[nodiscard]] Result<> take_office();
	void run();
	[[nodiscard]] bool next_turn(Turn &turn); // false: has_finished()
	[[nodiscard]] bool has_finished() const;  // under the mutex
	void answer_unfinished();
	[[nodiscard]] bool has_commands() const;
	[[nodiscard]] bool takes_commands() const; // under the mutex: some wait, and may be proposed now
	[[nodiscard]] std::vector<Queued> take_commands();
	[[nodiscard]] Result<> perform(Turn &turn);
	void pass_time();
	void ask_for_index(const std::string &read);
	[[nodiscard]] ProposalId next_id()
	{
		return {driver_->self(), run_, next_number_++};
	}
	void propose_all(std::vector<Queued> commands);
	void take_messages(std::vector<Arrived> &messages);
	[[nodiscard]] Result<> tidy_up();
	[[nodiscard]] Result<> settle();
	// engine_hand_over.cpp
	bool hand_over(); // false: there is nobody, or somebody was asked just now
	[[nodiscard]] Result<> transfer_to_furthest();
	[[nodiscard]] Result<> transfer_to(NodeId node);
	[[nodiscard]] bool holds_commands() const; // until the next leader is known
	void tell_next_leader();
	// engine_disk.cpp
	void look_around(std::chrono::steady_clock::time_point now);
	[[nodiscard]] bool declines(const Message &message) const;
	[[nodiscard]] bool is_full() const; // not even the entries of a leader fit
	// engine_images.cpp
	void make_image();
	void offer(Result<Image> image);
	void remove_images() const;
	static void remove_file(const std::string &path);
	[[nodiscard]] Result<> admit(const std::string &command) const;
	[[nodiscard]] std::optional<std::uint64_t> free_bytes_now() const;
	[[nodiscard]] Result<> has_room(std::optional<std::uint64_t> free_bytes) const;
	[[nodiscard]] Result<> has_room() const
	{
		return has_room(free_bytes_now());
	}
	[[nodiscard]] bool is_alone() const // nobody else is in the configuration
	{
		return is_alone_;
	}
	[[nodiscard]] Result<> call(std::function<Result<>()> task);
	[[nodiscard]] bool post(Task task); // false: the thread is gone
	void publish();
	void give_up(const Error &error);
	[[nodiscard]] static Error stopping_error();
	[[nodiscard]] static Error failed_error();

	const Options options_;
	const std::string directory_;
	StateMachine &machine_;
	std::unique_ptr<Driver> driver_; // the thread's, like everything up to the mutex
	Voice voice_;
	CommitNotices notices_;
	Waiting waiting_;
	std::uint32_t run_ = 0, next_number_ = 0;
	std::chrono::steady_clock::time_point next_tick_{}, next_look_{}, next_hand_over_{}, leads_since_{};
	std::chrono::steady_clock::time_point holds_until_{};
	DiskPace pace_;
	WriteTimes write_times_;
	std::uint64_t stall_count_ = 0, leader_change_count_ = 0;
	NodeId leader_ = 0;                 // the last one that was known
	NodeId asked_to_lead_ = 0;          // by the last hand-over
	std::optional<Error> task_failure_; // of storage: ends the turn
	Index published_index_ = 0;         // applied, in status_
	Role role_ = Role::follower;
	bool is_alone_ = false;
	std::thread imaging_;
	bool is_imaging_ = false;
	std::uint64_t image_count_ = 0;
	// After a failure: an image costs as much disk as all records.
	static constexpr Duration image_first_pause = std::chrono::seconds(1);
	static constexpr Duration image_longest_pause = std::chrono::minutes(1);
	Duration image_pause_ = image_first_pause;
	std::chrono::steady_clock::time_point next_image_{};

	mutable std::mutex mutex_; // over what follows
	std::condition_variable arrived_, published_;
	std::deque<Queued> commands_;
	std::size_t command_bytes_ = 0;
	std::deque<Arrived> messages_;
	std::size_t message_bytes_ = 0;
	std::deque<Task> tasks_;
	bool stopping_ = false;                                // no new commands, no new tasks
	std::chrono::steady_clock::time_point finish_until_{}; // the old ones, once it is stopping
	bool stopped_ = false;                                 // the thread has ended
	bool failed_ = false;
	std::shared_ptr<const Status> status_ = std::make_shared<const Status>();
	std::optional<Image> image_;

	// What free_bytes_now() saw last, and until when that counts; from any thread.
	mutable std::atomic<std::uint64_t> free_bytes_{0};
	mutable std::atomic<std::chrono::steady_clock::rep> free_bytes_until_{0};

	std::thread thread_;
};

} // namespace neuwerk::consensus
