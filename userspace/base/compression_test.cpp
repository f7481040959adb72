// Tests the size limits of the zstd wrapper.
#include "base/compression.h"

#include <doctest/doctest.h>

using namespace neuwerk;

TEST_CASE("a zstd frame decompresses only if it is complete and has the expected size")
{
	const std::string plain(1000, 'a'), frame = zstd::compress(plain, zstd::Level::fast);
	CHECK(zstd::decompress(frame, 1000) == plain);
	CHECK_FALSE(zstd::decompress(frame, 999));
	CHECK_FALSE(zstd::decompress(frame, 1001));
	CHECK(zstd::decompress_at_most(frame, 1000) == plain);
	CHECK_FALSE(zstd::decompress_at_most(frame, 999));
	for (std::size_t bytes = 0; bytes < frame.size(); bytes++)
		CHECK_FALSE(zstd::decompress_at_most(frame.substr(0, bytes), 1000));
}
