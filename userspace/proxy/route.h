// Finds and connects to the server of a name, for the explicit proxy port, any_resolver and a parent proxy.
#pragma once

#include "proxy/gate.h"

namespace neuwerk::proxy {

// It resolves the host, and tries in turn the addresses that the policy allows.
class Route {
public:
	static constexpr std::size_t address_limit_count = 8; // connection attempts for one request

	Route(Worker &worker, Task &owner, Gate &gate, Peer &server, const Configuration &configuration);

	// For requests that did not come to the explicit port: the server that the client has connected to.
	std::optional<Endpoint> original;

	// When the request is admitted, `server` is connected. Call it again while it is pending.
	[[nodiscard]] Admission admit(Exchange &exchange);
	// The same for the connection that the gate has selected. It replaces the client's destination,
	// unless the name has that address too.
	[[nodiscard]] Admission redirect();

private:
	enum class Stage { idle, resolving, connecting, handshaking };

	// `exchange` is null for redirect().
	[[nodiscard]] Admission advance(Exchange *exchange);
	[[nodiscard]] Admission start(Authority target, Exchange *exchange);
	[[nodiscard]] bool can_do_without_address(const Exchange *exchange);
	[[nodiscard]] Admission take_addresses(Exchange *exchange);
	[[nodiscard]] Admission poll_connect(Exchange *exchange);
	[[nodiscard]] Admission shake_hands(Exchange *exchange);
	[[nodiscard]] Admission refuse_name(const Resolution &found, Exchange *exchange);
	[[nodiscard]] Admission try_next_address(Exchange *exchange);
	[[nodiscard]] Admission give_up(Exchange *exchange);
	[[nodiscard]] Admission conclude(Exchange *exchange);
	[[nodiscard]] Admission refuse(inspection::Reason reason, std::string detail, Exchange *exchange);
	[[nodiscard]] inspection::Verdict evaluate(Exchange *exchange);
	[[nodiscard]] bool is_denied(const Address &address, Exchange *exchange);
	void keep_address_for_parent(Exchange *exchange);
	void aim_at(const Address &address, Exchange *exchange);

	Worker &worker_;
	Task &owner_;
	Gate &gate_;
	Peer &server_;
	const Configuration &configuration_;
	Stage stage_ = Stage::idle;
	Authority target_;
	inspection::Protocol protocol_ = inspection::Protocol::http;
	std::optional<Address> preferred_;
	std::optional<Resolution> resolved_;
	std::vector<Address> addresses_; // The last one is tried next.
	std::size_t attempt_count_ = 0;
	std::optional<Address> denied_, forbidden_, failed_; // the last address of each kind
	Error failure_{};
	Instant deadline_;
};

} // namespace neuwerk::proxy
