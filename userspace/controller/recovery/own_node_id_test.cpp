// Tests that a node keeps its id, and generates a new one if a crash damaged the file.
#include "controller/recovery/own_node_id.h"

#include "base/temporary_directory.h"
#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a node generates its id once, and again if the file is empty or truncated")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "node_id";
	const auto first = load_or_generate_node_id(files, path);
	REQUIRE(first);
	CHECK(files.read(path) == *first + "\n");
	CHECK(load_or_generate_node_id(files, path) == *first);
	for (const std::string &left :
	     {std::string(), std::string("\n"), std::string(37, '\0'), first->substr(0, 20)}) {
		REQUIRE(files.write_synced(path, left));
		const auto next = load_or_generate_node_id(files, path);
		REQUIRE(next);
		CHECK(*next != *first);
		CHECK(crypto::canonical_uuid(*next) == *next);
		CHECK(load_or_generate_node_id(files, path) == *next);
	}
}

TEST_CASE("other invalid content is refused and left unchanged")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const std::string path = directory / "node_id";
	for (const std::string written : {"gate-1", "0f8fad5b-d9cb-469f-a165-7086772895zz"}) {
		REQUIRE(files.write_synced(path, written));
		const auto refused = load_or_generate_node_id(files, path);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().what == path + ": not a UUID: remove it for a new one");
		CHECK(files.read(path) == written);
	}
}
