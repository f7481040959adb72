// Declares the bridges, which turn the bytes of one side of a connection into bytes for the other side.
//
// A bridge has no socket, clock or policy. It gets them from a Transport and a RequestPolicy.
#pragma once

#include "abi/policy.h"
#include "base/clock.h"
#include "policy/inspection/reason.h"
#include "proxy/protocols/echo_guard.h"
#include "proxy/protocols/message.h"

#include <functional>
#include <memory>

namespace neuwerk::proxy {

class FirstBytes;
struct Selected;

enum Side { client_side, server_side };
inline constexpr Side both_sides[] = {client_side, server_side};

[[nodiscard]] constexpr Side opposite(Side side)
{
	return side == client_side ? server_side : client_side;
}

// How a peer has stopped sending.
enum class End {
	clean,
	cut, // TCP was closed without TLS's close_notify.
	reset,
};

class Sink {
public:
	virtual ~Sink() = default;
	virtual void write(std::string_view bytes) = 0; // never blocks
	[[nodiscard]] virtual std::size_t queued_bytes() const = 0;
};

class Transport {
public:
	virtual ~Transport() = default;
	[[nodiscard]] virtual Sink &output(Side side) = 0;
	[[nodiscard]] virtual Instant now() const = 0;
	// Half-closes one side after what was written to it.
	virtual void shut(Side side) = 0;

	// After each of the following, the bridge is not called again.

	// Delivers what was written, and then ends the client's connection in this way.
	virtual void finish(End end) = 0;
	// Resets both sides at once.
	virtual void reset() = 0;
	// Treats what follows a CONNECT as a new connection.
	virtual void enter_tunnel(std::string_view first_bytes) = 0;
};

// What the access log says of an exchange.
struct Outcome {
	std::optional<Instant> started;   // none: the exchange is not logged
	std::uint64_t bytes_from[2] = {}; // of the bodies, by Side
	unsigned status = 0;              // that the client has got
	inspection::Reason reason = inspection::Reason::none;
	bool is_refused = false, is_reported = false, is_audit_reported = false;
	std::uint32_t generation = 0;
	nw_decision decision = {.group = NW_NO_GROUP, .rule = NW_NO_RULE};
};

// One request with its response.
struct Exchange {
	Head request, response;
	Resource resource;
	bool has_response = false; // `response` is the complete, final head.

	Outcome outcome;

	// The RequestPolicy maintains these.
	std::shared_ptr<Selected> selected;
	bool needs_response = false;
	std::function<void(std::string_view)> on_request_body; // gets each part; may be empty
	std::unique_ptr<EchoGuard> guard;                      // for the response of a host that gets secrets
};

struct Refusal {
	inspection::Reason reason;
	std::string rule = {}, detail = {};

	[[nodiscard]] unsigned status() const;
	[[nodiscard]] std::string body() const;
};

// How a request is sent to a parent proxy instead of the server.
struct ViaParent {
	std::string origin;        // such as http://example.com:8080
	std::string authorization; // empty: none
};

// Only the server gets the new value. The exchange, which the rules and the logs see, keeps the old one.
struct Replacement {
	std::string name, from, to;
};

// The name of a Replacement for the path and the query, also in HTTP/1.
inline constexpr std::string_view target_field = ":path";

struct Admission {
	bool is_pending = false; // Ask again in the next Bridge::advance().
	std::optional<Refusal> refusal = {};
	std::optional<ViaParent> via_parent = {};
	std::vector<Replacement> replacements = {}; // never with via_parent

	[[nodiscard]] const std::string *replacement_of(const inspection::Header &field) const
	{
		for (const Replacement &each : replacements)
			if (each.name == field.name && each.from == field.value)
				return &each.to;
		return nullptr;
	}
};

// Every refusal that it returns has been reported.
class RequestPolicy {
public:
	virtual ~RequestPolicy() = default;
	// Only HTTP/1 requests can be pending. The server is written to only after an
	// admission.
	[[nodiscard]] virtual Admission admit(Exchange &exchange) = 0;
	[[nodiscard]] virtual std::optional<Refusal> check_response(Exchange &exchange) = 0;
	// Evaluates a running exchange under a new policy.
	[[nodiscard]] virtual std::optional<Refusal> recheck(Exchange &exchange) = 0;
	// Reports a refusal that is not the policy's.
	virtual Refusal refuse(inspection::Reason reason, std::string detail, Exchange *exchange) = 0;
	// Whether an admitted request may switch to a protocol other than WebSocket.
	[[nodiscard]] virtual bool allows_upgrade(Exchange &exchange) = 0;
	// Logs an exchange that has ended in any way. A bridge also calls this from its destructor.
	virtual void complete(Exchange &exchange) = 0;
	// Whether a refused request gets a response instead of a reset.
	[[nodiscard]] virtual bool answers_refusals() const = 0;
};

class Bridge {
public:
	virtual ~Bridge() = default;
	virtual void receive(Side from, std::string_view bytes) = 0;
	virtual void receive_end(Side from, End end) = 0;
	// Continues with what it holds. Call it after receiving, and when an output has drained.
	virtual void advance() {}
	[[nodiscard]] virtual bool wants_bytes(Side from) const = 0;
	// Ends the running exchanges that the current policy denies.
	virtual void recheck() {}
	// Ends the connection because the server has failed. Running requests get the refusal.
	virtual void abort(const Refusal &refusal) = 0;
	// Applies timeouts and frees unused buffers. Call it about once a second.
	virtual void sweep() {}
	[[nodiscard]] virtual std::size_t held_bytes() const = 0;
};

// Passes bytes on unchanged. It must receive the client's bytes from the first one on, those of `first` too.
[[nodiscard]] std::unique_ptr<Bridge> make_relay(Transport &transport, RequestPolicy &policy,
						 const FirstBytes &first);
// With `is_explicit`, the client addresses a proxy: it sends CONNECT or absolute URLs.
[[nodiscard]] std::unique_ptr<Bridge> make_http1_bridge(Transport &transport, RequestPolicy &policy,
							bool is_explicit);
[[nodiscard]] std::unique_ptr<Bridge> make_http2_bridge(Transport &transport, RequestPolicy &policy);

} // namespace neuwerk::proxy
