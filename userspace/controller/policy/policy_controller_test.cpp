// Tests which policy is enforced after starts, writes, reloads and address changes.
#include "controller/policy/policy_controller.h"

#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture,
		  "a first start without any document denies everything and writes nothing")
{
	start();
	CHECK(enforcer.configured.size() == 1);
	CHECK(enforcer.current == 1);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_denied_by_default);
	control->tick();
	CHECK(files.content.empty());
	CHECK(repository.records.empty());
	CHECK(control->policy_source() == "built-in deny: nothing was applied yet");
	CHECK(control->status().revision == 0);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a first start writes policy.file, and a later one enforces the stored policy")
{
	files.content["/p.yaml"] = "default_policy: allow\nsource_groups: []\n";
	Config config = two_arm();
	config.policy.file = "/p.yaml";
	start(config);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
	CHECK(control->policy_source() == "/p.yaml");
	CHECK(repository.state.record.source == "init");
	REQUIRE(write(deny_all));
	control->tick();
	CHECK(files.content.at(copy_path) == policy::to_stored(deny_all));

	restart(config);
	CHECK(enforcer.current == 3); // one swap, although both the cache and the store have the policy
	CHECK(verdict_of(inside, outside) == NW_VERDICT_denied_by_default);
	CHECK(control->policy_source() == "admin-api by alice");
	CHECK(control->status().enforced_revision == 2);
	CHECK(generations.origin(3).revision == 2);
}

TEST_CASE_FIXTURE(ControllerFixture, "the cached policy is enforced until the store is read")
{
	start();
	REQUIRE(write(allow_all));
	control->tick();
	files.content[copy_path] = deny_all; // out of date
	make_control();
	REQUIRE(control->start(two_arm(), two_ports()));
	CHECK(verdict_of(inside, outside) == NW_VERDICT_denied_by_default);
	CHECK(control->policy_ready());
	REQUIRE(control->open_repository(repository));
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
	control->tick();
	CHECK(files.content.at(copy_path) == policy::to_stored(allow_all));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "unread denials keep their names over a restart if the pinned policy is known")
{
	start();
	REQUIRE(write(
		R"({"source_groups":[{"id":"clients","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},
		   "rules":[{"id":"no-mail","action":"deny","match":{"proto":"tcp","dst_ports":[25]}}]}]})"));
	const std::int64_t since_ms = now_ms;
	pass(1);
	SUBCASE("it is the copy on disk")
	{
		make_control();
		REQUIRE(control->start(two_arm(), two_ports()));
		const auto pinned = generations.find(2);
		REQUIRE(pinned);
		CHECK(pinned->group_name({0, 0}) == "clients");
		CHECK(pinned->rule_name({0, 0}) == "no-mail");
		CHECK(generations.origin(2).revision == 1);
		CHECK(generations.origin(2).since_ms == since_ms);
		CHECK(generations.origin(3).revision == 1); // before the store is read
	}
	SUBCASE("the copy is older")
	{
		REQUIRE(write(allow_all));
		restart();
		CHECK_FALSE(generations.find(3));
	}
	SUBCASE("the maps are new and have come to the same number")
	{
		enforcer = FakeEnforcer();
		restart();
		REQUIRE(write(allow_all));
		CHECK(enforcer.current == 2);
		restart();
		CHECK_FALSE(generations.find(2));
	}
}

TEST_CASE_FIXTURE(ControllerFixture, "the copy on disk is never ahead of the records")
{
	start();
	REQUIRE(write(allow_all));
	repository.disk_fails = true;
	control->tick();
	CHECK_FALSE(files.content.contains(copy_path));
	CHECK(control->status().last_error == "the copy of the policy is out of date: fsync: broken");
	repository.disk_fails = false;
	pass(1);
	CHECK(files.content.at(copy_path) == policy::to_stored(allow_all));
}

