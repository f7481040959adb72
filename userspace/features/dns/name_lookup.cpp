// Implements NameLookup for the DNS component. Before the start, it behaves like a node without rules or
// grants.
#include "features/dns/dns.h"

#include "controller/component/context.h"
#include "features/dns/inferred_names.h"
#include "policy/dns/connection.h"
#include "policy/model/private_addresses.h"
#include "telemetry/events/dns_events.h"

#include <algorithm>

namespace neuwerk::daemon {

std::string NameLookup::hint_for(const model::Packet &packet) const
{
	const auto active = active_rules();
	const std::string hint = active ? names::any_resolver_hint(active->rules, packet) : "";
	return !hint.empty() && name_of(packet.destination).empty() ? hint : private_address_hint(packet);
}

std::string NameLookup::private_address_hint(const model::Packet &packet) const
{
	const auto active = model::is_private_destination(packet.destination) ? active_rules() : nullptr;
	const std::string name = active ? name_for({.packet = packet}).text : "";
	return name.empty() ? "" : names::private_address_hint(active->rules, packet, name);
}

std::vector<std::string> NameLookup::names_at(const model::Packet &packet) const
{
	std::vector<std::string> names;
	for (names::Grant &grant :
	     grants({{}, packet.destination, packet.source, shared_name_limit_count, false}).grants)
		if (names.empty() || names.back() != grant.name)
			names.push_back(std::move(grant.name));
	return names;
}

bool Dns::is_on() const
{
	return !config_.proxy.upstreams.empty();
}

std::shared_ptr<const names::GrantPolicy> Dns::active_rules() const
{
	return grants_ ? grants_->policy() : nullptr;
}

names::Counts Dns::counts() const
{
	return server_.counts();
}

std::string Dns::name_of(const Address &address) const
{
	if (!is_on() || !grants_)
		return {};
	std::string name = grants_->name_of(address);
	const std::vector<names::Grant> expired =
		name.empty() ? grants_->expired(address) : std::vector<names::Grant>();
	return expired.empty() ? name : expired.back().name;
}

void Dns::remember_answers()
{
	inferred_ = std::make_shared<InferredNames>();
	const auto remember = [this](const telemetry::AnsweredQuery &query) {
		const std::string_view name = query.origin.empty() ? query.name : query.origin;
		const bool is_resolver =
			std::ranges::any_of(config_.site_resolvers,
					    [&](const Network &each) { return each.contains(query.client); });
		const Instant now = SystemClock().now(); // the clock of the events
		for (const Address &address : query.addresses)
			inferred_->add_answer(query.client, is_resolver, address, name, now);
	};
	subscriptions_.push_back(
		context_.events.subscribe<telemetry::AnsweredQuery>("dns answers", remember));
}

telemetry::Hostname Dns::name_for(const dataplane::TrafficEvent &event) const
{
	if (!inferred_)
		return {};
	if (telemetry::Hostname own = inferred_->name_for(event); !own.text.empty())
		return own;
	std::string name = name_of(event.packet.destination);
	if (name == inferred_->latest_name(event.packet)) // That lookup has followed the connection.
		return {};
	return {std::move(name), telemetry::NameSource::other_lookup};
}

Result<names::Probe> Dns::probe(const names::Question &question, const Address &client) const
{
	const auto active = grants_ ? grants_->policy() : std::make_shared<const names::GrantPolicy>();
	if (!active)
		return fail(ErrorKind::unavailable, "no policy is active yet");
	if (auto resolved = server_.probe(question, client))
		return std::move(*resolved);
	names::NameVerdict verdict = active->rules.evaluate(client, question.name);
	const auto reason = verdict.is_allowed ? names::Reason::policy_allow : names::Reason::policy_deny;
	return names::Probe{active, std::move(verdict), reason};
}

GrantList Dns::grants(const GrantFilter &filter) const
{
	const auto active = active_rules();
	if (!active)
		return {};
	std::vector<names::Grant> found = grants_->list(filter.address, filter.name);
	std::erase_if(found, [&](const names::Grant &grant) {
		return !grant.target.empty() || (filter.must_open && !grant.opens) ||
		       (filter.client &&
			!active->rules.holds(active->rules.group_named(grant.group), *filter.client));
	});
	std::ranges::sort(found, {}, [](const names::Grant &each) {
		return std::tie(each.name, each.group, each.address);
	});
	const std::size_t total = found.size();
	found.resize(std::min(total, filter.limit));
	for (const std::int64_t lead_s = wall_lead_s(context_); names::Grant & grant : found)
		grant = grant.shifted(lead_s);
	return {std::move(found), total};
}

std::vector<names::Grant> Dns::expired_grants(const Address &address, const Address &client) const
{
	const auto active = active_rules();
	if (!active)
		return {};
	std::vector<names::Grant> found;
	for (const names::Grant &grant : grants_->expired(address))
		if (active->rules.holds(active->rules.group_named(grant.group), client) &&
		    std::ranges::count(grants_->list(address, grant.name), grant.group,
				       &names::Grant::group) == 0)
			found.push_back(grant.shifted(wall_lead_s(context_)));
	return found;
}

} // namespace neuwerk::daemon
