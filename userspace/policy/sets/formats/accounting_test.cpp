// Checks for every format that each item of a list becomes an entry or is reported.
#include "policy/sets/formats/feed_formats.h"

#include "base/text.h"

#include <doctest/doctest.h>

#include <map>
#include <random>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t listed_item_count = 400;

struct ListShape {
	std::string head;
	std::vector<std::string> records; // The item replaces `%`.
	std::string separator = "\n", tail = {};
};

// clang-format off
const std::map<Format, ListShape> list_shapes{
	{Format::plain, {"# title\n", {"%", "% # remark", "0.0.0.0 %", "acl one dst %", "http_port %"}}},
	{Format::hosts, {"", {"0.0.0.0 %", "192.0.2.1 %", "%", "no %"}}},
	{Format::dnsmasq, {"", {"local=/%/", "server=/%/#", "server=/%/192.0.2.1", "cname=%"}}},
	{Format::adguard, {"[Adblock]\n", {"||%^", "@@||%^", "||%^$badfilter", "||%^$important", "%##.ad", ":: %", "%"}}},
	{Format::rpz, {"@ SOA a. b. 1 2 3 4 5\n", {"% CNAME .", "% TXT a", "% CNAME rpz-passthru.", "%"}}},
	{Format::csv, {"id,host,port\n", {"1,%,", "2,%,80", "3,%,", "4,%,x"}}},
	{Format::spamhaus, {"", {R"({"cidr":"%"})", R"({"other":"%"})"}, "\n", text("\n", R"({"type":"metadata","records":)", listed_item_count, '}')}},
	{Format::abuse_ch, {"[", {R"({"ioc_value":"%"})", R"({"other":"%"})"}, ",", "]"}},
	{Format::taxii, {R"({"objects":[)", {R"({"type":"indicator","pattern":"[url:value = '%']"})", R"({"type":"note","id":"%"})",
		R"({"type":"indicator","id":"same","pattern":"[file:name = '%']"})"}, ",", "]}"}},
	{Format::aws, {R"({"prefixes":[)", {R"({"ip_prefix":"%"})", R"("%")"}, ",", "]}"}},
	{Format::google, {R"({"prefixes":[)", {R"({"ipv4Prefix":"%"})", R"("%")"}, ",", "]}"}},
	{Format::azure, {R"({"values":[)", {R"({"properties":{"addressPrefixes":["%"]}})"}, ",", "]}"}},
	{Format::github, {R"({"domains":{"a":{"b":[)", {R"("%")"}, ",", "]}}}"}},
	{Format::microsoft365, {"[", {R"({"urls":["%"]})", R"({"ips":["%"],"tcpPorts":"x"})"}, ",", "]"}},
	{Format::json, {R"({"a":[)", {R"("%")", R"({"a":["%"]})"}, ",", "]}"}}};
// clang-format on

std::string random_list(const ListShape &shape, std::minstd_rand random)
{
	std::string list = shape.head;
	for (std::size_t count = 0; count < listed_item_count; count++) {
		const auto number = random() % 40;
		const std::array<std::string, 8> items{text('h', number, ".example"),
						       text("www.h", number, ".example"),
						       text("192.0.2.", number),
						       text("2001:db8::", number),
						       "10.0.0.1",
						       "localhost",
						       "a..b",
						       std::string(32, 'f')};
		std::string record = shape.records[random() % shape.records.size()];
		list += (count == 0 ? "" : shape.separator) +
			record.replace(record.find('%'), 1, items.at(random() % items.size()));
	}
	return list + shape.tail;
}

} // namespace

TEST_CASE("in every format, the entries and the reported omissions add up to the whole list")
{
	REQUIRE(list_shapes.size() == format_names.size());
	for (const auto &each : list_shapes)
		for (std::uint32_t seed = 1; seed <= 20; seed++) {
			INFO(name_of(each.first), " with seed ", seed);
			const std::string list = random_list(each.second, std::minstd_rand(seed));
			const auto feed = read_feed(std::array{std::string_view(list)}, {each.first});
			REQUIRE_MESSAGE(feed, feed.error().what);
			CHECK(feed->entries.size() + feed->skipped.count + feed->reserved.count +
				      feed->ignored.count ==
			      listed_item_count);
		}
}

} // namespace neuwerk::feeds