TEST_CASE_FIXTURE(ControllerFixture, "the policy of a version without records becomes revision 1, once")
{
	files.content[copy_path] = R"({"default_policy": "allow", "source_groups": []})";
	start();
	CHECK(repository.state.record.revision == 1);
	CHECK(repository.state.record.source == "import");
	CHECK(repository.state.record.document == policy::from_stored(allow_all));
	restart();
	CHECK(repository.state.record.revision == 1);
}

TEST_CASE_FIXTURE(ControllerFixture, "a damaged cache stops a start only if the store has no policy")
{
	files.content[copy_path] = "{";
	make_control();
	REQUIRE(control->start(two_arm(), two_ports()));
	const auto opened = control->open_repository(repository);
	REQUIRE_FALSE(opened);
	CHECK(opened.error().what.starts_with("/s/policy.json: "));
	CHECK(enforcer.current == 0);

	files.content.clear();
	start();
	REQUIRE(write(allow_all));
	files.content[copy_path] = "{";
	restart();
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
}

TEST_CASE_FIXTURE(ControllerFixture, "a policy.file that is missing at the first start is named")
{
	Config config = two_arm();
	config.policy.file = "/absent.yaml";
	make_control();
	REQUIRE(control->start(config, two_ports()));
	const auto missing = control->open_repository(repository);
	REQUIRE_FALSE(missing);
	CHECK(missing.error().what == "policy.file: open: /absent.yaml: No such file or directory");
}

TEST_CASE_FIXTURE(ControllerFixture, "a write is enforced, recorded and warned about")
{
	start();
	const auto written = write(R"({"default_policy":"allow","source_groups":[]})");
	REQUIRE(written);
	CHECK(written->generation == 2);
	CHECK(written->record.revision == 1);
	CHECK(written->record.document == allow_all);
	CHECK(written->record.author == "alice");
	CHECK(written->record.time == "2027-01-15T08:00:00Z");
	CHECK(written->record.created_at == written->record.time);
	CHECK_FALSE(written->activation_pending);
	CHECK(written->warnings.empty());
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
	CHECK(generations.origin(2).revision == 1);
	CHECK(generations.find(1));
	CHECK_FALSE(generations.find(3));
}

TEST_CASE_FIXTURE(ControllerFixture, "an unchanged document creates no revision and no generation")
{
	start();
	REQUIRE(write(allow_all));
	const auto again = write(R"({"default_policy": "allow"})");
	REQUIRE(again);
	CHECK(again->unchanged);
	CHECK(again->record.revision == 1);
	CHECK(again->generation == 2);
	CHECK(enforcer.current == 2);
}

