// Tests trimming and case conversion.
#include "base/spelling.h"

#include <doctest/doctest.h>

namespace neuwerk {

TEST_CASE("blanks around a text are not part of it")
{
	CHECK(trimmed(" \t a b \r\n") == "a b");
	CHECK(trimmed("a") == "a");
	CHECK(trimmed(" \n ").empty());
	CHECK(is_blank(""));
	CHECK(!is_blank(" x "));
}

TEST_CASE("only ASCII letters are folded")
{
	CHECK(lower("Prod-K8S Ä") == "prod-k8s Ä");
}

} // namespace neuwerk
