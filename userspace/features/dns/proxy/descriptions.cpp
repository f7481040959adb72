// Describes the verdicts and the results of the proxy for people.
#include "features/dns/proxy/proxy.h"

#include "base/text.h"

namespace neuwerk::names {

std::string describe_verdict(const NameRules &rules, const NameVerdict &verdict)
{
	if (!verdict.denies && verdict.rule == NW_NO_RULE)
		return "allowed by default: the answer opens no address";
	if (verdict.group == NW_NO_GROUP)
		return "denied: the client is in no group";
	const std::string_view group = rules.group_name(verdict.group);
	if (verdict.rule == NW_NO_RULE)
		return text("denied: no rule of group '", group, "' has this name");
	return text(verdict.denies ? "denied" : "allowed", " by rule '",
		    rules.rule_name(verdict.group, verdict.rule), "' of group '", group, '\'');
}

std::string rcode_name(std::size_t rcode)
{
	constexpr std::array rcodes{"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"};
	return rcode < rcodes.size() ? rcodes[rcode] : text("RCODE", rcode);
}

bool Probe::is_allowed() const
{
	return verdict.is_allowed && reason != Reason::other_resolver && reason != Reason::protected_address;
}

std::string Probe::explanation() const
{
	if (!is_allowed() && !why.empty())
		return why;
	return text(describe_verdict(policy->rules, verdict),
		    origin.empty() ? "" : ", as an alias target of ", origin, why.empty() ? "" : ", but ",
		    why);
}

} // namespace neuwerk::names
