// Reads a small list of each format, and replies that are no list.
#include "policy/sets/formats/feed_formats.h"

#include "base/address.h"
#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::feeds;

namespace {

constexpr std::int64_t now_s = 1'790'000'000; // in September 2026

Result<Feed> read_page(std::string_view page, ReadOptions options = {})
{
	options.now_s = now_s;
	return read_feed({&page, 1}, options);
}

// "!" marks an exception, and "~" the host of a URL.
std::string summary(const Result<Feed> &feed)
{
	if (!feed)
		return feed.error().what;
	std::string out = text(name_of(feed->format), ':');
	for (const Entry &entry : feed->entries) {
		const Network *network = std::get_if<Network>(&entry.target);
		out += text(' ', entry.is_exception ? "!" : "", entry.is_from_url ? "~" : "",
			    network ? format_network(*network) : std::get<std::string>(entry.target));
		for (const std::uint16_t port : feed->ports.at(entry.ports).tcp)
			out += text(",t", port);
		for (const std::uint16_t port : feed->ports.at(entry.ports).udp)
			out += text(",u", port);
	}
	for (const Omissions::Example &each : feed->skipped.examples)
		out += text(" skip@", each.position);
	return out;
}

std::string summary_of(std::string_view page, std::vector<std::string> selection = {})
{
	return summary(read_page(page, {.selection = std::move(selection)}));
}

void check_refusal(std::string_view page, const char *cause, std::vector<std::string> selection = {})
{
	const auto feed = read_page(page, {.selection = std::move(selection)});
	CAPTURE(page);
	REQUIRE_MESSAGE(!feed, summary(feed));
	CHECK_MESSAGE(feed.error().what.contains(cause), feed.error().what);
}

std::string indicator(int id, std::string_view pattern, std::string_view more = "")
{
	return text(R"({"type":"indicator","id":"indicator--)", id, R"(","pattern":")", pattern, '"', more,
		    '}');
}

} // namespace

TEST_CASE("a plain list may have remarks, quotes, repetitions, ranges and netmasks")
{
	CHECK(summary_of(
		      "\xef\xbb\xbf# caf\xe9\r\n192.0.2.9 ; a\r\n\"192.0.2.9\",\r\n192.0.2.3 - 192.0.2.5\r\n"
		      "198.51.100.0/255.255.255.128\r\nBad[.]Example.\r\n192.0.2.1/"
		      "24\r\n[2001:db8::1]:25\r\n192.0.2.7 192.0.2.8") ==
	      "plain: 192.0.2.3/32 192.0.2.4/31 192.0.2.9/32 198.51.100.0/25 2001:db8::1/128,t25,u25 "
	      "bad.example skip@7 skip@9");
}

TEST_CASE("the host of a URL is not its user name, and a direct entry outranks it")
{
	CHECK(summary_of("https://a.example@b.example:8443/x\nhttp://c.example\\@d.example/"
			 "\nc.example\nhttp://*.example.com/\n") == "plain: ~b.example c.example skip@4");
}

TEST_CASE("reserved networks are left out, also from a larger network, unless they are asked for")
{
	constexpr std::string_view list = "10.0.0.0/7\n192.168.1.1\nfe80::/10\n224.0.0.0/3\n";
	const auto feed = read_page(list);
	CHECK(summary(feed) == "plain: 11.0.0.0/8");
	CHECK(feed.value().reserved.count == 4);
	CHECK(summary(read_page(list, {.keeps_reserved = true})) ==
	      "plain: 10.0.0.0/7 192.168.1.1/32 224.0.0.0/3 fe80::/10");
	check_refusal("10.1.0.0/16\n", "only private");
}

TEST_CASE("two ACLs of Squid are never merged unasked")
{
	constexpr std::string_view list = "acl good dstdomain -n .a.example b.example\nacl bad dst "
					  "192.0.2.0/24\nacl re url_regex x\nhttp_port 1\n";
	check_refusal(list, "select acl=NAME");
	CHECK(summary_of(list, {"acl=good"}) == "plain: .a.example b.example skip@3");
}

