// Tests the shares and limits of the proxy. It opens no socket.
#include "proxy/quotas.h"

#include "policy/model/abi_address.h"
#include "proxy/flows.h"

#include <doctest/doctest.h>

namespace neuwerk::proxy {

namespace {

struct QuotaSite {
	Quotas quotas{7};
	nw_admission_limits limits{.has_fair_shares = 1};
	std::uint64_t now_ns = 10 * Quotas::hold_ns;

	static Claim claim(std::uint32_t client, std::uint16_t group = 0, std::uint64_t pool = 1)
	{
		return {{model::to_abi(ipv4(client)), group}, pool << 40, 320, true};
	}
	int fill(const Claim &wanted)
	{
		int count = 0;
		while (count < 1000 && !quotas.take(wanted, limits, now_ns))
			count++;
		return count;
	}
};

} // namespace

TEST_CASE_FIXTURE(QuotaSite, "a client of the proxy leaves ports to its group, and the group to others")
{
	CHECK(fill(claim(1)) == 300);
	CHECK(fill(claim(2)) == 10);
	CHECK(fill(claim(3, 1)) == 10);
	limits.has_fair_shares = 0;
	CHECK(fill(claim(1, 0, 2)) == 320);
}

TEST_CASE_FIXTURE(QuotaSite, "the port of a closed connection is free at once")
{
	fill(claim(1));
	quotas.release(claim(1));
	CHECK(fill(claim(1)) == 1);
}

TEST_CASE_FIXTURE(QuotaSite, "each limit holds exactly in the proxy")
{
	limits = {.flows = 12,
		  .translated_flows = 9,
		  .flows_per_group = 7,
		  .flows_per_source = 5,
		  .ports_per_source = 3};
	CHECK(fill(claim(1)) == 3);
	CHECK(fill(claim(1, 0, 2)) == 2);
	CHECK(fill(claim(2)) == 2);
	Claim other = claim(3, 1);
	CHECK(fill(other) == 2);
	other = claim(4, 1);
	other.is_translated = false;
	CHECK(fill(other) == 3);
}

TEST_CASE_FIXTURE(QuotaSite, "closing its connections does not reset the rate limit of a client")
{
	limits.new_flows_per_source_s = 4;
	REQUIRE(fill(claim(1)) == 4);
	for (int i = 0; i < 4; i++)
		quotas.release(claim(1));
	CHECK(fill(claim(1)) == 0);
	CHECK(fill(claim(2)) == 4);
	now_ns += Quotas::hold_ns / 2;
	CHECK(fill(claim(1)) == 2);
}

TEST_CASE("a client with idle connections leaves some to the others, and is named")
{
	const Dependencies dependencies{.generation = [] { return 1U; }};
	const Settings settings{.connection_limit_count = 64};
	Flows flows(dependencies);
	for (int i = 0; i < 64; i++)
		CHECK(flows.add_client({ipv4(1)}, settings) == (i < 60));
	CHECK(flows.add_client({ipv4(2)}, settings));
	CHECK(model::from_abi(flows.update_usage().at(0).source).to_ipv4() == 1);
}

} // namespace neuwerk::proxy
