// Tests how a prediction combines the verdicts on the query, the packet and the TLS handshake.
#include "policy/dns/connection.h"

#include "abi/verdict.h"
#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::names {

namespace {

constexpr model::Packet https{ipv4(0x0a000002), ipv4(0xc0000201), 6, 40000, 443};

Prediction predict_with(const char *rules, const Attempt &attempt, const char *mode = "enforce")
{
	const auto written = policy::parse(
		text("default_policy: deny\nsource_groups: [{id: apps, mode: ", mode,
		     ", default_action: deny, sources: {cidrs: [10.0.0.0/24]}, rules: [", rules, "]}]"),
		policy::Syntax::yaml);
	REQUIRE_MESSAGE(written, written.error().what);
	const auto compiled = policy::compile(*written, {}, {}).value();
	return predict(compiled, NameRules(*written, compiled), attempt);
}

} // namespace

TEST_CASE("a denied query stops a connection that an address rule allows")
{
	const char *rules = "{id: name, action: allow, match: {hosts: [a.test], dst_ports: [443]}},"
			    "{id: address, action: allow, match: {dst_ips: [192.0.2.1]}}";
	CHECK(predict_with(rules, {https, "a.test"}).is_allowed_without_audit());
	const Prediction denied = predict_with(rules, {https, "b.test"});
	CHECK(denied.decision.verdict == NW_VERDICT_forwarded_in_xdp);
	CHECK(denied.with_query().verdict == NW_VERDICT_denied_by_group);

	const Prediction audited = predict_with(rules, {https, "b.test"}, "audit");
	CHECK(audited.with_query().verdict == NW_VERDICT_forwarded_in_xdp);
	CHECK_FALSE(audited.is_allowed_without_audit());
}

TEST_CASE("a TLS rule denies an absent server name, but not an unknown one")
{
	const char *rules = "{id: web, action: allow, match: {proto: tcp, tls: {sni: {exact: [a.test]}}}}";
	CHECK_FALSE(predict_with(rules, {https}).is_allowed_without_audit());
	CHECK(predict_with(rules, {.packet = https, .may_have_name = true}).is_allowed_without_audit());
	CHECK(predict_with(rules, {.packet = https, .name = "b.test", .may_have_name = true}).is_inspected);
}

} // namespace neuwerk::names
