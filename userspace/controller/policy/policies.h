// What the API asks about the policy, from any thread: between a route and the controller stands nothing
// else.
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
	// `controller` is that of the control thread `loop`.
	Policies(EventLoop &loop, PolicyController &controller);

	// Never call these from the control thread: they would wait for themselves. Reads go past it, to the
	// repository: unavailable before open().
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
	// Instead: reads show what the controller has adopted, writes are forbidden.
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
	// Runs `order`, which returns a Result, as a write is run.
	template <typename Order>
	[[nodiscard]] auto with_controller(const Order &order)
	{
		return writer_.call([&] { return order(controller_); });
	}
	// What becomes due in the controller; on the control thread, several times a second.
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
	template <typename Order>
	[[nodiscard]] auto change(const Order &order) -> decltype(order());

	EventLoop &loop_;
	PolicyController &controller_;
	Review review_;
	std::function<std::vector<std::string>()> warn_;
	std::atomic<const PolicyRepository *> repository_ = nullptr;
	std::atomic<std::uint64_t> accepted_count_ = 0, refused_count_ = 0;
	std::atomic<bool> is_of_data_plane_ = false;
	bool is_tick_ordered_ = false; // in the turn of the control thread
	PolicyWriter writer_;          // last: its orders use the rest
};

} // namespace neuwerk::daemon
