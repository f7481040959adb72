// A whole appliance on a simulated machine: records, policy repository and control loop as neuwerkd has them,
// with a corridor and files in memory.
//
//   Store ── watcher ──► control thread ──► PolicyController::repository_changed ──► Enforcer
//   order ──► PolicyController::write ──► wait_for(commit): the control thread works ──► Enforcer
//
// Orders run one after the other, as in daemon/control/policy_writer.h; their thread is a Strand.
#pragma once

#include "controller/policy/fake_test_parts.h"
#include "controller/policy/policy_controller.h"
#include "controller/policy/policy_records.h"
#include "simulator/cluster.h"
#include "simulator/policy_ledger.h"
#include "simulator/store_machine.h"
#include "simulator/strand.h"

#include <deque>
#include <functional>
#include <map>
#include <optional>

namespace neuwerk::simulator {

class Appliance final : public Software {
public:
	Appliance(Cluster &cluster, PolicyLedger &ledger);
	~Appliance() override;

	Result<std::unique_ptr<Machine>> open(powerloss::PowerDisk &disk) override;
	powerloss::PowerDisk::Image files() const override
	{
		return files_.content;
	}
	void put_back(const powerloss::PowerDisk::Image &files) override
	{
		files_.content = files;
	}
	void on_end(bool loses_power) override;
	void step(Node &node) override;
	[[nodiscard]] bool on_answer(std::uint32_t number, const Result<Index> &outcome) override;

	// After the orders before it; false: nobody takes one now.
	using Order = std::function<void(daemon::PolicyController &)>;
	bool ask(Order order);
	// The wall clock is set.
	void shift_clock(std::int64_t by_ms)
	{
		clock_offset_ms_ += by_ms;
	}
	// The corridor does not take a policy, or does again.
	void break_corridor(bool is_broken)
	{
		corridor_.flip_fails = is_broken;
	}

	// "", or what is still to be done until the newest policy is enforced.
	[[nodiscard]] std::string waits_for() const;
	// What its watchers and readers saw against what is there.
	void judge(NodeId node);

private:
	struct Process;
	class MonotonicClock final : public Clock {
	public:
		explicit MonotonicClock(const Cluster &cluster) : cluster_(cluster) {}
		[[nodiscard]] Instant now() const override
		{
			return Instant(std::chrono::milliseconds(cluster_.now_ms));
		}

	private:
		const Cluster &cluster_;
	};

	[[nodiscard]] std::int64_t unix_ms() const;
	void hear(const std::vector<state::Change> &changes);
	void propose(std::string command, const consensus::Done &done);
	[[nodiscard]] Result<> wait_for(const std::function<Result<>()> &answer);
	[[nodiscard]] bool carry_write(Node &node);
	void run_control();
	void run_orders(Node &node);
	void open_repository();
	void look(NodeId node);
	void read(NodeId node);

	Cluster &cluster_;
	PolicyLedger &ledger_;
	MonotonicClock clock_;
	std::int64_t clock_offset_ms_ = 0;
	bool leads_ = false;
	NodeId self_ = 0;
	// What outlives a process: pinned maps and files.
	daemon::FakeEnforcer corridor_;
	std::size_t enforced_count_ = 0; // of the policies in corridor_ that were looked at
	daemon::FakeFiles files_;
	Strand strand_;
	std::unique_ptr<Process> process_;
};

} // namespace neuwerk::simulator
