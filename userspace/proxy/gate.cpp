// Calls the evaluator with what is known of the server, and keeps the selected rules current.
#include "proxy/gate.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"

#include <netinet/in.h>

#include <ctime>

namespace neuwerk::proxy {

namespace {

using inspection::Protocol;
using inspection::Reason;
using Handshake = inspection::Server::Handshake;
using Step = inspection::Verdict::Step;

constexpr nw_decision no_decision{
	NW_VERDICT_denied_by_default, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE};

constexpr nw_decision blocked_decision{NW_VERDICT_dropped_blocked,
				       NW_DECISION_RAW_DENY,
				       NW_NO_GROUP,
				       NW_NO_RULE,
				       NW_NO_GROUP,
				       0,
				       NW_NO_RULE};

bool needs_server(const inspection::Verdict &verdict)
{
	return verdict.step == Step::needs_certificate || verdict.step == Step::needs_probe;
}

inspection::Verdict stricter(inspection::Verdict first, inspection::Verdict second)
{
	const auto strictness = [](const inspection::Verdict &each) {
		return std::tuple(each.step == Step::deny, needs_server(each), each.step == Step::intercept,
				  each.is_audited());
	};
	first.needs_response = second.needs_response |= first.needs_response;
	return strictness(second) > strictness(first) ? second : first;
}

std::string_view path_of(std::string_view target)
{
	const std::string_view path = target.substr(0, target.find('?'));
	return path.substr(0, path.find('#'));
}

void note(Outcome &outcome, const inspection::Verdict &verdict, std::uint32_t generation)
{
	outcome.is_refused = verdict.step == Step::deny;
	outcome.reason = verdict.reason;
	outcome.decision = verdict.decision;
	outcome.generation = generation;
}

} // namespace

Gate::Gate(Worker &worker, const Endpoint &client, Peer &server)
    : worker_(worker), server_(server), packet_{client.address, {}, IPPROTO_TCP, client.port},
      last_decision_(no_decision)
{
}

// The parent resolves a name itself, so it gets none that only the client has claimed.
std::optional<std::string> Gate::parent_authority(const Settings &settings) const
{
	if (!uses_parent(settings, resolved_name_.empty() ? connection().name : resolved_name_,
			 packet_.destination))
		return std::nullopt;
	return authority_of(resolved_name_, destination());
}

Result<> Gate::connect(const Configuration &configuration, bool needs_tunnel)
{
	const Settings &settings = configuration.settings();
	const std::optional<std::string> authority = parent_authority(settings);
	Result<Hop> hop =
		authority ? configuration.hop_to_parent(needs_tunnel ? *authority : "") : Hop{destination()};
	if (!hop)
		return std::unexpected(hop.error());
	model::Packet upstream = packet_;
	upstream.destination = hop->endpoint.address;
	Result<Egress> egress = worker_.shared.dependencies.egress_of(upstream, authority.has_value());
	if (!egress)
		return std::unexpected(egress.error());
	// Later connections may be forwarded, and the server must see the same address for all.
	if (settings.keeps_client_address && egress->is_untranslated && !is_explicit &&
	    any_resolver() != inspection::Selection::AnyResolver::unreachable) {
		egress->source = packet_.source;
		egress->client_port = packet_.source_port;
	}
	const FlowRule rule{.generation = selected_->generation,
			    .rule = last_decision_.rule,
			    .group = last_decision_.group};
	auto flow = NW_TRY(worker_.shared.flows.admit(packet_, rule, egress->source.value_or(Address()),
						      hop->endpoint, settings));
	flow->name_server(connection().name);
	return server_.connect(std::move(*hop), *egress, settings, worker_.shared.flows, std::move(flow));
}

void Gate::set_destination(const Endpoint &destination, std::string resolved_name)
{
	packet_.destination = destination.address;
	packet_.destination_port = destination.port;
	resolved_name_ = std::move(resolved_name);
	selected_.reset();
	known_ = {};
	last_decision_ = no_decision;
}

void Gate::select(Protocol protocol, const std::string &name)
{
	select_into(selected_, protocol, name);
	tunnel_.reset();
	if (protocol == Protocol::tls && !resolved_name_.empty() && name != resolved_name_) {
		select_into(tunnel_, protocol, resolved_name_);
		selected_->is_granted = true; // The rules for the resolved name decide about the address.
	}
}

void Gate::select_without_name(Protocol protocol)
{
	tunnel_.reset();
	selected_ = std::make_shared<Selected>(Selected{{packet_, protocol, resolved_name_, true}});
	selected_->is_granted = true;
}

void Gate::select_into(std::shared_ptr<Selected> &slot, Protocol protocol, const std::string &name) const
{
	if (slot && slot->connection.protocol == protocol && slot->connection.name == name &&
	    !slot->connection.is_name_from_tunnel && !slot->connection.awaits_hello)
		return;
	if (!name.empty() && name == format_address(packet_.destination))
		return select_into(slot, protocol, "");
	slot = std::make_shared<Selected>(Selected{{packet_, protocol, name}});
	slot->is_granted = !name.empty() && name == resolved_name_;
}

// Generation 0 has no policy, which is also what a default Selection says.
void Gate::refresh(Selected &selected) const
{
	const Dependencies &dependencies = worker_.shared.dependencies;
	const std::uint32_t current = dependencies.version();
	if (std::exchange(selected.version, current) == current)
		return;
	selected.generation = dependencies.generation();
	if (selected.connection.packet.destination.is_unspecified())
		return;
	selected.selection = dependencies.select(selected.connection, selected.is_granted);
	selected.is_granted |= selected.selection.is_granted();
}

void Gate::set_probe_result(ProbeResult result, bool client_offers_tls13)
{
	// A failed probe does not show that the certificate would have been hidden.
	const bool is_hidden = result.certificate && result.is_tls13 && client_offers_tls13;
	known_ = {is_hidden ? Handshake::probed : Handshake::visible, result.certificate, std::time(nullptr)};
	probe_ = std::move(result);
}

// Parsing the chain again is slow, so it is done only for a rule that needs it.
template <typename Evaluate>
inspection::Verdict Gate::decide(Selected &selected, const Evaluate &evaluate)
{
	refresh(selected);
	if (tunnel_)
		refresh(*tunnel_);
	if (Flow *flow = server_.flow())
		flow->name_server(selected.connection.name);
	const auto evaluate_all = [&] {
		return tunnel_ ? stricter(evaluate(selected), evaluate(*tunnel_)) : evaluate(selected);
	};
	if (worker_.is_blocked(packet_.source) || worker_.is_blocked(packet_.destination))
		return {Step::deny, Reason::blocked, blocked_decision};
	Verdict verdict = evaluate_all();
	if (needs_server(verdict) && server_.tls() && server_.tls()->is_established()) {
		known_ = {Handshake::visible, server_.tls()->server_certificate(), std::time(nullptr)};
		verdict = evaluate_all();
	}
	if (verdict.reason == Reason::bad_certificate && probe_ && !probe_->certificate) {
		verdict.reason = Reason::probe_failed;
		verdict.detail = probe_->problem;
	}
	if (needs_server(verdict))
		verdict.step = Step::needs_probe;
	last_decision_ = verdict.decision;
	return verdict;
}

inspection::Verdict Gate::evaluate()
{
	return decide(*selected_, [&](const Selected &each) {
		const Verdict verdict = each.selection.evaluate(known_);
		// An interception begins with a handshake with the server, which deny rules alone must not
		// open.
		return verdict.step == Step::intercept && !each.selection.may_allow_anything()
			       ? each.selection.best_case(known_)
			       : verdict;
	});
}

inspection::Verdict Gate::evaluate_relayed()
{
	return decide(*selected_, [&](const Selected &each) { return each.selection.evaluate_open(known_); });
}

inspection::Selection::AnyResolver Gate::any_resolver()
{
	refresh(*selected_);
	return selected_->selection.any_resolver;
}

inspection::Verdict Gate::evaluate(Exchange &exchange)
{
	if (!exchange.selected) {
		const std::string &host = exchange.resource.authority.host;
		const bool is_nameless_tls = server_.tls() && connection().name.empty();
		std::shared_ptr<Selected> &slot =
			is_nameless_tls && !host.empty() && host != format_address(packet_.destination)
				? by_host_
				: selected_;
		if (!tunnel_)
			select_into(slot, server_.tls() || originates_tls ? Protocol::tls : Protocol::http,
				    host);
		exchange.selected = slot;
	}
	Verdict verdict = decide(*exchange.selected,
				 [&](const Selected &each) { return evaluate_request(each, exchange); });
	exchange.needs_response = verdict.needs_response;
	return verdict;
}

inspection::Verdict Gate::evaluate_request(const Selected &selected, const Exchange &exchange) const
{
	const std::string &name = selected.connection.name;
	const std::string address = name.empty() ? format_address(packet_.destination) : "";
	const inspection::Request request{exchange.request.method, name.empty() ? address : name,
					  exchange.resource.target, exchange.request.fields.all()};
	const inspection::Headers response = exchange.response.fields.regular();
	return selected.selection.evaluate(known_, request, exchange.has_response ? &response : nullptr);
}

inspection::Verdict Gate::evaluate_tunnel()
{
	Verdict verdict;
	for (const Protocol protocol : {Protocol::tls, Protocol::other, Protocol::http, Protocol::tls}) {
		select(protocol, resolved_name_);
		verdict = evaluate();
		if (verdict.step != Step::deny)
			break;
	}
	if (verdict.step == Step::deny && resolved_name_.empty() && may_allow_anything())
		return {Step::allow, Reason::none, verdict.decision}; // The server name will decide.
	return verdict;
}

bool Gate::may_allow_anything()
{
	tunnel_.reset();
	selected_ = std::make_shared<Selected>(Selected{{.packet = packet_, .awaits_hello = true}});
	return evaluate().reason != Reason::blocked && selected_->selection.may_allow_anything();
}

bool Gate::allows_upgrade(Exchange &exchange)
{
	Verdict verdict = decide(*exchange.selected, [&](const Selected &each) {
		return each.selection.evaluate_upgrade(evaluate_request(each, exchange));
	});
	if (verdict.reason == Reason::upgrade_removed) {
		verdict.detail =
			text("to allow it, add headers: {exact: {upgrade: [",
			     exchange.request.fields.find("upgrade").value_or(""), "]}} to an allow rule");
		report(verdict, &exchange);
	}
	return verdict.step == Step::allow;
}

void Gate::log(Exchange *exchange)
{
	Outcome &ended = exchange ? exchange->outcome : outcome;
	const std::optional<Instant> started = std::exchange(ended.started, std::nullopt);
	if (!started)
		return;
	const Dependencies &dependencies = worker_.shared.dependencies;
	const std::string_view target = exchange ? std::string_view(exchange->resource.target) : "";
	const std::size_t query = target.find('?');
	dependencies.log({.packet = packet_,
			  .method = exchange ? std::string_view(exchange->request.method) : "CONNECT",
			  .host = exchange         ? exchange->resource.authority.host
				  : has_selected() ? connection().name
						   : resolved_name_,
			  .path = path_of(target),
			  .query = worker_.shared.logs_queries && query != std::string_view::npos
					   ? target.substr(query + 1)
					   : "",
			  .status = ended.status,
			  .bytes_out = ended.bytes_from[client_side],
			  .bytes_in = ended.bytes_from[server_side],
			  .duration = dependencies.now() - *started,
			  .is_refused = ended.is_refused,
			  .reason = ended.reason,
			  .generation = ended.generation,
			  .decision = ended.decision});
}

void Gate::report(const Verdict &verdict, Exchange *exchange)
{
	Selected &selected = exchange && exchange->selected ? *exchange->selected : *selected_;
	Report report{selected.connection, verdict, selected.generation};
	report.is_repeated = verdict.reason == Reason::none && std::exchange(selected.has_allowed, true);
	report.is_first_packet_denial =
		is_explicit && verdict.reason == Reason::policy && !selected.selection.has_tls_rule();
	if (exchange) {
		report.method = exchange->request.method;
		report.path = path_of(exchange->resource.target);
	}
	note(exchange ? exchange->outcome : outcome, verdict, selected.generation);
	if (verdict.step == Step::deny)
		worker_.counts.refusals[static_cast<std::size_t>(verdict.reason)].add();
	if (verdict.step == Step::deny && exchange)
		worker_.counts.denied_requests.add();
	worker_.shared.dependencies.report(report);
}

std::optional<Refusal> Gate::conclude(const Verdict &verdict, Exchange *exchange)
{
	const Selected &selected = exchange && exchange->selected ? *exchange->selected : *selected_;
	if (Flow *flow = server_.flow()) {
		flow->is_denied = verdict.step != Step::allow;
		if (!flow->is_denied)
			flow->rule = {.generation = selected.generation,
				      .rule = verdict.decision.rule,
				      .group = verdict.decision.group};
	}
	if (verdict.step == Step::deny) {
		report(verdict, exchange);
		return Refusal{verdict.reason, selected.selection.name_of(verdict), verdict.detail};
	}
	if (verdict.step != Step::allow)
		return refuse(Reason::not_inspected, "", exchange);
	Outcome &allowed = exchange ? exchange->outcome : outcome;
	if (verdict.needs_response && !verdict.is_audited()) // Another rule may still decide.
		note(allowed, verdict, selected.generation);
	else if (!std::exchange(verdict.is_audited() ? allowed.is_audit_reported : allowed.is_reported, true))
		report(verdict, exchange);
	return std::nullopt;
}

Refusal Gate::refuse(Reason reason, std::string detail, Exchange *exchange)
{
	if (!selected_)
		select(Protocol::other, "");
	if (selected_->generation == 0)
		(void)evaluate(); // It finds the decision that led here.
	Verdict verdict{Step::deny, reason, last_decision_, false, std::move(detail)};
	verdict.decision.verdict =
		reason == Reason::policy ? NW_VERDICT_denied_by_default : NW_VERDICT_dropped_uninspectable;
	verdict.decision.flags |= NW_DECISION_RAW_DENY;
	report(verdict, exchange);
	return {reason, "", std::move(verdict.detail)};
}

} // namespace neuwerk::proxy
