// Tests that a write is retried with one idempotency key until its outcome is known, and that a read is sent
// once.
#include "client/repeating_transport.h"
#include "test_world.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

std::string key_of(const Request &request)
{
	for (const auto &[name, value] : request.headers)
		if (name == "Idempotency-Key")
			return value;
	return "";
}

// Simulates broken or refused connections before the scripted responses begin.
class Breaking final : public Transport {
public:
	Breaking(TestWorld &world, int cut_count, int closed_count)
	    : way_(world), cut_count_(cut_count), closed_count_(closed_count)
	{
	}
	Result<Response> exchange(const Request &request) override
	{
		was_cut_off_ = cut_count_-- > 0;
		if (was_cut_off_ || closed_count_-- > 0)
			return fail(ErrorKind::unavailable, was_cut_off_ ? "cut off" : "not running");
		return way_.exchange(request);
	}
	Result<Response> stream(const Request &request, const std::function<void()> &opened,
				const std::function<bool(std::string_view)> &take) override
	{
		return way_.stream(request, opened, take);
	}
	bool was_cut_off() const override
	{
		return was_cut_off_;
	}

private:
	TestWorld::Scripted way_;
	int cut_count_, closed_count_;
	bool was_cut_off_ = false;
};

} // namespace

TEST_CASE("a write is retried with the same key while there is no leader")
{
	TestWorld ctl;
	ctl.pauses = 9;
	ctl.answer(502, "{}").answer(503, "{}", {{"retry-after", "1"}}).answer(504, "{}").answer(204, "");
	CHECK(ctl({"feed", "delete", "prod"}) == 0);
	REQUIRE(ctl.requests.size() == 4);
	const std::string key = key_of(ctl.requests[0]);
	CHECK(key.size() == 32);
	for (const Request &request : ctl.requests)
		CHECK(key_of(request) == key);

	ctl.answer(204, "");
	CHECK(ctl({"feed", "delete", "prod"}) == 0);
	CHECK(key_of(ctl.requests.back()) != key);
}

TEST_CASE("a permanently refused write and a read are sent once")
{
	TestWorld ctl;
	ctl.pauses = 9;
	CHECK(ctl.answer(503, R"({"error":"needs a cluster"})")({"feed", "delete", "prod"}) == 8);
	CHECK(ctl.answer(409, "{}")({"feed", "delete", "prod"}) == 5);
	CHECK(ctl.answer(503, "{}", {{"retry-after", "1"}})({"nat", "show"}) == 8);
	CHECK(ctl.requests.size() == 3);
	CHECK(key_of(ctl.requests.back()).empty());
}

TEST_CASE("the number of retries is limited")
{
	TestWorld ctl;
	ctl.pauses = 99;
	for (int i = 0; i < send_limit_count; i++)
		ctl.answer(502, "{}");
	CHECK(ctl({"feed", "delete", "prod"}) == 8);
	CHECK(ctl.requests.size() == send_limit_count);
}

TEST_CASE("a write is retried after a broken connection, but not if the appliance is not running")
{
	TestWorld ctl;
	const auto pause = [](std::chrono::seconds) { return true; };
	const auto stopped = repeating_transport(std::make_unique<Breaking>(ctl, 0, 1), pause);
	CHECK(stopped->exchange({.method = "DELETE"}).error().what == "not running");

	// The appliance crashes during the request, and takes a moment to restart.
	ctl.answer(204, "");
	const auto restarted = repeating_transport(std::make_unique<Breaking>(ctl, 1, 2), pause);
	CHECK(restarted->exchange({.method = "DELETE"})->status == 204);
}