TEST_CASE("a hosts file gives its names, without those of the host itself")
{
	CHECK(summary_of("127.0.0.1 localhost localhost.localdomain\nfe80::1%lo0 localhost\n0.0.0.0 0.0.0.0\n"
			 "0.0.0.0\tA.example b.example # c.example\n0.0.0.0 192.0.2.1\n") ==
	      "hosts: a.example b.example skip@5");
}

TEST_CASE("an AdGuard rule is taken whole or not at all, and the ranks of rules are resolved")
{
	CHECK(summary_of("||a.example^\n@@||ok.a.example^\n||x.ok.a.example^\n||b.example^$important\n@@||no."
			 "b.example^\n"
			 "||c.example^\n||c.example^$badfilter\n||d.example^$third-party\n||e.example/"
			 "x\n||f.example\ng.example\n||192.0.2.1^\n") ==
	      "adguard: 192.0.2.1/32 .a.example .b.example !.ok.a.example g.example skip@8 skip@9 skip@10");
	CHECK(summary_of("||*.example^\n") == "adguard: *.example");
}

TEST_CASE("a response policy zone has relative or absolute names")
{
	constexpr std::string_view wanted =
		"rpz: 192.0.2.0/24 2001:db8:1::/48 *.a.example !b.a.example skip@7";
	CHECK(summary_of("@ SOA a. b. (\n 1 2 3 4 5 )\n*.a.example 60 IN CNAME .\nb.a.example CNAME "
			 "rpz-passthru.\n"
			 "24.0.2.0.192.rpz-ip CNAME .\n48.zz.1.db8.2001.rpz-ip CNAME "
			 ".\nn.example.rpz-nsdname CNAME .\n") == wanted);
	CHECK(summary_of("z.test. 1 IN SOA a. b. 1 2 3 4 5\n$ORIGIN a.example.z.test.\n* CNAME .\nb CNAME "
			 "rpz-passthru.\n"
			 "24.0.2.0.192.rpz-ip.z.test. CNAME .\n48.zz.1.db8.2001.rpz-ip.z.test. CNAME "
			 ".\nother.test. CNAME .\n") == wanted);
}

TEST_CASE("CSV has any separator and a header at any row, and its column is not guessed")
{
	CHECK(summary_of("Export\n\nnote;IP;Port\n\"a;\n\"\"b\";192.0.2.1;443\nc;192.0.2.2;\nd;;\n") ==
	      "csv: 192.0.2.1/32,t443,u443 192.0.2.2/32 skip@7");
	CHECK(summary_of("# \"id\",\"ioc_value\",\"malware\"\n\"1\", \"a.example\", \"win.b\"\n") ==
	      "csv: a.example");
	CHECK(summary_of("id,ip,port\n1,\" \"\"192.0.2.1\"\"\",80.0\n") == "csv: 192.0.2.1/32,t80,u80");
	constexpr std::string_view two_columns = "from,to\n192.0.2.1,192.0.2.9\n";
	check_refusal(two_columns, "the columns from and to");
	CHECK(summary_of(two_columns, {"column=To"}) == "csv: 192.0.2.9/32");
	CHECK(summary_of(two_columns, {"column=1"}) == "csv: 192.0.2.1/32");
	check_refusal("1,192.0.2.1\n2,\"192.0.2", "cut off");
	check_refusal("1,192.0.2.1\n# Number of entries: 2\n", "announces 2 rows");
}

TEST_CASE("the end of a range, a prefix length and a port may have columns of their own")
{
	CHECK(summary_of("Start\tEnd\tNetblock\n192.0.2.0\t192.0.2.255\t24\n") == "csv: 192.0.2.0/24");
	CHECK(summary_of("network,prefix\n192.0.2.0,24\n") == "csv: 192.0.2.0/24");
	CHECK(summary_of("address,Subnet mask\n192.0.2.0,255.255.255.0\n") == "csv: 192.0.2.0/24");
	CHECK(summary_of("name,prefix\na,192.0.2.1\n") == "csv: 192.0.2.1/32");
	CHECK(summary_of("# Seen,DstIP,DstPort\n1,192.0.2.1,80\n") == "csv: 192.0.2.1/32,t80,u80");
	CHECK(summary_of("ip,port,Protocol\n192.0.2.1,80,TCP\n") == "csv: 192.0.2.1/32,t80");
	CHECK(summary_of("# (1) start of netblock\n192.0.2.0\t192.0.2.255\t24\t9\tisp.example\n") ==
	      "csv: 192.0.2.0/24");
}

