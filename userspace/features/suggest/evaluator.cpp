// Describes and evaluates one connection.
#include "features/suggest/plan.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "policy/dns/connection.h"
#include "path/packet.h"

namespace neuwerk::suggest {

namespace {

names::Attempt attempt_of(const Connection &connection)
{
	return {.packet = connection.packet,
		.name = connection.hostname,
		.call = connection.call ? &*connection.call : nullptr,
		.may_have_name = true,
		.other_names = connection.other_names};
}

} // namespace

bool Connection::has_address() const
{
	return packet.destination != model::placeholder_for(packet.source);
}

bool Connection::has_ports() const
{
	return packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP;
}

std::string Connection::destination() const
{
	return hostname.empty() ? format_address(packet.destination) : hostname;
}

std::string Connection::url() const
{
	const bool is_https = !call || call->is_https;
	const bool has_usual_port = packet.destination_port == web_ports[is_https ? 0 : 1];
	return text(is_https ? "https://" : "http://", hostname,
		    has_usual_port ? "" : text(':', packet.destination_port), call ? call->target : "");
}

std::string Connection::description() const
{
	if (call)
		return text(call->method, ' ', url());
	return text(destination(), ' ', format_protocol(packet.protocol),
		    has_ports() ? text('/', packet.destination_port) : "");
}

nw_decision Evaluator::decide(const Connection &connection) const
{
	return names::predict(compiled, name_rules, attempt_of(connection)).decision;
}

bool Evaluator::allows(const Connection &connection) const
{
	return names::predict(compiled, name_rules, attempt_of(connection)).is_allowed_without_audit();
}

bool Evaluator::intercepts(const Connection &connection) const
{
	return names::predict(compiled, name_rules, attempt_of(connection)).is_intercepted;
}

bool Evaluator::resolves_every_name(const Address &client) const
{
	const names::NameVerdict verdict = name_rules.evaluate(client, "unlisted.invalid");
	const model::Rule *rule = rule_at({verdict.group, verdict.rule});
	return !verdict.denies && !verdict.is_by_name && rule && rule->match != model::Match();
}

model::Decider Evaluator::as_written(model::Decider decider) const
{
	const std::size_t group = model::index_of_group(decider.group);
	if (group >= policy.source_groups.size() || !compiled.resolved())
		return decider;
	const std::vector<model::Rule> &parts = compiled.effective(policy).source_groups[group].rules;
	const auto written = std::span(parts).first(policy.source_groups[group].rules.size());
	if (decider.rule >= written.size() && decider.rule < parts.size())
		if (const auto first =
			    std::ranges::find(written, parts[decider.rule].priority, &model::Rule::priority);
		    first != written.end())
			decider.rule = static_cast<std::uint32_t>(first - written.begin());
	return decider;
}

const model::Rule *Evaluator::rule_at(model::Decider decider) const
{
	decider = as_written(decider);
	const std::size_t group = model::index_of_group(decider.group);
	if (group >= policy.source_groups.size() || decider.rule >= policy.source_groups[group].rules.size())
		return nullptr;
	return &policy.source_groups[group].rules[decider.rule];
}

} // namespace neuwerk::suggest
