// Tests requests for integrations that are sent again with their Idempotency-Key.
#include "api/handler_fixture.h"
#include "features/kubernetes/routes_integrations.h"

namespace neuwerk::api {

namespace {

struct IntegrationHandlers : HandlerFixture {
	IntegrationHandlers() : HandlerFixture(add_integrations_routes) {}
};

} // namespace

TEST_CASE_FIXTURE(IntegrationHandlers, "a refused request has no effect and is evaluated again")
{
	constexpr std::string_view all = "/api/v1/integrations", one = "/api/v1/integrations/{name}";
	constexpr std::string_view prod =
		R"({"name":"prod","kind":"kubernetes","api_server_url":"https://10.0.0.10:6443",)"
		R"("ca_cert_pem":"-----BEGIN CERTIFICATE-----\nx\n-----END CERTIFICATE-----\n",)"
		R"("service_account_token":"secret"})";
	REQUIRE(ask(Method::post, all, prod, "k1").status == 200);
	CHECK(outcome_of(ask(Method::post, all, prod, "k2")) == "409 integration already exists");
	CHECK(ask(Method::post, all, prod, "k1").status == 200);
	REQUIRE(ask(Method::erase, one, "", "k3", {"prod"}).status == 204);
	CHECK(ask(Method::erase, one, "", "k3", {"prod"}).status == 204); // although it is gone
	CHECK(outcome_of(ask(Method::erase, one, "", "k4", {"prod"})) == "404 integration not found");
	CHECK(ask(Method::post, all, prod, "k2").status == 200);
}

} // namespace neuwerk::api
