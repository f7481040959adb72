// Decides on the requests of a session, follows policy changes, and recognises what interception breaks.
#include "proxy/session.h"

#include "base/address.h"
#include "base/text.h"
#include "proxy/protocols/limits.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

// A client that pins a certificate checks it after the handshake, and closes within this time.
constexpr auto pin_check_time = std::chrono::seconds(2);
// What servers answer when the client certificate that they asked for is missing. 496 is nginx's.
constexpr unsigned missing_certificate_statuses[] = {400, 401, 403, 496};

} // namespace

Admission Session::admit(Exchange &exchange)
{
	std::string &host = exchange.resource.authority.host;
	if (host.empty()) // as in HTTP/1.0
		host = required_host_;
	Admission admission;
	if (route_)
		admission = route_->admit(exchange);
	else if (!required_host_.empty() && host != required_host_)
		admission.refusal =
			refuse(inspection::Reason::host_mismatch,
			       text("the Host is ", host, ", and the connection is for ", required_host_),
			       &exchange);
	else
		admission.refusal = gate_.conclude(gate_.evaluate(exchange), &exchange);
	if (admission.is_pending || admission.refusal || exchange.request.method == "CONNECT" ||
	    phase_ == Phase::over)
		return admission;
	worker_.counts.allowed_requests.add();
	if (route_ && !std::exchange(has_forwarded_, true))
		worker_.counts.plain_http.add();
	connect();
	return admission;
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

Refusal Session::refuse(inspection::Reason reason, std::string detail, const Exchange *exchange)
{
	return gate_.refuse(reason, std::move(detail), exchange);
}

bool Session::allows_any_upgrade(Exchange &exchange)
{
	return !gate_.has_http_rules(exchange);
}

bool Session::answers_refusals() const
{
	return is_explicit_ || configuration_->settings().answers_forbidden;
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

void Session::diagnose_end(Side from, End end)
{
	using inspection::Reason;
	if (!client_.tls())
		return;
	if (from == client_side && !has_spoken_[client_side] && now() - phase_since_ <= pin_check_time)
		gate_.refuse(
			Reason::client_rejects_ca,
			text("the client closed the connection right after the handshake; if it pins the "
			     "server's certificate, ",
			     bypass_advice()));
	// In TLS 1.3, the server refuses a missing certificate after the client's side of the handshake.
	const TlsStream &tls = *server_.tls();
	if (from == server_side && tls.is_asked_for_certificate && !has_spoken_[server_side] &&
	    (end != End::clean || now() - phase_since_ <= pin_check_time) && !client_.has_ended())
		fail(Reason::client_certificate,
		     text(tls.failure ? tls.failure->what : "the server closed the connection", "; ",
			  bypass_advice()));
}

std::string Session::bypass_advice() const
{
	if (required_host_.empty())
		return text("add an allow rule for ", format_address(gate_.destination().address),
			    " without `tls` before the intercepting rule");
	return text("add an allow rule with `tls: {sni: [", required_host_,
		    "]}` before the intercepting rule");
}

} // namespace neuwerk::proxy
