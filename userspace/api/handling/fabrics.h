// The Fabric plane as the API sees it. Every node has it: without a fabric, events hold for this node alone.
#pragma once

#include "api/http/http.h"

namespace neuwerk::api {

struct Emission {
	std::string topic, subject, payload;
	std::optional<std::int64_t> ttl_s;
	std::string fabric;      // empty: all
	std::string actor, peer; // who asks, and from which address
};

// Safe from every thread. Texts that come back are JSON, but for values of caches and sessions.
class Fabrics {
public:
	virtual ~Fabrics() = default;

	[[nodiscard]] virtual bool has_any() const = 0;
	// {"signer": …, "fabrics": […], "warnings": […]}
	[[nodiscard]] virtual std::string describe() const = 0;
	// `verb`: add, use or remove, on every member that is up. `key`: itself for add, otherwise its id.
	[[nodiscard]] virtual Result<std::string>
	change_ring(const std::string &fabric, const std::string &verb, const std::string &key) = 0;
	[[nodiscard]] virtual Result<Fd> open_stream(const std::string &fabric) = 0;

	// In force on this node and on its disk when it returns.
	[[nodiscard]] virtual Result<std::string> emit(const Emission &emission) = 0;
	[[nodiscard]] virtual std::shared_ptr<StreamSource> watch_events() = 0;
	[[nodiscard]] virtual std::string blocks() const = 0;

	[[nodiscard]] virtual Result<std::string> cached(const std::string &cache,
							 const std::string &key) const = 0;
	// No value: it is deleted. The answer names this node for X-Neuwerk-Node; empty: no request is
	// routed.
	[[nodiscard]] virtual Result<std::string> cache(const std::string &cache, const std::string &key,
							std::optional<std::string> value,
							std::int64_t ttl_s) = 0;

	// Fails with unauthenticated if an event has revoked the caller's token.
	[[nodiscard]] virtual Result<> admit(const identity::Subject &subject) = 0;
	// What the cookie holds in place of a good token; that itself where sessions are not stored.
	[[nodiscard]] virtual Result<std::string> begin_session(const std::string &token,
								const identity::Subject &subject) = 0;
	[[nodiscard]] virtual Result<> end_session(const Request &request) = 0;
};

inline constexpr std::string_view cache_role = "cache."; // + its name
inline constexpr std::string_view node_header = "x-neuwerk-node";

} // namespace neuwerk::api
