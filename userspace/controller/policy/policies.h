// Connects the API's policy routes, which run on any thread, to the controller.
#pragma once

#include "api/handling/policy_control.h"
#include "base/event_loop.h"
#include "base/result.h"
#include "controller/policy/policy_controller.h"
#include "controller/policy/policy_writer.h"

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// Writes and rollbacks since the start.
struct PolicyCounts {
	std::uint64_t accepted = 0, refused = 0;
};

class Policies final : public api::PolicyControl {
public:
	// `controller` belongs to the control thread `loop`.
	Policies(EventLoop &loop, PolicyController &controller);

	// These deadlock on the control thread. Reads go directly to the repository, and fail with
	// unavailable before open().
	Result<PolicyRecord> policy() override;
	Result<std::vector<PolicyRecord>> policy_history() override;
	Result<PolicyRecord> policy_at(std::uint64_t revision) override;
	Result<PolicyReview> validate_policy(const std::string &document, bool is_yaml,
					     bool is_by_hand) override;
	Result<PolicyWritten> write_policy(const PolicyWrite &write) override;
	Result<PolicyWritten> roll_back_policy(std::uint64_t revision, const std::string &author,
					       const std::string &message,
					       const std::string &request) override;
	Result<> confirm_policy(const std::string &author, const std::string &request) override;
	Result<> reset_policy(const std::string &id, const std::string &author,
			      const std::string &request) override;
	std::string policy_status() override;
	Result<std::string> with_defaults(std::string document) override;

	void open(const PolicyRepository &repository);
	// Replaces open(). Reads return the policy that the controller has adopted, and writes are forbidden.
	void open_for_data_plane()
	{
		is_of_data_plane_ = true;
	}
	// `review` runs before each write_policy(). It refuses the write, or returns warnings for its answer.
	// Call this before the start.
	using Review = std::function<Result<std::vector<std::string>>(const PolicyWrite &)>;
	void review_writes(Review review)
	{
		review_ = std::move(review);
	}
	// `warn` runs after each write that has changed the policy. Call this before the start.
	void warn_after_writes(std::function<std::vector<std::string>()> warn)
	{
		warn_ = std::move(warn);
	}
	// Runs `task`, which returns a Result, on the writer thread.
	template <typename Task>
	[[nodiscard]] auto with_controller(const Task &task)
	{
		return writer_.call([&] { return task(controller_); });
	}
	// Runs the controller's periodic work. Call it on the control thread, several times a second.
	void tick();
	[[nodiscard]] PolicyWriter &writer()
	{
		return writer_;
	}

	[[nodiscard]] PolicyCounts counts() const
	{
		return {accepted_count_, refused_count_};
	}

private:
	[[nodiscard]] Result<PolicyWritten> counted(Result<PolicyWritten> written);
	[[nodiscard]] Result<const PolicyRepository *> repository() const;
	template <typename Task>
	[[nodiscard]] auto change(const Task &task) -> decltype(task());

	EventLoop &loop_;
	PolicyController &controller_;
	Review review_;
	std::function<std::vector<std::string>()> warn_;
	std::atomic<const PolicyRepository *> repository_ = nullptr;
	std::atomic<std::uint64_t> accepted_count_ = 0, refused_count_ = 0;
	std::atomic<bool> is_of_data_plane_ = false;
	bool is_tick_queued_ = false; // guarded by the control thread's lock
	PolicyWriter writer_;         // last, because its tasks use the other members
};

} // namespace neuwerk::daemon