TEST_CASE("a list of Spamhaus must end with the count of its records")
{
	const std::string record = "{\"cidr\":\"192.0.2.0/24\"}\n",
			  end = R"({"type":"metadata","timestamp":7,"records":1})";
	CHECK(summary_of(record + end) == "spamhaus: 192.0.2.0/24");
	CHECK(read_page(record + end).value().published_s == 7);
	check_refusal(record, "cut off");
	check_refusal(record + record + end, "cut off");
}

TEST_CASE("the JSON of abuse.ch is an object by id, or an array")
{
	CHECK(summary_of(R"({"1":[{"ioc_value":"192.0.2.1:80"}],"2":[{"ioc_value":"00ff"}]})") ==
	      "abuse-ch: 192.0.2.1/32,t80,u80 skip@2");
	CHECK(summary_of(R"([{"ip_address":"192.0.2.1","port":81}])") == "abuse-ch: 192.0.2.1/32,t81,u81");
}

TEST_CASE("of a STIX indicator only the latest version counts, while it is valid and only lists hosts")
{
	const std::string first = text(
		R"({"more":true,"objects":[)",
		indicator(1, "[domain-name:value = 'a.example'] OR [ipv4-addr:value='192.0.2.1']"), ',',
		indicator(2, "[ipv4-addr:value = '192.0.2.2']",
			  R"(,"modified":"2026-02-01T00:00:00Z","revoked":true)"),
		',',
		indicator(3, "[ipv4-addr:value = '192.0.2.3']", R"(,"valid_until":"2026-01-01T00:00:00Z")"),
		',', indicator(4, "[ipv4-addr:value != '192.0.2.4']"), ',',
		indicator(5, "[ipv4-addr:value = '192.0.2.5' AND network-traffic:dst_port = 25]"), "]}");
	const std::string second = text(
		R"({"objects":[)",
		indicator(2, "[ipv4-addr:value = '192.0.2.2']", R"(,"modified":"2026-01-01T00:00:00Z")"), ',',
		indicator(6, "[ipv4-addr:value = '192.0.2.6']", R"(,"valid_until":"2027-01-01T00:00:00Z")"),
		"]}");
	const std::string_view pages[] = {first, second};
	const auto feed = read_feed(pages, {.now_s = now_s});
	CHECK(summary(feed) == "taxii: 192.0.2.1/32 192.0.2.6/32 a.example skip@2 skip@3 skip@4 skip@5");
	CHECK(feed.value().entries.at(1).expires_s == 1'798'761'600);
	check_refusal(first, "announces more");
}

TEST_CASE("a STIX indicator has its confidence, and a collection without a valid one matches nothing")
{
	const auto read = [](std::string_view more) {
		return read_page(text(R"({"objects":[)",
				      indicator(1, "[ipv4-addr:value = '192.0.2.1']", more), "]}"),
				 {.now_s = now_s})
			.value();
	};
	CHECK(read(R"(,"confidence":20)").entries.at(0).confidence == 20);
	for (const std::string_view more : {R"(,"revoked":true)", R"(,"indicator_types":["benign"])"}) {
		const Feed feed = read(more);
		CHECK(feed.entries.at(0).expires_s < now_s);
		CHECK(feed.warnings.size() == 1);
	}
}

TEST_CASE("a selection needs one value of each key, and an error names what there is")
{
	constexpr std::string_view list =
		R"({"prefixes":[{"ip_prefix":"192.0.2.0/25","service":"S3","region":"a-1"},
		{"ip_prefix":"192.0.2.128/25","service":"EC2","region":"b-1"}],
		"ipv6_prefixes":[{"ipv6_prefix":"2001:db8::/48","service":"S3","region":"c-1"}]})";
	CHECK(summary_of(list, {"service=s3", "region=a-1", "region=c-1"}) ==
	      "aws: 192.0.2.0/25 2001:db8::/48");
	CHECK(read_page(list, {.selection = {"service=S3"}}).value().warnings.empty());
	CHECK(read_page(list).value().warnings.size() == 1);
	check_refusal(list, "the list has a-1, b-1, c-1", {"region=a-1", "region=a1"});
	check_refusal(list, "the keys network_border_group, region, service", {"zone=a-1"});
	check_refusal(list, "together", {"region=a-1", "service=EC2"});
	check_refusal("192.0.2.1", "no keys", {"region=a-1"});
}

