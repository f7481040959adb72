// Tests the stored form of blocks. Backups contain this form, so the example must stay readable.
#include "features/backup/saved_blocks.h"

#include <doctest/doctest.h>

using namespace neuwerk::daemon;

TEST_CASE("the blocks of a backup are read until they expire")
{
	const std::string saved = R"([{"network":"2001:db8::/48","stamp":117964800000000001,)"
				  R"("since_ms":1800000000000,"until_ms":1800000060000,)"
				  R"("by":"alice","reason":"scan"}])";
	CHECK(save_blocks(load_blocks(saved, 1'800'000'059'999).value()) == saved);
	CHECK(load_blocks(saved, 1'800'000'060'000).value().empty());
	CHECK_FALSE(load_blocks(saved.substr(0, 40), 0));
	CHECK_FALSE(load_blocks("[{}]", 0));
}
