// Tests the reuse of connections, with a fake clock.
#include "cluster/raft/forwarding/channels.h"

#include "cluster/pki/test_sanitizers.h"

#include <doctest/doctest.h>

#include <grpcpp/grpcpp.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

struct Pool {
	int opened = 0;
	ForwardingChannels channels{[this](consensus::NodeId node) -> ForwardingChannels::Channel {
		if (node == 0)
			return nullptr;
		opened++;
		return grpc::CreateChannel("127.0.0.1:1", grpc::InsecureChannelCredentials());
	}};
	Instant now = Instant{} + std::chrono::hours(1);
};

} // namespace

TEST_SUITE_BEGIN("channels to other members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a connection that came back is used again, by one request at a time and for its node only")
{
	Pool pool;
	auto first = pool.channels.take(7, pool.now);
	const auto second = pool.channels.take(7, pool.now);
	CHECK(pool.opened == 2);
	const auto *address = first.channel.get();
	pool.channels.give_back(std::move(first), pool.now);
	CHECK(pool.channels.take(8, pool.now).channel.get() != address);
	CHECK(pool.opened == 3);
	CHECK(pool.channels.take(7, pool.now).channel.get() == address);
	CHECK(pool.opened == 3);
	CHECK_FALSE(pool.channels.take(0, pool.now).channel);
}

TEST_CASE("a connection that was idle too long, or is older than the certificates, is not used again")
{
	Pool pool;
	pool.channels.give_back(pool.channels.take(7, pool.now), pool.now);
	pool.now += ForwardingChannels::idle_limit;
	pool.channels.give_back(pool.channels.take(7, pool.now), pool.now);
	CHECK(pool.opened == 2);
	pool.channels.clear();
	auto third = pool.channels.take(7, pool.now);
	CHECK(pool.opened == 3);
	pool.channels.clear();
	pool.channels.give_back(std::move(third), pool.now); // it was opened before
	(void)pool.channels.take(7, pool.now);
	CHECK(pool.opened == 4);
}

TEST_CASE("the number of idle connections is bounded")
{
	Pool pool;
	std::vector<ForwardingChannels::Lease> leases;
	for (std::size_t i = 0; i <= ForwardingChannels::idle_count; i++)
		leases.push_back(pool.channels.take(7, pool.now));
	const std::weak_ptr<grpc::ChannelInterface> last = leases.back().channel;
	for (auto &lease : leases)
		pool.channels.give_back(std::move(lease), pool.now);
	CHECK(last.expired());
}

TEST_SUITE_END();
