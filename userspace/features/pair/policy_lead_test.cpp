// Tests how a node knows that its policy is newer than that of a peer which it cannot reach.
#include "features/pair/policy_lead.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

TEST_CASE("a change since the last common policy is a lead, also after a reboot")
{
	std::string folder = std::filesystem::temp_directory_path() / "policy-lead-XXXXXX";
	REQUIRE(mkdtemp(folder.data()));
	SystemFiles files;
	const std::string path = folder + "/pair-policy";
	const Instant start{1h};

	PolicyLeadTracker node(files, path);
	node.load();
	CHECK(node.update({.own = "test"}, start) == PolicyLead::none); // It has never met its peer.
	CHECK(node.update({.own = "a", .peer = "a", .is_peer_up = true}, start) == PolicyLead::none);
	CHECK(files.read(path) == "1 a\n");
	CHECK(node.update({.own = "b", .peer = "a", .is_peer_up = true}, start + 1s) == PolicyLead::none);
	CHECK(node.update({.own = "b", .peer = "a", .is_peer_up = true}, start + 4s) ==
	      PolicyLead::just_changed);
	CHECK(node.update({.own = "b"}, start + 11s) == PolicyLead::newer);

	PolicyLeadTracker rebooted(files, path);
	rebooted.load();
	CHECK(rebooted.update({}, start) == PolicyLead::none);
	CHECK(rebooted.update({.own = "b"}, start) == PolicyLead::newer);
	CHECK(rebooted.update({.own = "b", .peer = "b"}, start) == PolicyLead::none);
	CHECK(rebooted.update({.own = "b"}, start + 1h) == PolicyLead::none);
	CHECK(rebooted.update({.own = "c", .peer = ""}, start + 2h) == PolicyLead::none); // an older release
	std::filesystem::remove_all(folder);
}
