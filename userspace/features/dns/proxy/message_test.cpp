// Tests malformed queries, and answers with unrequested records.
#include "features/dns/proxy/answer.h"

#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

Query read_of(const std::string &message)
{
	Query read;
	REQUIRE(read_query(message, read));
	return read;
}

Answer filtered(const std::vector<std::string> &answers, std::uint16_t kind = type::a,
		bool strips_ech = false)
{
	const auto closed = protected_networks({{ipv4(0x0a000000), 8}}, false);
	return read_answer(response(query("WWW.example", kind), answers, flag::authentic),
			   {closed, strips_ech})
		.value_or(Answer());
}

} // namespace

TEST_CASE("labels of 63 bytes and a name of 253 are read; one byte more is not")
{
	const std::string label(63, 'a'), longest = text(label, '.', label, '.', label, '.', label.substr(2));
	CHECK(read_of(query(longest)).name == longest);
	CHECK(read_of(query(longest + 'a')).fault == Rcode::formerr);
	CHECK(read_of(query(label + "a.example")).fault == Rcode::formerr);
}

TEST_CASE("the root has an empty name, and only letters of the name change their case")
{
	CHECK(read_of(numbers({1, 0, 1, 0, 0, 0}) + '\0' + numbers({2, 1})).name.empty());
	const Query https = read_of(query("@AZ[.Example", 'A'));
	CHECK(https.name == "@az[.example");
	CHECK(number_at(https.key, https.question.size() - 4) == 'A');
}

TEST_CASE("a dot or a line break within a label cannot pass for another name")
{
	CHECK(read_of(numbers({1, 0, 1, 0, 0, 0}) + "\3a.B\2c\n" + '\0' + numbers({1, 1})).name ==
	      R"(a\046b.c\010)");
}

TEST_CASE("loops, cuts, second questions, transfers and later versions have their codes; answers get none")
{
	const std::string good = query("a.example");
	const auto with = [&](std::size_t offset, std::uint32_t number) {
		std::string changed = good;
		set_number(changed, offset, number);
		return changed;
	};
	for (const std::string &bad :
	     {with(12, 0xc00c), with(4, 2), with(4, 0), with(6, 1), with(10, 2), with(good.size() - 2, 9)})
		CHECK(read_of(bad).fault == Rcode::formerr);
	for (std::size_t bytes = header_bytes; bytes < good.size(); bytes++)
		CHECK(read_of(good.substr(0, bytes)).fault == Rcode::formerr);
	CHECK(read_of(with(2, 5 << 11)).fault == Rcode::notimp);
	CHECK(read_of(query("example", type::axfr)).fault == Rcode::notimp);
	CHECK(read_of(with(good.size() - 6, 1)).fault == Rcode::badvers);
	Query unused;
	CHECK_FALSE(read_query(with(2, flag::response), unused));
	CHECK_FALSE(read_query(good.substr(0, 11), unused));
}

TEST_CASE("only addresses at the end of the question's chain stay, in whatever order it comes")
{
	const Answer answer =
		filtered({address_record("CDN.net", web, 20), address_record("bank.example", other_web),
			  record("edge.net", cname, wire_name("cdn.net")),
			  record("cdn.net", type::aaaa, std::string(16, 1)),
			  record("www.example", cname, wire_name("edge.net"), 1U << 20)});
	CHECK(answer.addresses == std::vector{web});
	CHECK(number_at(answer.message, 6) == 3);
	CHECK_FALSE(has(answer.message, "bank"));
	CHECK((number_at(answer.message, 2) & flag::authentic) == 0);
	CHECK(answer.lifetime_s == 20);
	CHECK(number_at(answer.message, answer.ttl_offsets.back() + 2U) == ttl_limit_s);
	CHECK(read_answer(answer.message, {}).value_or(Answer()).message == answer.message);
	CHECK(filtered({record("www.example", cname, wire_name("www.example"))}).addresses.empty());
}

TEST_CASE("an address of another class, or in a protected network, is neither granted nor passed on")
{
	std::string chaos = address_record("www.example", web);
	set_number(chaos, wire_name("www.example").size() + 2, 3);
	CHECK(number_at(filtered({chaos}).message, 6) == 0);
	for (const std::uint32_t closed : {0x0a010203U, 0x7f000001U, 0xa9fea9feU, 0U, 0xf0000001U}) {
		const Answer answer = filtered(
			{address_record("www.example", ipv4(closed)), address_record("www.example", web)});
		CHECK(answer.addresses == std::vector{web});
		CHECK(number_at(answer.message, 6) == 1);
	}
}

TEST_CASE("HTTPS records lose their address hints, and ech where that is closed")
{
	const std::string head = numbers({1}) + '\0', alpn = numbers({1, 3}) + "\2h2",
			  ech = numbers({5, 6}) + "secret";
	const std::string whole = record("www.example", https,
					 head + numbers({0, 2, 5}) + alpn + numbers({4, 4}) + "hint" + ech);
	CHECK(filtered({whole}, https).message.ends_with(head + numbers({0, 2, 5}) + alpn + ech));
	CHECK(filtered({whole}, https, true).message.ends_with(numbers({10}) + head + alpn));
	const std::string with_ipv6 =
		record("www.example", https, head + alpn + numbers({6, 16}) + "sixteen byte hnt");
	CHECK(filtered({with_ipv6}, https).message.ends_with(numbers({10}) + head + alpn));
}

TEST_CASE("an answer that is cut, or whose names point in a circle, is malformed")
{
	const std::string good = response(query("a.example"), {address_record("a.example", web)});
	CHECK_FALSE(read_answer(good.substr(0, good.size() - 1), {}));
	CHECK_FALSE(
		read_answer(response(query("a.example"), {numbers({0xc000 + 27, 1, 1, 0, 0, 4, 1, 1})}), {}));
}

} // namespace neuwerk::names::test
