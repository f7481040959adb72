// Tests the key schedule against vectors from Python's hmac and cryptography, and tests the replay window.
#include "cluster/fabric/frame.h"

#include "base/crypto/crypto.h"

#include <doctest/doctest.h>

namespace neuwerk::fabric {

TEST_CASE("keys and frames are those of the vectors")
{
	using crypto::to_hex;
	const FabricKey key(std::string(32, 'k'), "regional-cache");
	CHECK(to_hex(key.secret) == "11045e2b4da67161c2d76847c7489305dedabd973abf740ebc67945f8f7031d9");
	CHECK(key.id == 0x8aad0e);
	CHECK(to_hex(key.stream_key()) == "08c62ceb3a8233b80212754ce81efa0164938d2b9d41b46e6ccd21d3915611b5");
	const std::string pair =
		key.pair_key(std::string(32, 's'), std::string(32, 'a'), std::string(32, 'b'));
	CHECK(to_hex(pair) == "e3e8e6caa905e8f8a6207afadafc6d24850c6bff339beeb4bb3e8aed6a1a578a");
	CHECK(to_hex(seal_pair({false, key.id, 0x0102030405060708, 9, 0}, pair, "ping")) ==
	      "118aad0e0102030405060708000000000000000000000009465a514d3b5702c70392d977867bf07d22f04b9d");
	CHECK(to_hex(seal_hello(key, std::string(salt_bytes, 'n'), "hi")) ==
	      "108aad0e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e6e833f3ea042d99431be3035d15a091ef421f3");
}

TEST_CASE("the window takes each counter once, in any order, unless it is too old")
{
	ReplayWindow window;
	for (const std::uint64_t counter : {3, 1, 2, 1026})
		CHECK(window.take(counter));
	for (const std::uint64_t counter : {3, 1026, 2, 0})
		CHECK(!window.take(counter));
	CHECK(window.take(4));
	CHECK(window.take(UINT64_MAX));
	CHECK(!window.take(1027));
	CHECK(window.take(UINT64_MAX - 1023));
}

} // namespace neuwerk::fabric
