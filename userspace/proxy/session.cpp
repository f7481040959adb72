// Moves the bytes of a session, ends it, and applies its timeouts.
#include "proxy/session.h"

#include "proxy/protocols/limits.h"
#include "proxy/sockets.h"

namespace neuwerk::proxy {

namespace {

constexpr int steps_per_turn = 16; // Then the other connections of the thread run.

} // namespace

void Session::serve(Worker &worker, Fd client, const std::optional<Endpoint> &destination,
		    OpenConnection server)
{
	prepare_socket(client.get());
	const std::optional<Endpoint> source = remote_endpoint(client.get());
	if (!source) // The client has reset the connection already.
		return;
	const auto session = std::make_shared<Session>(worker, *source);
	worker.add(session);
	session->start(std::move(client), destination, std::move(server));
}

Session::Session(Worker &worker, const Endpoint &client)
    : worker_(worker), configuration_(worker.shared.configuration()),
      client_(worker.loop(), [this] { run(); }), server_(worker.loop(), [this] { run(); }),
      gate_(worker, client, server_), active_at_(worker.now())
{
}

Session::~Session()
{
	bridge_.reset(); // It logs its running requests.
	gate_.log(nullptr);
	if (is_counted_)
		worker_.shared.flows.remove_client(gate_.client());
}

void Session::start(Fd client, const std::optional<Endpoint> &destination, OpenConnection server)
{
	gate_.is_explicit = !destination;
	if (destination)
		gate_.set_destination(*destination);
	is_counted_ = worker_.shared.flows.add_client(gate_.packet(), configuration_->settings());
	if (!is_counted_ || !client_.adopt(std::move(client)) ||
	    (server.socket && !server_.adopt(std::move(server.socket), std::move(server.flow))))
		return fail(inspection::Reason::overload, "too many connections");
	if (destination && is_forbidden_destination(destination->address, configuration_->settings()))
		return fail(inspection::Reason::forbidden_address);
	if (gate_.is_explicit) {
		start_route();
		bridge_ = make_http1_bridge(*this, *this, true);
		enter(Phase::bridging);
	} else {
		enter_tunnel({});
	}
	run();
}

void Session::enter(Phase phase, std::optional<Duration> timeout)
{
	phase_ = phase;
	phase_since_ = now();
	deadline_ = timeout ? std::optional(now() + *timeout) : std::nullopt;
}

void Session::run()
{
	for (int i = 0; i < steps_per_turn; i++) {
		if (phase_ == Phase::over || !step())
			return;
		was_active_ = true;
	}
	if (!std::exchange(is_run_posted_, true))
		worker_.post([this, weak = weak_from_this()] {
			if (!weak.expired()) {
				is_run_posted_ = false;
				run();
			}
		});
}

bool Session::step()
{
	bool has_moved = poll_connect();
	const Phase before = phase_;
	switch (phase_) {
	case Phase::first_bytes:
		has_moved |= read_first_bytes();
		break;
	case Phase::redirecting:
		has_moved |= redirect();
		break;
	case Phase::server_handshake:
		has_moved |= shake_hands_with_server();
		break;
	case Phase::client_handshake:
		has_moved |= shake_hands_with_client();
		break;
	case Phase::bridging:
		// What the bridge holds refills the queues first, so that pump() reads only if none of it
		// waits.
		advance_bridge();
		has_moved |= pump(client_side);
		has_moved |= pump(server_side);
		advance_bridge();
		break;
	case Phase::closing:
		has_moved |= step_closing();
		break;
	case Phase::probing:
	case Phase::over:
		break;
	}
	has_moved |= server_.flush();
	has_moved |= client_.flush();
	if (phase_ == Phase::bridging && client_.is_broken())
		reset();
	return has_moved || phase_ != before;
}

bool Session::poll_connect()
{
	if (!connect_deadline_)
		return false;
	const Result<bool> is_connected = server_.poll_connect();
	if (!is_connected)
		fail_with_page(inspection::Reason::upstream_failed, is_connected.error().what);
	else if (*is_connected)
		connect_deadline_.reset();
	return !connect_deadline_;
}

void Session::advance_bridge()
{
	if (phase_ == Phase::bridging && !awaits_probe_)
		bridge_->advance();
}

bool Session::pump(Side from)
{
	if (phase_ != Phase::bridging || awaits_probe_ || !bridge_->wants_bytes(from) ||
	    output(opposite(from)).queued_bytes() >= queue_limit_bytes)
		return false;
	const auto [bytes, end] = (from == client_side ? client_ : server_).read(worker_.read_space());
	if (!bytes.empty()) {
		if (!std::exchange(has_spoken_[from], true) && from == client_side && client_.tls())
			worker_.shared.trusting_clients.add(gate_.client(), required_host_, now());
		count_bytes(from, bytes.size());
		bridge_->receive(from, bytes);
	}
	if (phase_ == Phase::bridging)
		diagnose_renegotiation(from);
	if (end && phase_ == Phase::bridging)
		diagnose_end(from, *end);
	if (end && phase_ == Phase::bridging)
		bridge_->receive_end(from, *end);
	return !bytes.empty() || end;
}

void Session::count_bytes(Side from, std::size_t count)
{
	worker_.counts.bytes_from[from].add(count);
	gate_.outcome.bytes_from[from] += count;
}

Sink &Session::output(Side side)
{
	return side == client_side ? client_ : server_;
}

Instant Session::now() const
{
	return worker_.now();
}

void Session::shut(Side side)
{
	(side == client_side ? client_ : server_).shut(End::clean);
	if (client_.has_ended() && server_.has_ended())
		finish(End::clean);
}

void Session::finish(End end)
{
	if (phase_ == Phase::closing || phase_ == Phase::over)
		return;
	ending_ = end;
	enter(Phase::closing);
	if (end == End::reset)
		return;
	client_.shut(end);
	server_.shut(End::clean);
}

// The host keeps few sockets in TIME-WAIT, so only an open socket is sure to acknowledge the server's FIN.
// A server that sends more data is not waited for.
bool Session::awaits_server_close()
{
	return !server_.is_connecting() && server_.read(worker_.read_space()).bytes.empty() &&
	       !server_.has_ended();
}

// A close with unread bytes sends a reset, which may overtake the response. So the client is read to its end.
bool Session::step_closing()
{
	bridge_.reset();
	if (ending_ == End::reset) {
		const auto is_delivered = [](const Peer &peer) {
			return !peer.is_open() || peer.has_ended() || peer.has_left_kernel();
		};
		if (is_delivered(client_) && is_delivered(server_))
			close(false);
		return false;
	}
	bool has_moved = !client_.read(worker_.read_space()).bytes.empty();
	if (has_moved &&
	    now() - phase_since_ < upload_linger_timeout) // Some clients read only after their upload.
		deadline_.reset();
	has_moved |= server_.flush();
	has_moved |= client_.flush();
	if (!server_.is_open() || (server_.queued_bytes() == 0 && !awaits_server_close())) {
		server_.close(true);
		connect_deadline_.reset();
	}
	if (client_.queued_bytes() != 0 || server_.queued_bytes() != 0)
		return has_moved;
	if (client_.has_ended() && !server_.is_open())
		close(true);
	else if (!deadline_)
		deadline_ = now() + linger_timeout;
	return has_moved;
}

void Session::reset()
{
	close(false);
}

void Session::fail(inspection::Reason reason, std::string detail)
{
	if (phase_ != Phase::over)
		gate_.refuse(reason, std::move(detail));
	reset();
}

void Session::fail_with_page(inspection::Reason reason, std::string detail)
{
	if (!answers_refusals() || (phase_ != Phase::bridging && phase_ != Phase::server_handshake))
		return fail(reason, std::move(detail));
	const Refusal refusal = gate_.refuse(reason, std::move(detail));
	connect_deadline_.reset();
	server_.close(false);
	if (phase_ == Phase::bridging)
		return bridge_->abort(refusal);
	refusal_ = std::make_unique<Refusal>(refusal);
	const auto offers = [&](std::string_view id) { return first_->hello().alpn.contains(id); };
	answer_hello(offers("http/1.1") ? "http/1.1" : offers("h2") ? "h2" : "");
}

void Session::close(bool is_orderly)
{
	if (std::exchange(phase_, Phase::over) == Phase::over)
		return;
	connect_deadline_.reset();
	client_.close(is_orderly);
	server_.close(is_orderly);
	worker_.remove(*this);
}

void Session::sweep()
{
	if (phase_ == Phase::over)
		return;
	if (std::exchange(was_active_, false)) {
		active_at_ = now();
	} else {
		client_.trim();
		server_.trim();
	}
	const bool is_stalled = client_.queued_bytes() != 0 ||
				(server_.is_open() && server_.queued_bytes() != 0) || client_.has_ended() ||
				server_.has_ended() || phase_ == Phase::closing;
	if (connect_deadline_ && now() > *connect_deadline_)
		fail_with_page(inspection::Reason::upstream_failed, "connect: timed out");
	else if (deadline_ && now() > *deadline_)
		on_deadline();
	else if (is_stalled && now() - active_at_ > stall_timeout)
		fail(inspection::Reason::timeout, "a peer has stopped reading, or has not closed its side");
	else if (phase_ == Phase::bridging)
		bridge_->sweep();
	run();
}

void Session::on_deadline()
{
	using inspection::Reason;
	// If the client sent anything to a closed socket, the kernel would drop the unsent bytes.
	if (phase_ == Phase::closing)
		return client_.has_left_kernel() ? close(true) : deadline_.reset();
	if (phase_ == Phase::bridging) // It has only served a refusal.
		return finish(End::clean);
	if (phase_ == Phase::server_handshake)
		return fail_with_page(Reason::upstream_failed,
				      "the server did not complete the TLS handshake in time");
	if (phase_ == Phase::client_handshake)
		return fail(Reason::timeout, "the client did not complete the TLS handshake");
	if (!first_->bytes().empty() || allows_other())
		return fail(Reason::timeout, "the client did not complete its first message");
	gate_.conclude(gate_.evaluate()); // It waits for the server to speak, which the policy denies.
	reset();
}

std::size_t Session::held_bytes() const
{
	if (phase_ == Phase::over)
		return 0;
	return client_.queued_bytes() + server_.queued_bytes() + (bridge_ ? bridge_->held_bytes() : 0) +
	       (first_ ? first_->bytes().size() : 0);
}

void Session::shed()
{
	fail(inspection::Reason::overload,
	     "the proxy buffers too many bytes, and this connection holds most");
}

} // namespace neuwerk::proxy
