// Tests what a Link reports while it joins its fabric.
#include "controller/modes/fabric/link.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a member that waits for its seeds counts as alone from the moment that it has joined")
{
	const TemporaryDirectory folder;
	SystemFiles files;
	const auto store = state::Store::open({.directory = folder / "store"});
	REQUIRE(store);
	const FabricConfig config{.name = "site",
				  .bind = Endpoint{*parse_address("127.0.0.1"), 0},
				  .keys = {std::string(64, '7')},
				  .node_key_path = folder / "node.key"};
	std::optional<Link> link;
	std::optional<bool> is_alone_at_first;
	const auto look = [&] { // The link's thread calls it right after the join.
		if (!is_alone_at_first && link->service())
			is_alone_at_first = link->view().is_alone;
		return std::string();
	};
	link.emplace(
		config, std::vector<DeclaredMap>(),
		SeedSource{"test", [] { return Result<std::vector<Endpoint>>(); }, look},
		Link::Options{.secrets = {files, {}, {}, **store, {"test", std::string(32, 'k')}},
			      .directory = folder / "fabric",
			      .saved_events = [](const std::string &) { return std::vector<std::string>(); },
			      .saved_tombstones = [] { return std::vector<fabric::Tombstone>(); },
			      .allows_key_trust = [](const std::string &) { return false; }});
	link->start();
	link->await_first_attempt(std::chrono::steady_clock::now() + std::chrono::minutes(1));
	link->stop();
	REQUIRE(is_alone_at_first.has_value());
	CHECK(*is_alone_at_first);
}