TEST_CASE("the lists of Google, Azure, GitHub and Microsoft 365 are recognised")
{
	CHECK(summary_of(
		      R"({"prefixes":[{"ipv6Prefix":"2001:db8::/48","scope":"a"},{"ipv4Prefix":"192.0.2.0/24","scope":"b"}]})",
		      {"scope=a"}) == "google: 2001:db8::/48");
	CHECK(summary_of(
		      R"({"changeNumber":1,"values":[{"name":"S","properties":{"addressPrefixes":["192.0.2.0/24"]}},
		{"name":"S.A","properties":{"addressPrefixes":["192.0.2.0/25"]}}]})",
		      {"tag=S.A"}) == "azure: 192.0.2.0/25");
	constexpr std::string_view github =
		R"({"verifiable_password_authentication":false,"ssh_keys":["ssh-rsa x"],
		"git":["192.0.2.0/26"],"domains":{"website":["*.a.example"]}})";
	CHECK(summary_of(github) == "github: 192.0.2.0/26 *.a.example");
	check_refusal(github, "the list has domains.website, git", {"service=ssh_keys"});
	CHECK(summary_of(
		      R"([{"serviceArea":"A","required":true,"urls":["a.*.example.com"],"tcpPorts":"443, 80"},
		{"serviceArea":"A","required":true,"ips":["192.0.2.0/24"],"udpPorts":"3478"},
		{"serviceArea":"A","required":false,"urls":["b.example"]}])",
		      {"required=true"}) == "microsoft365: 192.0.2.0/24,u3478 a.*.example.com,t80,t443");
}

TEST_CASE("a reply that is no list is refused with its cause")
{
	check_refusal("", "empty");
	check_refusal("# retired\n", "no entries");
	check_refusal("<html>\n192.0.2.1\n</html>", "HTML");
	check_refusal(R"({"error":"Unauthorized"})", "Unauthorized");
	check_refusal(R"({"prefixes":[{"ip_prefix":"192.0.2.0/25"})", "cut off");
	check_refusal("Too many requests\nYour address is\n192.0.2.1\nTry later\n",
		      "3 of 4 items are invalid");
	check_refusal("192.0.2.1\n0.0.0.0-255.255.255.255\n", "0.0.0.0/0");
	check_refusal("192.0.2.\uff11\n", "neither an address nor a hostname");
	check_refusal("2000::/3\n", "too much of the Internet");
	check_refusal("\x1f\x8b\x08", "damaged");
	CHECK(summary_of(std::string(feed_limit_bytes + 1, '\n')) == "it is larger than 64 MiB");
}

// folbricht/routedns#515, hagezi/dns-blocklists#5646
TEST_CASE("bare names and wildcards mean whole domains on request, and cause a question otherwise")
{
	constexpr std::string_view list = "*.a.example\nb.example\nhttp://c.example/x\n";
	CHECK(summary(read_page(list, {.includes_subdomains = true})) ==
	      "plain: .a.example .b.example ~c.example");
	CHECK(read_page(list, {.includes_subdomains = true}).value().warnings.empty());
	CHECK(summary_of(list) == "plain: *.a.example b.example ~c.example");
	CHECK(read_page(list).value().warnings.at(0).starts_with("*.a.example does not match a.example."));
	for (const char *clear : {"a.example\nwww.a.example\n", ".a.example\nb.example\n", "192.0.2.1\n"})
		CHECK(read_page(clear).value().warnings.empty());
}

