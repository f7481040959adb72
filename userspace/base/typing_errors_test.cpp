// Tests the edit distance.
#include "base/typing_errors.h"

#include <doctest/doctest.h>

using neuwerk::typing_errors;

TEST_CASE("a wrong, a missing, a doubled and a swapped letter are one error each")
{
	CHECK(typing_errors("proto", "proto") == 0);
	CHECK(typing_errors("prato", "proto") == 1);
	CHECK(typing_errors("prto", "proto") == 1);
	CHECK(typing_errors("prooto", "proto") == 1);
	CHECK(typing_errors("prtoo", "proto") == 1);
	CHECK(typing_errors("portno", "proto") == 2);
	CHECK(typing_errors("", "id") == 2);
	CHECK(typing_errors("id", "") == 2);
}