TEST_CASE_FIXTURE(ControllerFixture, "a write that fails before the commit changes nothing")
{
	start();
	REQUIRE(write(allow_all));
	const auto unchanged = [&] {
		CHECK(enforcer.current == 2);
		CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
		CHECK(control->status().revision == 1);
		CHECK_FALSE(control->status().pending);
		CHECK(repository.records.size() == 1);
	};
	SUBCASE("it does not parse")
	{
		CHECK_FALSE(write("{"));
	}
	SUBCASE("one of its own tests fails")
	{
		const auto refused = write(R"({"default_policy":"deny","tests":[{"name":"web is open",
			"from":"10.0.0.5","to":"198.51.100.7","proto":"tcp","dport":443,"expect":"allow"}]})");
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::invalid_argument);
		CHECK(refused.error().what == "policy test 'web is open' fails: expected allow, but it is "
					      "denied_by_default by default");
	}
	SUBCASE("it exceeds the table sizes")
	{
		Config small = two_arm();
		small.dataplane.sizes.policy_nodes = 2; // what allow_all takes
		enforcer.current = 0;
		make_control();
		REQUIRE(control->start(small, two_ports()));
		REQUIRE(control->open_repository(repository));
		enforcer.current = 2;
		const auto refused = write(
			R"({"source_groups":[{"id":"a","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},
			   "rules":[{"id":"r","action":"allow","match":{"proto":"tcp","dst_ports":[80]}}]}]})");
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::invalid_argument);
	}
	SUBCASE("the inactive bank cannot be filled")
	{
		enforcer.prepare_fails = true;
		CHECK_FALSE(write(deny_all));
		enforcer.prepare_fails = false;
	}
	SUBCASE("it cannot be recorded")
	{
		repository.commit_fails = true;
		const auto refused = write(deny_all);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::resource_exhausted);
		CHECK(refused.error().what ==
		      "the policy was not stored and is not enforced: write: the disk "
		      "is nearly full");
	}
	SUBCASE("another client has written meanwhile")
	{
		PolicyWrite late{.document = deny_all, .author = "bob", .message = {}};
		late.expected_revision = 7;
		const auto refused = control->write(late);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::conflict);
	}
	unchanged();
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "after the commit a write succeeds, and enforcement is retried until it works")
{
	start();
	enforcer.flip_fails = true;
	const auto written = write(allow_all);
	REQUIRE(written);
	CHECK(written->activation_pending);
	CHECK(written->record.revision == 1);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_denied_by_default);
	REQUIRE(control->status().pending);
	CHECK(control->status().pending->attempt_count == 1);

	control->tick(); // too early
	CHECK(control->status().pending->attempt_count == 1);
	clock.advance(PolicyController::first_retry);
	control->tick();
	CHECK(control->status().pending->attempt_count == 2);
	clock.advance(PolicyController::first_retry); // the second pause is twice as long
	control->tick();
	CHECK(control->status().pending->attempt_count == 2);
	CHECK_FALSE(files.content.contains(copy_path)); // Only an enforced policy is cached.

	enforcer.flip_fails = false;
	clock.advance(PolicyController::longest_retry);
	control->tick();
	CHECK_FALSE(control->status().pending);
	CHECK(control->status().enforced_revision == 1);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
	CHECK(files.content.at(copy_path) == policy::to_stored(allow_all));
}

TEST_CASE_FIXTURE(ControllerFixture, "a write that requires activation returns an error, but stays committed")
{
	start();
	enforcer.flip_fails = true;
	PolicyWrite insistent{.document = allow_all, .author = "alice", .message = {}};
	insistent.wait_required = true;
	const auto written = control->write(insistent);
	REQUIRE_FALSE(written);
	CHECK(written.error().kind == ErrorKind::unavailable);
	CHECK(written.error().what.starts_with("policy revision 1 is committed but not enforced yet"));
	CHECK(repository.state.record.revision == 1);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a commit whose acknowledgement was lost is found in the store and succeeds")
{
	start();
	repository.answer_is_lost = true;
	const auto written = write(allow_all);
	REQUIRE(written);
	CHECK(written->record.revision == 1);
	CHECK_FALSE(written->activation_pending);
	CHECK(control->status().enforced_revision == 1);
	CHECK(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "a copy that cannot be written is tried again and never fails a write")
{
	start();
	files.disk_is_full = true;
	REQUIRE(write(allow_all));
	control->tick();
	CHECK(control->status().last_error.contains("No space left"));
	files.disk_is_full = false;
	clock.advance(PolicyController::first_retry);
	control->tick();
	CHECK(files.content.at(copy_path) == policy::to_stored(allow_all));
}

TEST_CASE_FIXTURE(ControllerFixture, "a likely mistake causes a warning, and an unknown key is refused")
{
	start();
	const auto written = write(
		R"({"source_groups":[{"id":"internal","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]}}]})");
	REQUIRE(written);
	REQUIRE(written->warnings.size() == 1);
	CHECK(written->warnings[0].starts_with("source_groups[0].id: "));
	CHECK_FALSE(write(R"({"default_policy":"allow","source_groups":[],"colour":1})"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a policy that is too large names the key that raises the limit")
{
	Config small = two_arm();
	small.dataplane.sizes.policy_nodes = 2; // what deny_all takes
	start(small);
	constexpr const char *one_rule =
		R"({"source_groups":[{"id":"a","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},
		   "rules":[{"id":"r","action":"allow","match":{"proto":"tcp","dst_ports":[80]}}]}]})";
	const auto refused = write(one_rule);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.ends_with(
		"; a larger dataplane.policy_nodes raises the limit, after `neuwerkd uninstall`"));
	const auto review = control->validate(one_rule, policy::Syntax::json);
	REQUIRE(review);
	CHECK(review->not_enforceable == std::vector{refused.error().what});
}

