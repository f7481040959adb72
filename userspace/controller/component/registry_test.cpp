// Tests the order of start and stop, with a failure in each phase of each component.
#include "controller/component/registry.h"

#include "base/text.h"
#include "policy/policy.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr int phase_count = static_cast<int>(Phase::serve) + 1;
constexpr std::string_view whole_start = "a0 b0 c0 a1 b1 c1 a2 b2 c2 a3 b3 c3 a4 b4 c4 a5 b5 c5 ";

struct Trace {
	std::string calls, failing_call;
	std::atomic<bool> used_stopped_dependency = false;

	Result<> record(const std::string &call)
	{
		calls += call + ' ';
		return call == failing_call ? fail(ErrorKind::unavailable, call) : Result<>();
	}
};

// Its thread reads a plain field that stop() of each dependency writes. A wrong order is therefore a data
// race.
template <char name, typename... Needed>
class Worker final : public Component {
public:
	using Dependencies = Needs<Needed...>;
	explicit Worker(Trace &trace, Needed &...needed)
	    : trace_(trace), are_dependencies_up_([&needed...] { return (needed.is_up && ...); })
	{
	}
	~Worker() override
	{
		trace_.calls += {'~', name, ' '};
	}
	Result<> start(Phase phase) override
	{
		if (!thread_.joinable()) {
			is_up = true;
			thread_ = std::jthread([this](const std::stop_token &stop) { work(stop); });
		}
		return trace_.record(text(name, static_cast<int>(phase)));
	}
	void drain() override
	{
		(void)trace_.record(text("drain-", name));
	}
	void stop() override
	{
		thread_ = {};
		is_up = false;
		(void)trace_.record(text("stop-", name));
	}
	void add_checks(Checks &checks) const override
	{
		set_check(checks, {name == 'b' ? "own" : "shared", true, text(name)});
	}
	Result<> swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate) override
	{
		NW_TRY(trace_.record(text("prepare-", name, swap.generation)));
		auto activated = activate();
		(void)trace_.record(text(activated ? "keep-" : "undo-", name));
		return activated;
	}

	bool is_up = false;

private:
	void work(const std::stop_token &stop)
	{
		for (bool is_last = false; !is_last; std::this_thread::yield()) {
			is_last = stop.stop_requested();
			if (!are_dependencies_up_())
				trace_.used_stopped_dependency = true;
		}
	}

	Trace &trace_;
	std::function<bool()> are_dependencies_up_;
	std::jthread thread_;
};

using First = Worker<'a'>;
using Second = Worker<'b', First>;
using Third = Worker<'c', Second, First>;

struct Three {
	Trace trace;
	std::optional<Registry> registry{std::in_place};

	Three()
	{
		registry->create<First, Second, Third>(trace);
	}
	std::string take_calls()
	{
		return std::exchange(trace.calls, "");
	}
};

} // namespace

TEST_CASE_FIXTURE(Three, "components start by phase, and drain, stop and are destroyed in reverse order")
{
	REQUIRE(registry->start(Phase::enforce));
	CHECK(trace.calls == "a0 b0 c0 a1 b1 c1 ");
	REQUIRE(registry->start(Phase::serve));
	CHECK(take_calls() == whole_start);
	registry->drain();
	registry.reset();
	CHECK(take_calls() == "drain-c drain-b drain-a stop-c stop-b stop-a ~c ~b ~a ");
	CHECK_FALSE(trace.used_stopped_dependency);
}

TEST_CASE("after a failure in any phase, two threads stop each begun component exactly once")
{
	for (std::size_t step = 0; step < std::size_t{3} * phase_count; step++) {
		Three three;
		three.trace.failing_call = whole_start.substr(3 * step, 2);
		CAPTURE(three.trace.failing_call);
		const Result<> started = three.registry->start(Phase::serve);
		REQUIRE_FALSE(started);
		CHECK(started.error().what == three.trace.failing_call);
		CHECK(three.take_calls() == whole_start.substr(0, 3 * (step + 1)));
		std::jthread other([&] { three.registry->stop(); });
		three.registry->stop();
		other.join();
		CHECK_FALSE(three.registry->start(Phase::serve));
		CHECK(three.take_calls() ==
		      text(step > 1 ? "stop-c " : "", step > 0 ? "stop-b " : "", "stop-a "));
		CHECK_FALSE(three.trace.used_stopped_dependency);
	}
}

TEST_CASE_FIXTURE(Three, "a start resumes with the component that failed")
{
	trace.failing_call = "b2";
	CHECK_FALSE(registry->start(Phase::records));
	trace.calls = trace.failing_call = "";
	CHECK(registry->start(Phase::records));
	CHECK(take_calls() == "b2 c2 ");
}

TEST_CASE_FIXTURE(Three, "a policy becomes active only if every component has prepared for it")
{
	const auto swap = [&] {
		return registry->swap_policy({nullptr, {}, 7}, [&] { return trace.record("activate"); });
	};
	CHECK(swap());
	CHECK(take_calls() == "prepare-a7 prepare-b7 prepare-c7 activate keep-c keep-b keep-a ");
	trace.failing_call = "prepare-c7";
	CHECK_FALSE(swap());
	CHECK(take_calls() == "prepare-a7 prepare-b7 prepare-c7 undo-b undo-a ");
}

TEST_CASE_FIXTURE(Three, "a later component replaces a check at its position")
{
	Checks checks;
	registry->each(&Component::add_checks, checks);
	REQUIRE(checks.size() == 2);
	CHECK(checks[0].detail == "c");
	CHECK(checks[1].detail == "b");
}
