// Decides on the requests of a session, follows policy changes, and recognises what interception breaks.
#include "proxy/session.h"

#include "base/address.h"
#include "base/text.h"
#include "proxy/injection.h"
#include "proxy/protocols/limits.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

// A client that pins a certificate checks it after the handshake, and closes within this time.
constexpr auto pin_check_time = std::chrono::seconds(2);
// What servers answer when the client certificate that they asked for is missing. 496 is nginx's.
constexpr unsigned missing_certificate_statuses[] = {400, 401, 403, 496};
constexpr unsigned tunnel_status = 200;
constexpr std::string_view grpc_codings_field =
	"grpc-accept-encoding"; // Compressed messages are not searched.

} // namespace

Admission Session::admit(Exchange &exchange)
{
	std::string &host = exchange.resource.authority.host;
	if (host.empty()) // as in HTTP/1.0
		host = required_host_;
	start_record(exchange);
	Admission admission;
	if (refusal_) {
		exchange.outcome = {.started = exchange.outcome.started,
				    .reason = refusal_->reason,
				    .is_refused = true,
				    .generation = gate_.outcome.generation,
				    .decision = gate_.outcome.decision};
		return {.refusal = *refusal_};
	}
	if (route_)
		admission = route_->admit(exchange);
	else if (!required_host_.empty() && host != required_host_ && host != gate_.resolved_name())
		admission.refusal =
			refuse(inspection::Reason::host_mismatch,
			       text("the Host is ", host, ", and the connection is for ", required_host_),
			       &exchange);
	else
		admission.refusal = gate_.conclude(gate_.evaluate(exchange), &exchange);
	if (admission.is_pending || admission.refusal || phase_ == Phase::over)
		return admission;
	if (exchange.request.method == "CONNECT") { // It is logged when the tunnel ends.
		gate_.outcome = {.started = std::exchange(exchange.outcome.started, std::nullopt),
				 .status = tunnel_status};
		return admission;
	}
	inject_secrets(exchange, admission);
	if (admission.refusal)
		return admission;
	worker_.counts.allowed_requests.add();
	if (route_ && gate_.is_explicit && !std::exchange(has_forwarded_, true))
		worker_.counts.plain_http.add();
	connect();
	return admission;
}

// The name that the server has proved must be the Host. In a tunnel, the client chooses the two separately.
void Session::inject_secrets(Exchange &exchange, Admission &admission)
{
	exchange.on_request_body = nullptr;
	exchange.guard = nullptr;
	if (!exchange.selected)
		return;
	const std::string &host = exchange.resource.authority.host;
	const inspection::Request request{exchange.request.method, host, exchange.resource.target,
					  exchange.request.fields.regular()};
	const inspection::Selection &selection = exchange.selected->selection;
	const auto of_host = selection.injections_of_host(request);
	if (of_host.empty())
		return;
	const TlsStream *tls = server_.tls();
	const auto rules = tls ? selection.injections(request) : decltype(of_host)();
	const auto secrets = worker_.shared.secrets();
	auto made = inject({rules, *secrets, host, tls && tls->is_established() && tls->verified_name == host,
			    configuration_->settings().secret_parameters},
			   request.headers, exchange.request.target);
	if (!made) {
		admission.refusal = refuse(made.error().reason, made.error().detail, &exchange);
		return;
	}
	admission.replacements = std::move(*made);
	worker_.shared.unreplaced.watch(of_host, exchange, admission, tls != nullptr, !rules.empty());
	// A request without a placeholder is guarded too, because a page can show earlier requests.
	exchange.guard = guard_for({of_host, *secrets, host, false}, admission.replacements);
	if (const auto codings = exchange.request.fields.find(grpc_codings_field); codings && exchange.guard)
		admission.replacements.push_back(
			{std::string(grpc_codings_field), std::string(*codings), "identity"});
}

// The records of the requests in a tunnel replace that of the tunnel.
void Session::start_record(Exchange &exchange)
{
	gate_.outcome.started.reset();
	if (!exchange.outcome.started && worker_.shared.logs_requests)
		exchange.outcome.started = worker_.shared.dependencies.now();
}

void Session::complete(Exchange &exchange)
{
	gate_.log(&exchange);
}

