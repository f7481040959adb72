// Compiles documents that are not applied, for policy/diff and policy/test.
#include "daemon/appliance.h"

#include "base/heap.h"
#include "daemon/dns/dns.h"
#include "daemon/preview/preview.h"
#include "names/rules/connection.h"

namespace neuwerk::daemon {

Result<std::string> NodeAppliance::diff_policies(const std::string &from, const std::string &to)
{
	const LargeWork work(from.size() + to.size());
	const auto then = parts_.node.judge(from);
	if (!then)
		return fail(then.error().kind, "from: " + then.error().what);
	const auto now = parts_.node.judge(to);
	if (!now)
		return fail(now.error().kind, "to: " + now.error().what);
	const auto nothing = parts_.node.judge(first_document);
	if (!nothing)
		return tl::unexpected(nothing.error());
	const names::NameRules old_names(then->policy), new_names(now->policy);
	const auto walk = [&](const policy::CompiledPolicy &compiled, const model::Packet &packet,
			      const std::string &server_name) {
		const std::string name = server_name.empty() && parts_.dns
						 ? parts_.dns->name_of(packet.destination)
						 : server_name;
		return name.empty()
			       ? policy::walk(compiled, packet)
			       : names::walk(compiled, &compiled == &now->compiled ? new_names : old_names,
					     packet, name);
	};
	const auto flows =
		count_ending_flows(parts_.node.poller(), parts_.clock, then->compiled, now->compiled, walk);
	return difference_report({then->policy, then->compiled, old_names},
				 {now->policy, now->compiled, new_names}, nothing->compiled, flows);
}

Result<std::string> NodeAppliance::test_policy(const std::string &document)
{
	return parts_.node.judge(document).map(
		[](const Node::Judged &judged) { return test_report(judged.policy, judged.compiled); });
}

} // namespace neuwerk::daemon