TEST_CASE_FIXTURE(ControllerFixture, "validate accepts what is valid and says what a write would refuse")
{
	start();
	const auto review = [&](std::string_view document) {
		return control->validate(document, policy::Syntax::json);
	};
	CHECK_FALSE(review("{"));
	CHECK(review(allow_all)->not_enforceable.empty());
	const auto failing =
		review(R"({"tests":[{"from":"10.0.0.5","to":"1.2.3.4","proto":"icmp","expect":"allow"}]})");
	REQUIRE(failing);
	CHECK(failing->not_enforceable.size() == 1);
	const auto shadowed = review(
		R"({"source_groups":[{"id":"a","mode":"enforce","sources":{"cidrs":["10.0.0.0/24"]},
		   "rules":[{"id":"all","action":"allow","match":{}},{"id":"never","action":"deny","match":{}}]}]})");
	REQUIRE(shadowed);
	REQUIRE(shadowed->warnings.size() == 1);
	CHECK(shadowed->warnings[0].starts_with("source_groups[0].rules[1]: no packet reaches rule 'never'"));
	CHECK(enforcer.current == 1);
}

TEST_CASE_FIXTURE(ControllerFixture, "a document can be normalised before the store is open")
{
	make_control();
	REQUIRE(control->start(two_arm(), two_ports()));
	CHECK(control->accept(
		      {.document = "default_policy: allow", .is_yaml = true, .author = "", .message = ""}) ==
	      allow_all);
	CHECK(control->accept({.document = "{", .author = "", .message = ""}).error().kind ==
	      ErrorKind::invalid_argument);
	CHECK(control->accept({.document = allow_all, .author = "", .message = "", .mode = "strange"})
		      .error()
		      .kind == ErrorKind::invalid_argument);
	CHECK(enforcer.current == 0);
}

