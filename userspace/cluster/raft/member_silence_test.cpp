// Tests forwarded requests that are in flight when the leader changes.
#include "cluster/raft/forwarding/to_leader.h"

#include "cluster/raft/member_fixture.h"

#include <future>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_SUITE_BEGIN("silent members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a leadership transfer cancels only the retryable requests for the leader")
{
	std::atomic<int> arrived = 0;
	std::atomic<bool> may_answer = false;
	Lab lab; // ends before what its members use
	for (const int number : {1, 2, 3}) {
		MemberOptions options = lab.options(number, number == 1 ? std::vector<std::string>()
									: std::vector{lab.seed(1)});
		options.on_forwarded = [&](const ForwardedRequest &) {
			arrived++;
			Lab::await([&] { return may_answer.load(); });
			return ForwardedReply{.status = 200,
					      .content_type = "text/plain",
					      .headers = {},
					      .body = "late",
					      .stream = nullptr};
		};
		auto started = Member::start(std::move(options), lab.files);
		REQUIRE_MESSAGE(started, (started ? "" : started.error().what));
		lab.members[number] = std::move(*started);
	}
	lab.await_voters(3);
	const int old = lab.leader(), other = old % 3 + 1;
	const auto ask = [&](ForwardedHeaders headers, bool is_retryable) {
		return std::async(std::launch::async, [&, is_retryable, headers = std::move(headers)] {
			return lab.members[other]->forward(lab.id(old), {.method = "PUT",
									 .path = "/",
									 .query = {},
									 .headers = headers,
									 .body = {},
									 .peer = {},
									 .is_local = false,
									 .from = {},
									 .is_retryable = is_retryable});
		});
	};
	const ForwardedHeaders for_leader{{std::string(forwarding_leader_mark), "1"}};
	auto to_leader = ask(for_leader, true);
	auto not_retryable = ask(for_leader, false);
	auto to_node = ask({}, true);
	Lab::await([&] { return arrived == 3; });
	REQUIRE(lab.members[old]->store().consensus().transfer_leadership(0));
	const auto given_up = to_leader.get();
	REQUIRE_FALSE(given_up);
	CHECK(given_up.error().kind == ErrorKind::unavailable);
	CHECK(given_up.error().what.contains("is unknown"));
	may_answer = true;
	for (const auto &answered : {to_node.get(), not_retryable.get()}) {
		REQUIRE_MESSAGE(answered, answered.error().what);
		CHECK(answered->body == "late");
	}
}

TEST_SUITE_END();
