// Provides a policy controller with in-memory dependencies and manual clocks, for tests.
#pragma once

#include "base/timestamps.h"
#include "controller/policy/fake_test_parts.h"
#include "controller/policy/policy_controller.h"
#include "policy/conversion.h"
#include "store/identity/identity.h"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

struct ControllerFixture {
	static constexpr const char *allow_all = R"({"default_policy":"allow","source_groups":[]})";
	static constexpr const char *deny_all = first_document;
	static constexpr const char *copy_path = "/s/policy.json";
	static constexpr Address inside = ipv4(0x0a000005);  // 10.0.0.5
	static constexpr Address outside = ipv4(0xc6336407); // 198.51.100.7

	FakeEnforcer enforcer;
	FakeFiles files;
	FakeRepository repository;
	Generations generations;
	ManualClock clock;
	std::int64_t now_ms = 1'800'000'000'000; // 2027-01-15T08:00:00Z
	bool leads = true;
	std::function<Result<>(const std::function<Result<>()> &)> wait_for; // empty: on the test's thread
	std::optional<PolicyFileCache> copy;
	std::optional<PolicyController> control;

	// Simulates a new process. Only the pinned maps, the files and the repository survive.
	void make_control()
	{
		control.reset();
		std::destroy_at(&generations);
		std::construct_at(&generations);
		copy.emplace(files, "/s");
		control.emplace(PolicyDeps{.enforcer = enforcer,
					   .copy = *copy,
					   .files = files,
					   .generations = generations,
					   .clock = clock,
					   .now_ms = [this] { return now_ms; },
					   .leads = [this] { return leads; },
					   .wait_for =
						   [this](const auto &answer) {
							   return wait_for ? wait_for(answer) : answer();
						   }});
	}
	void start(const Config &config = two_arm())
	{
		make_control();
		REQUIRE(control->start(config, two_ports()));
		REQUIRE(control->open_repository(repository));
	}
	void restart(const Config &config = two_arm())
	{
		start(config);
	}
	Result<PolicyWritten> write(std::string_view document,
				    std::optional<std::int64_t> confirm_s = std::nullopt)
	{
		PolicyWrite write{.document = document, .author = "alice", .message = "why"};
		write.confirm_s = confirm_s;
		return control->write(write);
	}
	// Commits as another node would, without this node's controller.
	void write_elsewhere(const std::string &document,
			     const std::optional<Confirmation> &confirmation = std::nullopt,
			     const std::string &request = {})
	{
		PolicyRecord next = repository.state.record;
		next.revision++;
		next.document = document;
		next.author = "bob";
		next.request = request;
		next.time = format_time(now_ms);
		REQUIRE(repository.commit(repository.state, next, confirmation));
	}
	// Moves both clocks.
	void pass(std::int64_t seconds)
	{
		now_ms += seconds * 1000;
		clock.advance(std::chrono::seconds(seconds));
		control->tick();
	}
	nw_verdict verdict_of(Address source, Address destination)
	{
		return enforcer
			.explain({.source = source,
				  .destination = destination,
				  .protocol = 17,
				  .source_port = 1,
				  .destination_port = 53})
			->verdict;
	}
	bool is_open()
	{
		return verdict_of(inside, outside) == NW_VERDICT_handed_to_poller;
	}
};

} // namespace neuwerk::daemon
