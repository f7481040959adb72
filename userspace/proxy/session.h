// Serves one client connection, from its first bytes to its end.
//
//  1. first_bytes: classify them. If the client is silent, the server may speak first.
//     redirecting: with any_resolver or a parent proxy, to connect to an address that the name really has.
//  2. probing: only if a rule needs the server's certificate.
//  3. server_handshake, client_handshake: only to intercept.
//  4. bridging: a Bridge relays, or forwards HTTP. The explicit port begins here, and CONNECT leads to 1.
//  5. closing: deliver what is queued, and wait for both peers to close.
//
// session.cpp has the I/O and the timeouts, session_opening.cpp phases 1 to 3, and session_requests.cpp the
// requests.
#pragma once

#include "proxy/protocols/first_bytes.h"
#include "proxy/route.h"

namespace neuwerk::proxy {

class Session final : public Task, Transport, RequestPolicy {
public:
	// Without a destination, the client has connected to the explicit port.
	static void serve(Worker &worker, Fd client, const std::optional<Endpoint> &destination,
			  OpenConnection server);

	Session(Worker &worker, const Endpoint &client);
	~Session() override;

private:
	enum class Phase {
		first_bytes,
		redirecting,
		probing,
		server_handshake,
		client_handshake,
		bridging,
		closing,
		over
	};

	void run() override;
	void sweep() override;
	void on_new_policy() override;
	void on_silence() override;
	[[nodiscard]] std::size_t held_bytes() const override;
	void shed() override;

	[[nodiscard]] Sink &output(Side side) override;
	[[nodiscard]] Instant now() const override;
	void shut(Side side) override;
	void finish(End end) override;
	void reset() override;
	void enter_tunnel(std::string_view first_bytes) override;

	[[nodiscard]] Admission admit(Exchange &exchange) override;
	[[nodiscard]] std::optional<Refusal> check_response(Exchange &exchange) override;
	[[nodiscard]] std::optional<Refusal> recheck(Exchange &exchange) override;
	Refusal refuse(inspection::Reason reason, std::string detail, Exchange *exchange) override;
	[[nodiscard]] bool allows_upgrade(Exchange &exchange) override;
	void complete(Exchange &exchange) override;
	[[nodiscard]] bool answers_refusals() const override;

	// A bool result means that the function has made progress.
	void start(Fd client, const std::optional<Endpoint> &destination, OpenConnection server);
	void enter(Phase phase, std::optional<Duration> timeout = std::nullopt);
	bool step();
	bool poll_connect();
	void advance_bridge();
	bool pump(Side from);
	bool step_closing();
	[[nodiscard]] bool awaits_server_close();
	void on_deadline();
	void fail(inspection::Reason reason, std::string detail = {});
	// The same for a fault of the server. A client that can read a page gets one.
	void fail_with_page(inspection::Reason reason, std::string detail);
	void count_bytes(Side from, std::size_t count);
	void close(bool is_orderly);

	bool read_first_bytes();
	bool relay_server_banner();
	void watch_silence();
	[[nodiscard]] bool allows_other();
	[[nodiscard]] bool awaits_host();
	void start_route();
	bool redirect();
	void start_http();
	void classify(inspection::Protocol protocol);
	void decide();
	void start_probe();
	void connect();
	void start_bridge(std::unique_ptr<Bridge> bridge);
	bool shake_hands_with_server();
	void answer_hello(std::string_view alpn);
	bool shake_hands_with_client();

	void recheck_connection();
	void start_record(Exchange &exchange);
	void inject_secrets(Exchange &exchange, Admission &admission);
	void diagnose_renegotiation(Side from);
	void diagnose_silent_client(std::string_view when);
	void diagnose_end(Side from, End end);
	[[nodiscard]] std::string bypass_advice() const;

	Worker &worker_;
	const std::shared_ptr<const Configuration> configuration_;
	Peer client_, server_;
	Gate gate_;
	std::unique_ptr<FirstBytes> first_; // until the bridge starts
	std::unique_ptr<Route> route_;      // on the explicit port, until a CONNECT; or to redirect
	std::unique_ptr<Bridge> bridge_;
	std::unique_ptr<Refusal>
		refusal_;           // for every request, after the handshake with the server has failed
	std::string required_host_; // of every request: the server name, or the name in CONNECT

	Phase phase_ = Phase::first_bytes;
	std::optional<Instant> deadline_, connect_deadline_;
	Instant phase_since_, active_at_;
	End ending_ = End::clean;
	bool is_counted_ = false, is_relayed_ = false, is_run_posted_ = false;
	bool is_watching_silence_ = false, awaits_banner_ = false, awaits_probe_ = false,
	     offers_tls13_ = false;
	bool was_active_ = false;                            // since the last sweep
	bool has_spoken_[2] = {};                            // in the bridge, by Side
	bool has_forwarded_ = false, has_responded_ = false; // any request, any response
};

} // namespace neuwerk::proxy