std::optional<Refusal> Session::check_response(Exchange &exchange)
{
	const unsigned status = exchange.response.status;
	if (!std::exchange(has_responded_, true) && server_.tls() &&
	    server_.tls()->is_asked_for_certificate &&
	    std::ranges::count(missing_certificate_statuses, status) != 0)
		gate_.refuse(inspection::Reason::client_certificate,
			     text("the server asked for one and answered ", status, "; ", bypass_advice()));
	const bool is_current = exchange.selected->version == worker_.shared.dependencies.version();
	return exchange.needs_response || !is_current ? recheck(exchange) : std::nullopt;
}

std::optional<Refusal> Session::recheck(Exchange &exchange)
{
	return gate_.conclude(gate_.evaluate(exchange), &exchange);
}

Refusal Session::refuse(inspection::Reason reason, std::string detail, Exchange *exchange)
{
	if (exchange)
		start_record(*exchange);
	if (route_ && gate_.is_explicit &&
	    (!exchange || !exchange->selected)) { // The last request's server has no part in it.
		gate_.set_destination({});
		gate_.select(inspection::Protocol::http, exchange ? exchange->resource.authority.host : "");
	}
	return gate_.refuse(reason, std::move(detail), exchange);
}

bool Session::allows_upgrade(Exchange &exchange)
{
	return gate_.allows_upgrade(exchange);
}

bool Session::answers_refusals() const
{
	return gate_.is_explicit || configuration_->settings().answers_forbidden;
}

void Session::on_new_policy()
{
	if (phase_ == Phase::first_bytes && awaits_banner_ && !allows_other()) {
		// If the server has not spoken, nothing has passed, and the first bytes may still be allowed.
		awaits_banner_ = false;
		deadline_ = now() + head_timeout;
		if (has_spoken_[server_side] && gate_.conclude(gate_.evaluate()))
			reset();
	} else if (phase_ == Phase::bridging) {
		recheck_connection();
	} else if (phase_ == Phase::closing && client_.queued_bytes() != 0 && gate_.has_selected() &&
		   gate_.evaluate().step == inspection::Verdict::Step::deny) {
		reset();
	}
	run();
}

// A plain HTTP connection has no verdict of its own, because each of its requests names a host.
void Session::recheck_connection()
{
	using Step = inspection::Verdict::Step;
	if (phase_ != Phase::bridging)
		return;
	if (is_relayed_ || client_.tls()) {
		const inspection::Verdict verdict = is_relayed_ ? gate_.evaluate_relayed() : gate_.evaluate();
		if (verdict.step == Step::needs_probe)
			return start_probe();
		if ((is_relayed_ || verdict.step == Step::deny) && gate_.conclude(verdict))
			return reset();
	}
	bridge_->recheck();
}

void Session::diagnose_renegotiation(Side from)
{
	const TlsStream *tls = (from == client_side ? client_ : server_).tls();
	if (tls && tls->has_refused_renegotiation && from == client_side)
		fail(inspection::Reason::renegotiation, text("the client asked for it; ", bypass_advice()));
	else if (tls && tls->has_refused_renegotiation)
		fail_with_page(
			inspection::Reason::renegotiation,
			text("the server asked for it, perhaps for a client certificate; ", bypass_advice()));
}

// Health checks and the spare connections of a browser end in the same way as a client that pins.
void Session::diagnose_silent_client(std::string_view when)
{
	if (!worker_.shared.trusting_clients.has(gate_.client(), required_host_, now()))
		gate_.refuse(inspection::Reason::no_request,
			     text("the client closed the connection ", when,
				  " the handshake; if it fails, install the interception CA, or ",
				  bypass_advice()));
}

void Session::diagnose_end(Side from, End end)
{
	using inspection::Reason;
	if (!client_.tls() || !server_.tls())
		return;
	if (from == client_side && !has_spoken_[client_side] && now() - phase_since_ <= pin_check_time)
		diagnose_silent_client("right after");
	// In TLS 1.3, the server refuses a missing certificate after the client's side of the handshake.
	const TlsStream &tls = *server_.tls();
	if (from == server_side && tls.is_asked_for_certificate && !has_spoken_[server_side] &&
	    (end != End::clean || now() - phase_since_ <= pin_check_time) && !client_.has_ended())
		fail_with_page(Reason::client_certificate,
			       text(tls.failure ? tls.failure->what : "the server closed the connection",
				    "; ", bypass_advice()));
}

std::string Session::bypass_advice() const
{
	if (required_host_.empty())
		return text("add an allow rule for ", format_address(gate_.destination().address),
			    " without `tls` before the intercepting rule");
	return text("add an allow rule with `hosts: [", required_host_, "], tls: {sni: [", required_host_,
		    "]}` before the intercepting rule");
}

} // namespace neuwerk::proxy
