// Tests what the proxy sends to neuwerkd, and the bounds of its queues.
#include "proxy/process/outbox.h"

#include "abi/verdict.h"

#include <doctest/doctest.h>

namespace neuwerk::proxy {

namespace {

using inspection::Reason;
using Step = inspection::Verdict::Step;

struct Fixture {
	ManualClock clock;
	Outbox outbox{clock};
	inspection::Connection connection{.packet = {.source = ipv4(0x0a000002),
						     .destination = ipv4(0xc0000201),
						     .destination_port = 443},
					  .name = "a.test"};
	std::vector<Resolution> results;

	void report(Step step, Reason reason, std::string_view path = "/")
	{
		const inspection::Verdict verdict{
			step, reason, {.verdict = NW_VERDICT_denied_by_rule, .group = 1, .rule = 2}};
		outbox.report({connection, verdict, 7, "GET", path});
	}
	void resolve()
	{
		outbox.resolve({connection.packet.source, "a.test", 443, false},
			       [this](Resolution result) { results.push_back(std::move(result)); });
	}
};

} // namespace

TEST_CASE_FIXTURE(Fixture, "allowed connections are counted by rule, and denials are events")
{
	report(Step::allow, Reason::none);
	report(Step::allow, Reason::none);
	report(Step::deny, Reason::policy);
	report(Step::allow, Reason::policy);
	report(Step::deny, Reason::no_ca);
	const v1::ProxyBatch batch = outbox.take({});
	REQUIRE(batch.hits_size() == 1);
	CHECK(batch.hits(0).count() == 2);
	CHECK(batch.hits(0).rule() == 2);
	REQUIRE(batch.contacts_size() == 1);
	CHECK(batch.contacts(0).server() == "192.0.2.1");
	REQUIRE(batch.events_size() == 3);
	CHECK(batch.events(0).verdict() == "denied_by_rule");
	CHECK(batch.events(1).verdict() == "passed_to_proxy");
	CHECK(batch.events(2).verdict() == "dropped_no_proxy");
	CHECK(outbox.take({}).ByteSizeLong() == 0);
}

TEST_CASE_FIXTURE(Fixture, "a path with invalid UTF-8 and control characters does not spoil its batch")
{
	report(Step::deny, Reason::bad_path, "/\xff\x1b" + std::string(10'000, 'a'));
	v1::ProxyBatch received;
	REQUIRE(received.ParseFromString(outbox.take({}).SerializeAsString()));
	CHECK(received.events(0).path().starts_with("/\\ufffd\\u001baaa"));
	CHECK(received.events(0).path().size() < 2 * Outbox::text_limit_bytes);
}

TEST_CASE_FIXTURE(Fixture, "events beyond the limit are counted, and the next event reports them")
{
	for (int i = 0; i < Outbox::event_limit_count + 5; i++)
		report(Step::deny, Reason::policy);
	CHECK(outbox.take({}).events_size() == Outbox::event_limit_count);
	report(Step::deny, Reason::policy);
	CHECK(outbox.take({}).events(0).lost() == 5);
	CHECK(outbox.lost_count() == 5);
}

TEST_CASE_FIXTURE(Fixture,
		  "the access log leaves in batches, without session ids, and counts what does not fit")
{
	for (std::size_t i = 0; i < Outbox::request_limit_count + 3; i++)
		outbox.log({.packet = connection.packet, .path = "/a;jsessionid=1/b"});
	CHECK(outbox.lost_count() == 3);
	for (std::size_t i = 0; i < Outbox::request_limit_count; i += Outbox::request_batch_count) {
		const v1::ProxyBatch batch = outbox.take({});
		REQUIRE(batch.requests_size() == Outbox::request_batch_count);
		CHECK(batch.requests(0).path() == "/a/b");
	}
	CHECK(outbox.take({}).requests().empty());
}

TEST_CASE_FIXTURE(Fixture, "a query is sent once for each reader, and answered once")
{
	resolve();
	v1::ProxyAnswer answer;
	answer.set_id(outbox.take({}).queries(0).id());
	CHECK(outbox.take({}).queries_size() == 0);
	outbox.repeat_queries();
	CHECK(outbox.take({}).queries_size() == 1);
	answer.add_addresses("192.0.2.1");
	outbox.answer(answer);
	outbox.answer(answer);
	REQUIRE(results.size() == 1);
	CHECK(results[0].addresses == std::vector{ipv4(0xc0000201)});
}

TEST_CASE_FIXTURE(Fixture, "queries fail beyond their limit and after their timeout")
{
	for (std::size_t i = 0; i <= Outbox::query_limit_count; i++)
		resolve();
	outbox.expire_queries();
	REQUIRE(results.size() == 1);
	CHECK(results[0].problem.starts_with("too many"));
	clock.advance(Outbox::query_timeout);
	outbox.expire_queries();
	CHECK(results.size() == Outbox::query_limit_count + 1);
	CHECK(results.back().problem.ends_with("in time"));
}

} // namespace neuwerk::proxy
