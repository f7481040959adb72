// A request that is sent again under its key: done once, answered twice.
#include "api/http/fake_cluster.h"

#include "api/handler_fixture.h"
#include "api/remembered_answers.h"
#include "api/route_fixture.h"
#include "base/text.h"

#include <future>
#include <set>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

constexpr std::string_view accounts = "/api/v1/service-accounts";
constexpr std::string_view anna = R"({"name":"anna","role":"readonly"})";

void add_all(Routes &routes, Services &services)
{
	routes = all_routes(services);
}

struct Bench : HandlerFixture {
	Bench() : HandlerFixture(add_all) {}

	Response create(std::string_view body = anna, std::string key = "k1")
	{
		return ask(Method::post, accounts, body, std::move(key));
	}
	std::size_t account_count()
	{
		return array_of(call(Method::get, accounts)).size();
	}
};

bool is_repeated(const Response &response)
{
	for (const auto &[name, value] : response.headers)
		if (name == repeated_header)
			return value == "true";
	return false;
}

} // namespace

TEST_CASE_FIXTURE(Bench, "a creation that is sent again is answered as before, and happened once")
{
	const Response first = create();
	REQUIRE(first.status == 200);
	CHECK_FALSE(is_repeated(first));
	const Response second = create();
	CHECK(second.status == 200);
	CHECK(second.body == first.body);
	CHECK(is_repeated(second));
	CHECK(account_count() == 1);

	CHECK(create(anna, "k2").body != first.body);
	CHECK(account_count() == 2);
}

TEST_CASE_FIXTURE(Bench, "a key belongs to one request of one caller")
{
	const Response first = create();
	CHECK(outcome_of(create(R"({"name":"bob","role":"readonly"})")) ==
	      "422 Idempotency-Key: it was used for another request: take a new key for each");
	CHECK(outcome_of(ask(Method::put, "/api/v1/service-accounts/{id}", anna, "k1",
			     {text_of(object_of(first), "id")})) ==
	      "422 Idempotency-Key: it was used for another request: take a new key for each");
	subject.sub = "another";
	CHECK(create().body != first.body);
	CHECK(account_count() == 2);
	CHECK(outcome_of(create(anna, "")) == "400 Idempotency-Key: 0 bytes, 1 to 255 are allowed");
	CHECK(outcome_of(create(anna, std::string(256, 'k'))) ==
	      "400 Idempotency-Key: 256 bytes, 1 to 255 are allowed");
}

TEST_CASE_FIXTURE(Bench, "a repeated removal is answered as the first, although nothing is there any more")
{
	const std::string id = text_of(object_of(create()), "id");
	constexpr std::string_view tokens = "/api/v1/service-accounts/{id}/tokens";
	REQUIRE(ask(Method::post, tokens, "{}", "k2", {id}).status == 200);
	constexpr std::string_view one = "/api/v1/service-accounts/{id}";
	CHECK(ask(Method::erase, one, "", "k3", {id}).status == 204);
	CHECK(is_repeated(ask(Method::erase, one, "", "k3", {id})));
	for (const auto &token : array_of(call(Method::get, tokens, "", {id})))
		CHECK(text_of(token.get_object(), "status") == "revoked");
}

TEST_CASE_FIXTURE(Bench, "the text of a token comes again, and lies in the records sealed")
{
	const std::string id = text_of(object_of(create()), "id");
	constexpr std::string_view tokens = "/api/v1/service-accounts/{id}/tokens";
	const std::string token = text_of(object_of(ask(Method::post, tokens, "{}", "k2", {id})), "token");
	CHECK(text_of(object_of(ask(Method::post, tokens, "{}", "k2", {id})), "token") == token);
	CHECK(array_of(call(Method::get, tokens, "", {id})).size() == 1);
	const auto records = store->list("");
	REQUIRE(records);
	for (const state::Record &record : *records)
		CHECK_MESSAGE(record.value.find(token) == std::string::npos, record.key);
}

TEST_CASE_FIXTURE(Bench, "after ten minutes a key is as good as new, and old answers leave the records")
{
	create();
	now_ms += answer_memory_ms + 1;
	CHECK_FALSE(is_repeated(create()));
	CHECK(account_count() == 2);
	for (std::size_t i = 0; i < forget_period_count; i++)
		create(anna, text("more ", i));
	now_ms += answer_memory_ms + 1;
	for (std::size_t i = 0; i < forget_period_count; i++)
		create(anna, text("others ", i));
	CHECK(store->list("requests/")->size() <= forget_period_count);
}

TEST_CASE_FIXTURE(Bench, "a request that comes on several connections at once happens once")
{
	std::vector<std::future<std::string>> answers;
	for (int i = 0; i < 8; i++)
		answers.push_back(std::async(std::launch::async, [this] { return create().body; }));
	std::set<std::string> bodies;
	for (auto &answer : answers)
		bodies.insert(answer.get());
	CHECK(bodies.size() == 1);
	CHECK(account_count() == 1);
}

TEST_CASE_FIXTURE(Bench, "writers of one record under keys of their own lose nobody's change")
{
	const std::string id = text_of(object_of(create()), "id");
	std::vector<std::future<int>> answers;
	for (int i = 0; i < 8; i++)
		answers.push_back(std::async(std::launch::async, [this, i, &id] {
			const std::string body = text(R"({"name":"anna )", i, R"(","role":"admin"})");
			return ask(Method::put, "/api/v1/service-accounts/{id}", body, text("own ", i), {id})
				.status;
		}));
	for (auto &answer : answers)
		CHECK(answer.get() == 200);
	CHECK((*store->get("auth/service-accounts/item/" + id))->revision == 9);
}

TEST_CASE("a leader without a majority does nothing for a key: another one may have done it")
{
	FakeCluster cluster;
	cluster.lead();
	cluster.has_majority = false;
	RouteFixture bench(add_all, std::make_shared<FakeAppliance>(), &cluster);
	const Headers key{{"Idempotency-Key", "k"}};
	CHECK(bench.send(Method::post, accounts, anna, key).error() == "leader unknown");
	CHECK(bench.get(accounts).body == "[]");
	cluster.has_majority = true;
	CHECK(bench.send(Method::post, accounts, anna, key).status == 200);
}
