// Tests that minting a personal token refuses a misspelt role.
#include "api/handler_fixture.h"

using namespace neuwerk;
using namespace neuwerk::api;

TEST_CASE("a token is minted for known roles only, in any case and with blanks around them")
{
	HandlerFixture keys(add_keys_routes);
	const auto mint = [&](const std::string &roles) {
		return outcome_of(keys.call(Method::post, "/api/v1/local/tokens",
					    R"({"sub":"alice","roles":[)" + roles + "]}"));
	};
	for (const char *roles : {"", R"("admin")", R"(" ReadOnly ","cluster.view")", R"("","admin")"}) {
		CAPTURE(roles);
		CHECK(mint(roles) == "200");
	}
	CHECK(mint(R"("admin","amdin")") ==
	      "400 unknown role 'amdin': there are admin, readonly, monitor, cluster.view and cache.NAME");
}
