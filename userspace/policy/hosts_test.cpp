// Tests how hosts, lists of protocols and the strict defaults are read and stored.
#include "base/text.h"
#include "policy/policy.h"

#include <doctest/doctest.h>

namespace neuwerk::policy {

namespace {

Result<Accepted> accept_rule(const std::string &keys, const Terms &terms = {})
{
	return accept(text("source_groups: [{id: g, description: A group, mode: enforce, sources: {ips: "
			   "[10.0.0.1]}, rules: [{id: r, action: allow, ",
			   keys, "}]}]"),
		      Syntax::yaml, terms);
}

bool says(const Result<Accepted> &read, std::string_view part)
{
	return (read ? read->warnings.at(0).what : read.error().what).contains(part);
}

} // namespace

TEST_CASE("hosts and lists of protocols survive storing, and the stored form has no warning")
{
	for (const char *keys :
	     {"description: Web, match: {hosts: [A.com.], proto: [tcp, 17]}", "match: {proto: tcp}"}) {
		const Accepted first = accept_rule(keys).value();
		const Accepted again = accept(first.stored, Syntax::json, {}).value();
		CHECK(again.policy == first.policy);
		CHECK(again.warnings.empty());
		CHECK(parse(to_json(first.policy), Syntax::json) == first.policy);
	}
}

TEST_CASE("a selector that would widen its rule is refused, with its right place")
{
	CHECK(says(accept_rule("match: {hosts: []}", {.writer = Writer::client}), "E_EMPTY"));
	CHECK(says(accept_rule("match: {proto: []}", {.writer = Writer::client}), "E_EMPTY"));
	CHECK(says(accept_rule("match: {hosts: [a.com], dns_hostname: b}"), "either hosts or dns_hostname"));
	CHECK(says(accept_rule("match: {src_ips: [10.0.0.1]}"), "sources.ips"));
	CHECK(says(accept_rule("hosts: [a.com], match: {}"), "write match.hosts"));
	CHECK(says(accept("source_groups: [{id: g, mode: enforce, sources: {ips: [10.0.0.1]}, cidrs: "
			  "[10.0.0.0/8]}]",
			  Syntax::yaml, {}),
		   "sources.cidrs"));
	CHECK_FALSE(says(accept_rule("match: {application: ssh}"), "x-"));
}

TEST_CASE("the strict default is stored, and a loose rule says what it opens")
{
	const std::string keys = R"(match: {dns_hostname: '^a\.com$', dst_ports: [443]})";
	CHECK(says(accept_rule("match_dns_binding: loose, " + keys), "opens port 443 to every address"));
	const model::Policy stored = parse(accept_rule(keys).value().stored, Syntax::json).value();
	CHECK(stored.asks_packet_order);
	CHECK(stored.source_groups[0].rules[0].strict_dns_binding);
	CHECK(says(accept_rule("match: {dns_hostname: '^a|b$'}"), "it matches a.evil.test"));
	CHECK(says(accept_rule("match: {dns_hostname: '^a:443$'}"), "can match no name"));
}

} // namespace neuwerk::policy