TEST_CASE_FIXTURE(ControllerFixture, "a reload applies both policy.file and the policy section, or neither")
{
	start();
	Config fresh = two_arm();
	fresh.policy.file = "/p.yaml";
	fresh.policy.internal = {{ipv4(0xac100000), 12}};
	CHECK_FALSE(control->reload(fresh));
	CHECK(control->config().policy.internal.empty());
	CHECK(enforcer.current == 1);

	files.content["/p.yaml"] = "default_policy: allow\n";
	REQUIRE(control->reload(fresh));
	CHECK(control->config().policy.internal.size() == 1);
	CHECK(repository.state.record.source == "file");
	CHECK(verdict_of(inside, outside) == NW_VERDICT_dropped_external_source);
	CHECK(verdict_of(ipv4(0xac100001), outside) == NW_VERDICT_handed_to_poller);

	// The same file with other networks: no new revision, but a new generation.
	fresh.policy.internal = {{ipv4(0x0a000000), 8}};
	const auto again = control->reload(fresh);
	REQUIRE(again);
	CHECK(again->unchanged);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "policy.default fills in a missing default_policy, and is stored with the document")
{
	Config config = two_arm();
	config.policy.default_allow = true;
	start(config);
	CHECK(verdict_of(inside, outside) == NW_VERDICT_denied_by_default); // nothing was applied yet
	REQUIRE(write(R"({"source_groups":[]})"));
	CHECK(verdict_of(inside, outside) == NW_VERDICT_handed_to_poller);
	CHECK(repository.state.record.document == allow_all);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "an address change reconfigures, and republishes only when the internal networks changed")
{
	start();
	Facts facts = two_ports();
	CHECK(control->surroundings_changed(facts));
	CHECK(enforcer.configured.size() == 1);

	facts[1].addresses[0].address = ipv4(0xcb007105); // the outside address
	CHECK(control->surroundings_changed(facts));
	CHECK(enforcer.configured.size() == 2);
	CHECK(enforcer.configured.back().external == std::vector<Address>{ipv4(0xcb007105)});
	CHECK(enforcer.current == 1);

	facts[0].addresses.push_back({ipv4(0xac100001), 16, true}); // a second inside network
	CHECK(control->surroundings_changed(facts));
	CHECK(enforcer.current == 2);
	CHECK(verdict_of(ipv4(0xac100009), outside) == NW_VERDICT_denied_by_default);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a policy that waits for its activation goes on waiting when networks change")
{
	start();
	enforcer.flip_fails = true;
	REQUIRE(write(allow_all));
	enforcer.flip_fails = false;
	Facts facts = two_ports();
	facts[0].addresses.push_back({ipv4(0xac100001), 16, true});
	REQUIRE(control->surroundings_changed(facts));
	CHECK(enforcer.current == 2);
	CHECK(control->status().pending);
	CHECK(control->status().enforced_revision == 0);
	pass(1);
	CHECK(control->status().enforced_revision == 1);
	CHECK(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "the last 64 generations keep their names")
{
	start();
	for (int i = 0; i < 70; i++)
		REQUIRE(write(i % 2 ? deny_all : allow_all));
	CHECK(enforcer.current == 71);
	CHECK_FALSE(generations.find(7));
	CHECK(generations.find(8));
	CHECK(generations.find(71));
	CHECK(generations.origin(71).revision == 70);
}

TEST_CASE_FIXTURE(ControllerFixture, "what another node wrote is enforced here, once, and copied to disk")
{
	leads = false;
	start();
	CHECK(repository.records.empty()); // Only a leader imports its local policy.
	write_elsewhere(allow_all);
	CHECK_FALSE(is_open());
	control->repository_changed();
	CHECK(is_open());
	CHECK(control->status().enforced_revision == 1);
	CHECK(generations.origin(enforcer.current).revision == 1);
	const std::uint32_t generation = enforcer.current;
	control->repository_changed();
	CHECK(enforcer.current == generation);
	control->tick();
	CHECK(files.content.at(copy_path) == policy::to_stored(allow_all));
}

TEST_CASE_FIXTURE(ControllerFixture, "the notification of a node's own write causes no second swap")
{
	start();
	REQUIRE(write(allow_all, 60));
	const std::uint32_t generation = enforcer.current;
	control->repository_changed();
	CHECK(enforcer.current == generation);
	REQUIRE(control->confirm("alice"));
	control->repository_changed();
	CHECK(enforcer.current == generation);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a policy that another node writes during a confirmation is enforced, too")
{
	start();
	REQUIRE(write(allow_all, 60));
	repository.meanwhile = [this] { write_elsewhere(deny_all); };
	CHECK_FALSE(control->confirm("alice"));
	control->repository_changed();
	CHECK(control->status().enforced_revision == 2);
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "a failed read of the store is reported and retried")
{
	leads = false;
	start();
	write_elsewhere(allow_all);
	repository.read_fails = true;
	control->repository_changed();
	CHECK(control->status().revision == 0);
	CHECK(control->status().unread == "policy records: read: the checksum does not fit");
	repository.read_fails = false;
	pass(1);
	CHECK(control->status().unread.empty());
	CHECK(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "another node's revision that fails to load is reported and retried")
{
	leads = false;
	start();
	write_elsewhere(allow_all);
	enforcer.flip_fails = true;
	control->repository_changed();
	REQUIRE(control->status().pending);
	CHECK(control->status().revision == 1);
	CHECK(control->status().enforced_revision == 0);
	CHECK_FALSE(is_open());
	enforcer.flip_fails = false;
	pass(1);
	CHECK(is_open());
	CHECK_FALSE(control->status().pending);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "only the leader rolls back an unconfirmed revision, and a follower replays that")
{
	leads = false;
	start();
	write_elsewhere(allow_all,
			Confirmation{.revision = 1, .previous_revision = 0, .deadline_ms = now_ms + 60'000});
	control->repository_changed();
	CHECK(is_open());
	pass(61);
	CHECK(repository.state.record.revision == 1);
	leads = true;
	pass(1);
	CHECK(repository.state.record.revision == 2);
	CHECK_FALSE(is_open());
}
