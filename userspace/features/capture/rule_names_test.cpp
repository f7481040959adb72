// Names the rules of records that neuwerkd reads after the policy has changed.
#include "features/capture/rule_names.h"

#include "base/text.h"
#include "controller/policy/fake_test_parts.h"
#include "path/packet.h"
#include "policy/model/abi_address.h"

#include <doctest/doctest.h>

namespace neuwerk::capture {

TEST_CASE("a packet never gets a rule of a later policy")
{
	daemon::FakeEnforcer enforcer;
	daemon::Generations generations;
	const auto activate = [&](std::string_view rule) {
		const auto written = policy::parse(
			text("source_groups: [{id: all, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, ",
			     "rules: [{id: ", rule, ", action: allow, match: {}}]}]"),
			policy::Syntax::yaml);
		enforcer.published.push_back(
			policy::compile(written.value(), {{{ipv4(0x0a000000), 8}}}, {}).value());
		generations.add(++enforcer.current, enforcer.published.back(), {});
	};
	RuleNames names(enforcer, generations, {});
	const auto rule_of = [&](std::uint32_t client, std::uint32_t generation) {
		nw_capture_record record{.generation = generation,
					 .verdict = NW_VERDICT_forwarded_in_xdp,
					 .tuple_kind = NW_TUPLE_OUTBOUND};
		record.tuple.source = model::to_abi(ipv4(0x0a000000 + client));
		record.tuple.destination = model::to_abi(ipv4(0xc0000201));
		record.tuple.protocol = NW_PROTOCOL_TCP;
		return names(record);
	};
	activate("web");
	CHECK(rule_of(1, 1) == "all/web");
	activate("renamed");
	CHECK(rule_of(1, 1) == "all/web");
	CHECK(rule_of(2, 1) == "");
	CHECK(rule_of(2, 2) == "all/renamed");
}

} // namespace neuwerk::capture