// hagezi/dns-blocklists#9017, notracking/hosts-blocklists#559
TEST_CASE("dnsmasq names whole domains, and a forwarder is no entry")
{
	CHECK(summary_of("local=/a.example/\naddress=/b.example/c.example/#\nserver=/d.example/ # ads\n"
			 "server=/ok.a.example/#\nserver=/e.example/192.0.2.53\naddress=/#/\naddress=/"
			 "*.f.example/::\nlocal=/\n") ==
	      "dnsmasq: *.f.example .a.example .b.example .c.example .d.example !.ok.a.example skip@5 skip@6 "
	      "skip@8");
}

TEST_CASE("syntaxes may be mixed in any order, and no filter is widened")
{
	const std::string lines[] = {"a.example # remark\n", "0.0.0.0 b.example\n", "local=/c.example/\n",
				     "192.0.2.0/24\n"};
	for (const std::string &most : lines) {
		std::string list;
		for (int count = 0; count < 300; count++)
			list += most;
		list += text(lines[0], lines[1], lines[2], lines[3]);
		CHECK(summary_of(list).ends_with(": 192.0.2.0/24 .c.example a.example b.example"));
		CHECK(summary_of(list + "||d.example^\n@@||b.example^\ne.example##.ad\n.click.\n*.zip\n") ==
		      "adguard: 192.0.2.0/24 !.b.example .c.example .d.example a.example skip@307 skip@308 "
		      "skip@309");
	}
}

TEST_CASE("any JSON is read with a selector, and its field is not guessed")
{
	const auto read = [](std::string_view page, std::vector<std::string> selection = {}) {
		return summary(read_page(page, {Format::json, std::move(selection)}));
	};
	constexpr std::string_view fastly =
		R"({"addresses":["192.0.2.0/24"],"ipv6_addresses":["2001:db8::/32"]})";
	CHECK(read(fastly) == "json: 192.0.2.0/24 2001:db8::/32");
	check_refusal(fastly, "the format json");
	constexpr std::string_view oracle = R"({"last_updated_timestamp":"2026-01-01T00:00:00.1","regions":[
		{"cidrs":[{"cidr":"192.0.2.0/25","tags":["OCI"]},{"cidr":"192.0.2.128/25","tags":["OSN","STORE"]}],"region":"a"},
		{"region":"b","cidrs":[{"cidr":"198.51.100.0/24","tags":["STORE"]}]}]})";
	CHECK(read(oracle, {"region=a", "tags=store"}) == "json: 192.0.2.128/25");
	CHECK(read(oracle, {"zone=a"}).contains("region, tags"));
	constexpr std::string_view zscaler = R"({"cloud.example":{"continent : A":{
		"city : B":[{"range":"192.0.2.0/24","vpn":"b.example","gre":"192.0.2.9","latitude":"52"}],
		"city : C":[{"range":"198.51.100.0/24","vpn":"","gre":""}]}}})";
	CHECK(read(zscaler).starts_with("the fields 'gre', 'range', 'vpn' have entries"));
	CHECK(summary_of(zscaler, {"field=range", "under=city : C"}) == "json: 198.51.100.0/24");
	CHECK(summary_of(zscaler, {"field=vpn"}) == "json: b.example");
	CHECK(read(R"({"error":"quota","client":"192.0.2.1"})").starts_with("none of its arrays"));
	CHECK(summary_of(R"({"verifiable_password_authentication":false,"domains":{"website":["c.example"],
		"actions_inbound":{"full_domains":["a.example"],"wildcard_domains":["*.b.example"]}}})",
			 {"service=domains.actions_inbound"}) == "github: *.b.example a.example");
}

TEST_CASE("the type of a destination does not narrow a STIX pattern")
{
	const std::string type = "network-traffic:dst_ref.type = 'ipv4-addr'",
			  value = "network-traffic:dst_ref.value = ";
	CHECK(summary_of(text(R"({"objects":[)",
			      indicator(1, text('[', type, " AND ", value, "'192.0.2.1']")), ',',
			      indicator(2, text('[', value, "'192.0.2.2' AND ", type, ']')), ',',
			      indicator(3, text('[', type, " OR ", value, "'192.0.2.3']")), ',',
			      indicator(4, text('[', type, " AND ", value,
						"'192.0.2.4' AND url:value = 'http://a.example']")),
			      "]}")) == "taxii: 192.0.2.1/32 192.0.2.2/32 skip@3 skip@4");
}
