// Evaluates the draft first, because it confirms the stored verdict of most records.
#include "features/replay/evaluator.h"

#include "abi/verdict.h"
#include "base/text.h"
#include "path/grant.h"
#include "path/packet.h"
#include "policy/dns/connection.h"

namespace neuwerk::replay {

namespace {

using Effect = Outcome::Effect;

constexpr std::uint16_t typical_source_port = 49152, plain_http_port = 80, ssh_port = 22;

bool is_passing(const nw_decision &decision)
{
	return decision.verdict == NW_VERDICT_forwarded_in_xdp;
}

bool has_passed(const history::Record &record)
{
	return record.verdict != history::Verdict::denied;
}

Outcome changed(const history::Record &record, std::string_view group, std::string_view rule)
{
	return {has_passed(record) ? Effect::denied : Effect::allowed,
		text(group, rule.empty() ? "" : "/", rule)};
}

Outcome changed(const history::Record &record, const Side &side, const nw_decision &decision)
{
	const model::Decider decider = model::Decider::of(decision);
	return changed(record, side.compiled.group_name(decider), side.compiled.rule_name(decider));
}

model::Packet first_packet(const history::Record &record, const Address &from, const Address &to)
{
	return {from,
		to,
		record.protocol,
		typical_source_port,
		record.port,
		nw_echo_request(record.protocol)};
}

// The detail of a request is "METHOD PATH: RESULT".
std::optional<model::HttpCall> call_of(const history::Record &record)
{
	const std::size_t blank = record.detail.find(' '), end = record.detail.find(": ");
	if (end == std::string::npos || blank >= end)
		return std::nullopt;
	return model::HttpCall{record.port != plain_http_port, record.detail.substr(0, blank),
			       record.detail.substr(blank + 1, end - blank - 1)};
}

bool reads_headers(const model::Rule &rule)
{
	if (!rule.match.tls || !rule.match.tls->http)
		return false;
	const auto &[request, response] = *rule.match.tls->http;
	return response || (request && (request->headers || request->query));
}

} // namespace

Evaluator::Evaluator(Side base, Side draft, NamesAt names_at)
    : base_(std::move(base)), draft_(std::move(draft)), names_at_(std::move(names_at)),
      reads_headers_(policy::has_rule(base_.policy, reads_headers) ||
		     policy::has_rule(draft_.policy, reads_headers))
{
}

bool Evaluator::has_source_ports() const
{
	const auto limits = [](const model::Rule &rule) { return !rule.match.source_ports.empty(); };
	return policy::has_rule(base_.compiled.effective(base_.policy), limits) ||
	       policy::has_rule(draft_.compiled.effective(draft_.policy), limits);
}

Outcome Evaluator::evaluate(const history::Record &record) const
{
	if (record.is_aggregate)
		return {Effect::unknown};
	if (record.kind == history::Kind::dns)
		return of_query(record);
	return record.is_inbound ? of_inbound(record) : of_outbound(record);
}

Outcome Evaluator::of_query(const history::Record &record) const
{
	const std::string_view name = record.hostname == "." ? std::string_view() : record.hostname;
	const names::NameVerdict now = draft_.rules.evaluate(record.client, name);
	if (now.is_allowed == has_passed(record) ||
	    now.is_allowed == base_.rules.evaluate(record.client, name).is_allowed)
		return {};
	return changed(record, draft_.rules.group_name(now.group),
		       draft_.rules.rule_name(now.group, now.rule));
}

// A record has the inside end of a port forward, so the base policy must supply the public port.
Outcome Evaluator::of_inbound(const history::Record &record) const
{
	const auto compare = [&](const model::Packet &packet, bool is_to_node) -> std::optional<Outcome> {
		const nw_decision then = policy::walk_inbound(base_.compiled, packet, is_to_node),
				  now = policy::walk_inbound(draft_.compiled, packet, is_to_node);
		const Endpoint inside{record.client, record.port};
		if (!is_passing(then) ||
		    base_.compiled.target_of(then, packet.destination_port).value_or(inside) != inside)
			return std::nullopt;
		return is_passing(now) || !has_passed(record) ? Outcome() : changed(record, draft_, now);
	};
	for (const model::InboundRule &rule : base_.policy.inbound) {
		if (!rule.target || rule.target->address != record.client || rule.ports.empty())
			continue;
		model::Packet packet =
			first_packet(record, record.address,
				     rule.destinations.empty() ? model::placeholder_for(record.client)
							       : rule.destinations[0].address);
		if (rule.target->port != 0)
			packet.destination_port += rule.ports[0].first - rule.target->port;
		if (auto outcome = compare(packet, true))
			return std::move(*outcome);
	}
	return compare(first_packet(record, record.address, record.client), false).value_or(Outcome());
}

// All names of an address decide on a connection that shows none. A record with an inferred name may be a
// connection whose server name was not read.
std::vector<std::string> Evaluator::other_names(const history::Record &record,
						const model::Packet &packet) const
{
	const bool is_inferred = record.hostname_source == history::NameSource::client_lookup ||
				 record.hostname_source == history::NameSource::resolver_lookup;
	if (!names_at_ || !has_passed(record) || !(record.hostname.empty() || is_inferred))
		return {};
	std::vector<std::string> names = names_at_(packet);
	std::erase(names, record.hostname);
	if (names.empty() || record.hostname.empty())
		return names;
	const bool shows_none =
		record.protocol != NW_PROTOCOL_TCP
			? record.port != NW_PORT_HTTPS
			: record.port == ssh_port ||
				  names::predict(base_.compiled, base_.rules, {packet, record.hostname})
						  .decision.flags &
					  NW_DECISION_CHECKS_NAME;
	return shows_none ? names : std::vector<std::string>();
}

Outcome Evaluator::of_outbound(const history::Record &record) const
{
	std::optional<model::HttpCall> call;
	if (record.kind == history::Kind::request) {
		call = call_of(record);
		if (!call || reads_headers_)
			return {Effect::unknown};
	}
	const model::Packet packet = first_packet(record, record.client, record.address);
	const std::vector<std::string> others = other_names(record, packet);
	const names::Attempt attempt{.packet = packet,
				     .name = record.hostname,
				     .call = call ? &*call : nullptr,
				     .may_have_name = has_passed(record),
				     .other_names = others};
	const names::Prediction now = names::predict(draft_.compiled, draft_.rules, attempt);
	if (has_passed(record) ? is_passing(now.with_query()) : !is_passing(now.decision))
		return {};
	// A client that connects although its name does not resolve has the address from elsewhere.
	const names::Prediction then = names::predict(base_.compiled, base_.rules, attempt);
	const bool needs_query = has_passed(record) && is_passing(then.with_query());
	const nw_decision decision = needs_query ? now.with_query() : now.decision;
	return is_passing(decision) == is_passing(then.decision) ? Outcome()
								 : changed(record, draft_, decision);
}

} // namespace neuwerk::replay
