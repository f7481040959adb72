// Tests the sentences for everyday changes, and what the review says at its limits.
#include "policy/access/access.h"

#include "base/address.h"
#include "base/text.h"
#include "controller/sets/named/test_tables.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>

namespace neuwerk::access_review {

namespace {

constexpr std::string_view
	web = "{id: web, action: allow, match: {hosts: ['*'], proto: tcp, dst_ports: [80, 443]}}",
	block_feed = "{id: block, action: deny, match: {dst_sets: [ads]}}, ",
	feed_set = "sets: [{id: ads, feeds: [adverts]}]";

std::string office(std::string_view rules, std::string_view more = "",
		   std::string_view sources = "10.0.0.0/24")
{
	return text("default_policy: deny\nsource_groups: [{id: office, mode: enforce, sources: {cidrs: [",
		    sources, "]}, rules: [", rules, "]}]\n", more);
}

Changes review_of(const std::string &before, const std::string &after,
		  const std::vector<std::string> &feed = {})
{
	sets::TestTables tables;
	const sets::Lists feeds{{"adverts", sets::list_of(feed)}};
	REQUIRE(tables.feeds.update(feeds, 0));
	const auto from = policy::parse(before, policy::Syntax::yaml),
		   to = policy::parse(after, policy::Syntax::yaml);
	REQUIRE_MESSAGE(from, from.error().what);
	REQUIRE_MESSAGE(to, to.error().what);
	const auto compile = [&](const model::Policy &policy) {
		return policy::compile(policy, {{parse_network("10.0.0.0/8").value()}}, {},
				       tables.feeds.enforced()->bindings())
			.value();
	};
	const policy::CompiledPolicy then = compile(*from), now = compile(*to);
	return access_changes({*from, then, {*from, then}}, {*to, now, {*to, now}}, feeds);
}

std::string said(const Changes &changes)
{
	std::string all;
	for (const Change &change : changes.items)
		all += change.sentence + '\n';
	return all + (changes.is_complete ? "" : "incomplete");
}

std::vector<std::string> advert_names(std::size_t count)
{
	std::vector<std::string> lines;
	while (lines.size() < count)
		lines.push_back(text("ad", lines.size(), ".test"));
	return lines;
}

} // namespace

TEST_CASE("decryption, HTTP restrictions, certificates and secrets get a sentence")
{
	const auto with_tls = [](std::string_view tls, std::string_view more = "",
				 std::string_view rest = "") {
		return office(text("{id: a, action: allow, match: {hosts: [a.test, b.test], proto: tcp, "
				   "dst_ports: [443]",
				   tls.empty() ? "" : text(", tls: {", tls, '}'), "}}, ", rest),
			      more);
	};
	const auto change = [](const std::string &before, const std::string &after) {
		for (const Change &each : review_of(before, after).items)
			if (each.traffic.effect == Effect::inspects)
				return each.sentence;
		return std::string();
	};
	const std::string_view
		any = "mode: intercept, http: {request: {path: {prefix: [/]}}}",
		get = "mode: intercept, http: {request: {methods: [GET], path: {prefix: [/docs/]}}}";
	CHECK(change(with_tls(""), with_tls(get)) == "Clients of group office at 10.0.0.0/24 get different "
						     "inspection for a.test and b.test on TCP port 443. "
						     "Now: TLS is decrypted; GET requests for paths that "
						     "start with /docs/ are allowed; all other requests "
						     "are denied. Before: no decryption and no restriction.");
	CHECK(change(office(""), with_tls(any))
		      .ends_with("Now: TLS is decrypted; all requests are allowed."));
	CHECK(change(with_tls(get), with_tls(""))
		      .contains("Now: no decryption and no restriction. Before: TLS"));
	CHECK(change(with_tls(get), with_tls(get, "", web))
		      .contains("Now: TLS is decrypted; all requests are allowed."));
	CHECK(change(with_tls(any), with_tls(any, "", web)).empty());
	const std::string again =
		text("{id: b, action: allow, match: {hosts: [a.test], dst_ports: [443], tls: {", get, "}}}");
	CHECK(change(with_tls(get), with_tls(get, "", again)).empty());
	CHECK(change(with_tls(""), with_tls("server_san: [a.test]"))
		      .contains("valid certificates with the name a.test"));
	const std::string secret =
		change(with_tls(any), with_tls(any, "inject: [{id: i, secret: key, placeholder: stand-in, "
						    "hosts: [b.test], groups: [office]}]"));
	CHECK(secret.contains(
		"for b.test on TCP port 443. Now: TLS is decrypted; all requests are allowed; the secret "
		"'key' replaces the placeholder stand-in. Before"));
}

TEST_CASE("blocking a feed counts its names, but not those that an earlier rule allows")
{
	const std::string exception = "{id: keep, action: allow, match: {hosts: [ad0.test]}}, ";
	const std::string open = office(text(exception, web)),
			  blocked = office(text(exception, block_feed, web), feed_set);
	const Changes changes = review_of(open, blocked, advert_names(300));
	CHECK(said(changes) ==
	      "Clients of group office at 10.0.0.0/24 lose access to 299 entries of feed adverts (such as "
	      "ad1.test, ad10.test and ad100.test) on TCP ports 80 and 443.\n");
	CHECK(changes.items.at(0).rules_after == std::set<std::string>{"office/block"});
	CHECK(review_of(blocked, open, advert_names(300)).items.at(0).traffic.effect == Effect::opens);
	CHECK(said(review_of(open, blocked)) == "");
}

TEST_CASE("a change of a set names the entries, although no rule changes")
{
	const auto with = [](std::string_view entries) {
		return office("{id: ssh, action: allow, match: {dst_sets: [partners], proto: tcp, dst_ports: "
			      "[22]}}",
			      text("sets: [{id: partners, entries: [", entries, "]}]"));
	};
	CHECK(said(review_of(with("192.0.2.0/24, 198.51.100.7"),
			     with("192.0.2.0/25, 198.51.100.7, .git.test"))) ==
	      "Clients of group office at 10.0.0.0/24 lose access to 192.0.2.128/25 from set partners on TCP "
	      "port 22.\n"
	      "Clients of group office at 10.0.0.0/24 gain access to .git.test from set partners on TCP port "
	      "22.\n");
}

TEST_CASE("a change that opens a preset says which of its hosts accept uploads")
{
	const auto allowing = [](std::string_view entries) {
		return office(text("{id: web, action: allow, match: {hosts: [a.test", entries,
				   "], proto: tcp, dst_ports: [443]}}"));
	};
	CHECK(said(review_of(allowing(""), allowing(", '@npm', '@pypi', '@go'")))
		      .ends_with("on TCP port 443. Data can also leave through uploads to "
				 "storage.googleapis.com (@go), "
				 "registry.npmjs.org and registry.yarnpkg.com (@npm).\n"));
	CHECK(said(review_of(allowing(""), allowing(", '@pypi'"))).ends_with("on TCP port 443.\n"));
	CHECK(said(review_of(allowing(", '@npm'"), allowing(""))).ends_with("on TCP port 443.\n"));
}

TEST_CASE("the packet order alone lets a group that allows everything resolve names")
{
	const std::string before = "default_policy: deny\nsource_groups: [{id: office, mode: enforce, "
				   "sources: {cidrs: [10.0.0.0/24]}, default_action: allow}]\n";
	CHECK(said(review_of(before + "dns_order: first_group", before))
		      .starts_with("Clients of group office at 10.0.0.0/24 gain access to every hostname"));
}

TEST_CASE("a wide change names its exceptions, and only the clients that it affects")
{
	const std::string rules = text("{id: games, action: deny, match: {hosts: ['*.games.test']}}, ", web);
	CHECK(said(review_of(office(rules), office(rules, "", "10.0.0.0/24, 10.0.1.0/24"))) ==
	      "Clients of group office at 10.0.1.0/24 gain access to every hostname (except *.games.test) on "
	      "TCP ports 80 and 443.\n");
	const std::string all = "{id: mail, action: deny, match: {proto: tcp, dst_ports: [25]}}, {id: all, "
				"action: allow, match: {dst_cidrs: ['::/0']}}";
	CHECK(said(review_of(office(all, "dns_order: packet", "'fd00::/64'"),
			     office("", "dns_order: packet", "'fd00::/64'"))) ==
	      "Clients of group office at fd00::/64 lose access to every external destination on all TCP "
	      "ports (except 25), all UDP ports and ICMP.\n");
}

TEST_CASE("a deny in audit mode closes nothing until it is enforced")
{
	const auto with = [](std::string_view mode) {
		return office(text("{id: a, action: deny, mode: ", mode,
				   ", match: {hosts: [a.test], proto: tcp, dst_ports: [80]}}, ", web));
	};
	CHECK(said(review_of(office(web), with("audit"))) == "");
	CHECK(said(review_of(with("audit"), with("enforce"))) ==
	      "Clients of group office at 10.0.0.0/24 lose access to a.test on TCP port 80.\n");
}

TEST_CASE("a port forward says who can connect, and to which host")
{
	const auto with = [](std::string_view from, std::string_view target) {
		return office("", text("inbound: [{id: ssh, from: [", from,
				       "], proto: tcp, ports: [2022], forward_to: '", target, "'}]"));
	};
	CHECK(said(review_of(office(""), with("any", "10.0.0.2:22"))) ==
	      "Outside hosts at any IPv4 address gain access to 10.0.0.2:22 through the external address on "
	      "TCP port 2022.\n");
	CHECK(said(review_of(with("192.0.2.7", "10.0.0.2:22"), with("192.0.2.7", "10.0.0.3:22"))) ==
	      "Outside hosts at 192.0.2.7 now reach 10.0.0.3:22 through the external address on TCP port "
	      "2022.\n");
}

TEST_CASE("a review that has not seen everything says so")
{
	const std::string large = said(review_of(office(web), office(text(block_feed, web), feed_set),
						 advert_names(compared_feed_limit_count + 1)));
	CHECK(large.contains("at least 50000 entries of feed adverts"));
	CHECK(large.ends_with("incomplete"));
	CHECK_FALSE(review_of(office(""),
			      office("{id: r, action: allow, match: {dns_hostname: '^[a-f]{9}[0-9]+x$'}}"))
			    .is_complete);
	std::string rules;
	for (std::size_t number = 1; number <= access_change_limit_count + 1; number++)
		rules += text("{id: r", number, ", action: allow, match: {dst_ips: [192.0.2.", number,
			      "], proto: udp, dst_ports: [", number, "]}},");
	const Changes many = review_of(office(""), office(rules));
	CHECK(many.items.size() == access_change_limit_count);
	CHECK_FALSE(many.is_complete);
}

} // namespace neuwerk::access_review
