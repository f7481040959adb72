// Compares merged restrictions and the table for XDP with a direct reading of the same events.
#include "features/blocklist/block_table.h"

#include "base/address.h"
#include "features/sessions/revocation_kinds.h"

#include <doctest/doctest.h>

#include <random>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr std::int64_t start_ms = 1'800'000'000'000;

Restriction restriction(std::string_view name, std::string subject, std::int64_t at_ms,
			std::int64_t lifetime_ms)
{
	return {std::string(name), std::move(subject), static_cast<std::uint64_t>(start_ms + at_ms) << 16,
		start_ms + at_ms, start_ms + at_ms + lifetime_ms};
}

Restrictions with_all_kinds()
{
	Restrictions all;
	for (const RestrictionKind &kind : {block_kind, token_kind, user_kind, session_kind})
		all.add_kind(kind);
	return all;
}

// As the kernel's trie answers.
std::int64_t remaining_by(const std::vector<dataplane::Block> &table, const Address &address)
{
	const dataplane::Block *longest = nullptr;
	for (const dataplane::Block &block : table)
		if (block.network.contains(address) &&
		    (!longest || block.network.length > longest->network.length))
			longest = &block;
	return longest ? longest->remaining_ms : 0;
}

} // namespace

TEST_CASE("in any order of events, the latest event of a block wins and a revocation never shrinks")
{
	std::array events{restriction(topic::block, "192.0.2.1", 0, 90'000),
			  restriction(topic::unblock, "192.0.2.1/32", 1, 0),
			  restriction(topic::block, "192.0.2.2", 2, 90'000),
			  restriction(topic::block, "192.0.2.2", 3, 10),
			  restriction(topic::user, "eve", 4, 90'000),
			  restriction(topic::user, "eve", 5, 10)};
	do {
		Restrictions all = with_all_kinds();
		for (const Restriction &event : events)
			(void)all.merge(event, start_ms + 100);
		CHECK(all.all_active(topic::block, start_ms + 100).empty());
		const Restriction *user = all.find_active(topic::user, "eve", start_ms + 100);
		REQUIRE(user);
		CHECK(user->since_ms == start_ms + 5);
		for (const Restriction &event : events)
			CHECK_FALSE(all.merge(event, start_ms + 100));
	} while (std::next_permutation(events.begin(), events.end(),
				       [](const auto &a, const auto &b) { return a.stamp < b.stamp; }));
}

TEST_CASE("the Store has a revocation only if it has all of it")
{
	Restrictions all = with_all_kinds();
	Restriction stored = restriction(topic::token, "t", 0, 1000);
	stored.is_stored = true;
	CHECK(all.merge(stored, start_ms)->is_stored);
	CHECK_FALSE(all.merge(restriction(topic::token, "t", 0, 2000), start_ms)->is_stored);
	CHECK_FALSE(all.merge(stored, start_ms));
	stored.until_ms += 1000;
	CHECK(all.merge(stored, start_ms)->is_stored);
}

TEST_CASE("what another member writes into an event is bounded and harmless")
{
	const Restriction block = with_all_kinds().bounded(
		read_event({"block.ip", "192.0.2.1", R"({"until_ms": 9000000000000000000, "by": "a\nb"})", "",
			    start_ms}));
	CHECK(block.until_ms == start_ms + retention_ms);
	CHECK(block.by == "a\\nb");
	Restrictions all = with_all_kinds();
	CHECK_FALSE(all.merge(restriction(topic::block, "no address", 0, 1000), start_ms));
	for (std::size_t number = 0; number <= Restrictions::limit_count; number++)
		(void)all.merge(restriction(topic::session, std::to_string(number), 0, 1000), start_ms);
	CHECK(all.all_active(topic::session, start_ms).size() == Restrictions::limit_count);
	CHECK(all.merge(restriction(topic::token, "t", 0, 1000), start_ms));
	all.forget_old(start_ms + retention_ms);
	CHECK_FALSE(all.is_full(topic::session));
}

TEST_CASE("by the longest prefix, an address is blocked as long as any block says and never if it is exempt")
{
	std::mt19937 random(18); // NOLINT(cert-msc32-c,cert-msc51-cpp): the same every time
	const auto any_network = [&] {
		return Network::around(ipv4(0xc0000200 + random() % 256),
				       static_cast<std::uint8_t>(24 + random() % 9));
	};
	for (int round = 0; round < 200; round++) {
		const std::vector<Exemption> exemptions{{any_network(), ""}, {any_network(), ""}};
		Restrictions all = with_all_kinds();
		for (int count = 0; count < 12; count++)
			(void)all.merge(restriction(topic::block, format_network(any_network()), count,
						    1 + static_cast<int>(random() % 1000)),
					start_ms);
		const auto blocks = all.all_active(topic::block, start_ms);
		const auto table = block_table(blocks, exemptions, start_ms);
		for (std::uint32_t host = 0; host < 256; host++) {
			const Address address = ipv4(0xc0000200 + host);
			std::int64_t due_ms = 0;
			for (const Restriction &block : blocks)
				if (parse_ipv4_network(block.subject)->contains(address))
					due_ms = std::max(due_ms, block.until_ms - start_ms);
			const bool is_exempt = exemptions[0].network.contains(address) ||
					       exemptions[1].network.contains(address);
			REQUIRE(remaining_by(table, address) == (is_exempt ? 0 : due_ms));
		}
	}
	CHECK(block_table({restriction(topic::block, "0.0.0.0/0", 0, 1000)}, {}, start_ms).empty());
}

TEST_CASE("the table has IPv6 blocks and their exemptions, but no block that is too wide")
{
	const auto table = block_table(
		{restriction(topic::block, "2001:db8::/32", 0, 1000),
		 restriction(topic::block, "3ffe::/31", 0, 1000)},
		{{parse_network("2001:db8:1::/64").value(), ""}, {parse_network("0.0.0.0/0").value(), ""}},
		start_ms);
	CHECK(remaining_by(table, parse_address("2001:db8:2::1").value()) == 1000);
	CHECK(remaining_by(table, parse_address("2001:db8:1::1").value()) == 0);
	CHECK(remaining_by(table, parse_address("3ffe::1").value()) == 0);
}
