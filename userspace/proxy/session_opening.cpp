// Takes a session from the client's first bytes to a verdict, and makes the handshakes of an interception.
#include "proxy/session.h"

#include "base/address.h"
#include "base/text.h"
#include "proxy/protocols/limits.h"

namespace neuwerk::proxy {

using AnyResolver = inspection::Selection::AnyResolver;

// A transparent connection begins in the same way as a tunnel.
void Session::enter_tunnel(std::string_view first_bytes)
{
	first_ = std::make_unique<FirstBytes>();
	first_->add(first_bytes);
	has_spoken_[client_side] = false;
	enter(Phase::first_bytes, head_timeout);
	watch_silence();
}

bool Session::read_first_bytes()
{
	using inspection::Protocol;
	bridge_.reset(); // of the CONNECT
	route_.reset();
	const auto [bytes, end] =
		first_->protocol() && !awaits_host() ? Peer::Received() : client_.read(worker_.read_space());
	if (!bytes.empty() && !deadline_)
		deadline_ = now() + head_timeout;
	first_->add(bytes);
	if (awaits_host()) {
		if (!bytes.empty() && first_->is_http2())
			watch_silence();
		return !bytes.empty();
	}
	if (const auto protocol = first_->protocol()) {
		classify(*protocol);
	} else if (end == End::reset) {
		reset();
	} else if (client_.has_ended() && first_->bytes().empty() && !allows_other()) {
		close(true); // a connection that was opened in advance, or a port scan
	} else if (client_.has_ended()) {
		classify(first_->begins_like_tls() ? Protocol::unreadable : Protocol::other);
	} else {
		if (!bytes.empty())
			watch_silence();
		return relay_server_banner() || !bytes.empty();
	}
	return true;
}

void Session::watch_silence()
{
	if (!std::exchange(is_watching_silence_, true))
		worker_.call_on_silence(*this);
}

bool Session::allows_other()
{
	gate_.select(inspection::Protocol::other, gate_.resolved_name());
	return gate_.evaluate().step == inspection::Verdict::Step::allow;
}

void Session::on_silence()
{
	is_watching_silence_ = false;
	if (phase_ == Phase::first_bytes && first_->is_http2() &&
	    awaits_host()) { // It waits for the server's SETTINGS.
		start_http();
		return run();
	}
	if (phase_ != Phase::first_bytes || !first_->may_be_other() || !allows_other())
		return;
	if (first_->bytes().empty()) {
		deadline_.reset(); // Some clients only listen.
		awaits_banner_ = true;
		connect();
	} else {
		classify(inspection::Protocol::other);
	}
	run();
}

bool Session::relay_server_banner()
{
	if (!awaits_banner_ || client_.queued_bytes() >= queue_limit_bytes)
		return false;
	const auto [bytes, end] = server_.read(worker_.read_space());
	if (!bytes.empty() && gate_.conclude(gate_.evaluate())) {
		reset();
		return true;
	}
	count_bytes(server_side, bytes.size());
	has_spoken_[server_side] |= !bytes.empty();
	client_.write(bytes);
	if (end)
		finish(*end);
	return !bytes.empty() || end;
}

void Session::classify(inspection::Protocol protocol)
{
	using inspection::Protocol;
	const bool may_redirect = !gate_.is_explicit && !has_spoken_[server_side];
	required_host_ = gate_.resolved_name();
	if (protocol == Protocol::http) {
		gate_.select(protocol, required_host_);
		if (may_redirect && !first_->is_http2() &&
		    gate_.parent_authority(configuration_->settings())) {
			start_route();
			route_->original = gate_.destination();
			return start_http();
		}
		if (!gate_.is_explicit && gate_.any_resolver() != AnyResolver::unreachable)
			gate_.select(protocol, first_->first_host().value_or(""));
		return may_redirect && gate_.any_resolver() == AnyResolver::needs_lookup
			       ? enter(Phase::redirecting)
			       : start_http();
	}
	const ClientHello &hello = first_->hello();
	offers_tls13_ = hello.offers_tls13;
	gate_.select(protocol, protocol == Protocol::tls ? hello.name : "");
	if (gate_.connection().name.empty() && !required_host_.empty())
		gate_.select_without_name(protocol);
	if (!required_host_.empty() && protocol == Protocol::unreadable)
		return fail(inspection::Reason::unreadable_handshake);
	required_host_ = gate_.connection().name;
	const bool needs_lookup =
		gate_.any_resolver() == AnyResolver::needs_lookup ||
		(!required_host_.empty() && gate_.parent_authority(configuration_->settings()) &&
		 gate_.evaluate().step != inspection::Verdict::Step::deny);
	may_redirect &&needs_lookup ? enter(Phase::redirecting) : decide();
}

// The route closes a connection that was made earlier.
void Session::start_route()
{
	connect_deadline_.reset();
	route_ =
		std::make_unique<Route>(worker_, static_cast<Task &>(*this), gate_, server_, *configuration_);
}

// With any_resolver, the first Host may choose the server.
bool Session::awaits_host()
{
	if (gate_.is_explicit || first_->protocol() != inspection::Protocol::http || client_.has_ended())
		return false;
	gate_.select(inspection::Protocol::http, "");
	return gate_.any_resolver() != AnyResolver::unreachable && !first_->first_host();
}

bool Session::redirect()
{
	if (!route_)
		start_route();
	const Admission admission = route_->redirect();
	if (admission.is_pending)
		return false;
	if (admission.refusal) {
		reset(); // The route stays, because its lookup may still be answered.
		return true;
	}
	route_.reset();
	gate_.connection().protocol == inspection::Protocol::http ? start_http() : decide();
	return true;
}

void Session::start_http()
{
	worker_.counts.plain_http.add();
	start_bridge(first_->is_http2() ? make_http2_bridge(*this, *this)
					: make_http1_bridge(*this, *this, false));
}

void Session::decide()
{
	using Step = inspection::Verdict::Step;
	const inspection::Verdict verdict = gate_.evaluate();
	if (verdict.step == Step::needs_probe) {
		enter(Phase::probing);
		return start_probe();
	}
	if (verdict.step == Step::intercept) {
		if (!configuration_->has_valid_ca())
			return fail(inspection::Reason::no_ca);
		enter(Phase::server_handshake, handshake_timeout);
		server_.start_tls(configuration_->stream_to_server(
			server_, required_host_, gate_.destination().address, first_->hello().alpn));
		return connect();
	}
	if (gate_.conclude(verdict))
		return reset();
	is_relayed_ = true;
	worker_.counts.relayed.add();
	connect();
	if (phase_ != Phase::over)
		start_bridge(make_relay(*this, *this, *first_));
}

void Session::start_probe()
{
	if (std::exchange(awaits_probe_, true))
		return;
	const auto resume = [this](ProbeResult result) {
		awaits_probe_ = false;
		gate_.set_probe_result(std::move(result), offers_tls13_);
		if (phase_ == Phase::probing)
			decide();
		else
			recheck_connection();
	};
	worker_.shared.probes.ask(worker_, gate_.connection(),
				  gate_.parent_authority(configuration_->settings()),
				  worker_.callback<ProbeResult>(*this, resume));
}

void Session::connect()
{
	if (server_.is_open())
		return;
	const Result<> started = gate_.connect(*configuration_);
	if (started)
		connect_deadline_ = now() + connect_timeout;
	else if (phase_ == Phase::bridging) // The bridge is the caller.
		fail(reason_of(started.error()), started.error().what);
	else
		fail_with_page(reason_of(started.error()), started.error().what);
}

// Without TLS, the first bytes belong to the bridge.
void Session::start_bridge(std::unique_ptr<Bridge> bridge)
{
	bridge_ = std::move(bridge);
	enter(Phase::bridging, refusal_ ? std::optional<Duration>(linger_timeout) : std::nullopt);
	const std::unique_ptr<FirstBytes> first = std::move(first_);
	if (client_.tls())
		return;
	count_bytes(client_side, first->bytes().size());
	bridge_->receive(client_side, first->bytes());
	if (phase_ == Phase::bridging && client_.has_ended())
		bridge_->receive_end(client_side, End::clean);
}

bool Session::shake_hands_with_server()
{
	using inspection::Reason;
	const auto progress = server_.is_connecting() ? TlsStream::Progress::waits : server_.handshake();
	if (progress == TlsStream::Progress::waits)
		return false;
	if (progress == TlsStream::Progress::done) {
		answer_hello(server_.tls()->alpn());
		return true;
	}
	server_.flush(); // our alert
	const auto [reason, detail] = server_.tls()->handshake_problem();
	fail_with_page(reason,
		       reason == Reason::client_certificate ? text(detail, "; ", bypass_advice()) : detail);
	return true;
}

void Session::answer_hello(std::string_view alpn)
{
	auto [stream, has_new_leaf] = configuration_->stream_to_client(
		client_,
		required_host_.empty() ? format_address(gate_.destination().address) : required_host_);
	worker_.counts.leaves_made.add(has_new_leaf ? 1 : 0);
	if (!stream)
		return fail(inspection::Reason::no_ca,
			    "the CA could not sign a certificate that TLS accepts");
	stream->alpn_answer = alpn;
	client_.start_tls(std::move(stream), first_->bytes());
	enter(Phase::client_handshake, handshake_timeout);
}

bool Session::shake_hands_with_client()
{
	using inspection::Reason;
	const TlsStream::Progress progress = client_.handshake();
	if (progress == TlsStream::Progress::waits)
		return false;
	const TlsStream &tls = *client_.tls();
	if (progress == TlsStream::Progress::done) {
		worker_.counts.intercepted.add();
		start_bridge(tls.alpn() == "h2" ? make_http2_bridge(*this, *this)
						: make_http1_bridge(*this, *this, false));
		return true;
	}
	client_.flush(); // our alert
	if (tls.failure && !tls.failure->rejects_certificate)
		fail(Reason::unreadable_handshake,
		     text("TLS handshake with the client: ", tls.failure->what));
	else if (tls.failure)
		fail(Reason::client_rejects_ca,
		     text(tls.failure->what, "; install the interception CA on the client, or ",
			  bypass_advice()));
	else
		diagnose_silent_client("during");
	reset();
	return true;
}

} // namespace neuwerk::proxy
