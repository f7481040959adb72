// Finds the route for a request, or refuses it. The checks run in this order:
//
//   raw path ─► route ─► authentication (401) ─► authorisation (403) ─► method (405) ─► parameters (400)
#pragma once

#include "api/http/server.h"

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

// The request line and headers, which the router checks before the body is read.
struct Head {
	Request request;              // without its body
	std::optional<Method> method; // nullopt: unsupported; HEAD is get
	std::string method_name;      // as sent, "HEAD"
	bool is_local = false;        // came by the Unix socket
};

// Returns nullopt for an unsupported method. HEAD is get. Names are case-sensitive.
[[nodiscard]] std::optional<Method> method_named(std::string_view name);

struct RouterOptions {
	Authenticate authenticate;
	std::size_t body_limit_bytes = ServerLimits{}.body_bytes;
	std::size_t policy_body_limit_bytes = ServerLimits{}.policy_body_bytes;
	std::function<void(const AuthOutcome &)> on_auth;
	std::string closed = {}; // ServerOptions
	StateRouting routing = {};
};

// Safe from every thread: nothing changes after construction.
class Router {
public:
	Router(Routes routes, RouterOptions options);

	struct Path; // all routes of one template
	struct Match {
		const Path *path = nullptr;               // nullptr: none has this path
		const Route *route = nullptr;             // nullptr: none has this method
		std::vector<std::string_view> parameters; // raw
		bool may_wait = false; // for the caller's session, or for a file of the manual
	};
	// Looks only at the route table, and takes under a microsecond.
	[[nodiscard]] Match match_here(const Head &head) const;
	// Returns match_here(), or a route to the node that has the request's state.
	[[nodiscard]] Match match(const Head &head) const;

	struct Decision {
		const Route *route = nullptr;    // called when there is no refusal
		std::string_view name;           // for Exchange::route
		std::optional<Response> refusal; // the response, regardless of the body
		identity::Subject subject;
		std::vector<std::string> parameters; // decoded
		bool is_local = false;               // Head::is_local
		std::size_t body_limit_bytes;
	};
	// May read the store (the key set is looked up for every request).
	[[nodiscard]] Decision decide(const Match &match, const Head &head) const;

	// Calls the route's handler. An exception is a bug: it is logged and answered with 500.
	[[nodiscard]] static Response handle(const Decision &decision, const Request &request);

	// False where handle() may block.
	[[nodiscard]] static bool is_quick(const Match &match);
	// Returns whether decide() may run on the I/O thread. It checks a known token from memory, and a new
	// token costs less than a TLS handshake.
	[[nodiscard]] static bool decides_at_once(const Match &match);

	~Router();

private:
	[[nodiscard]] Match match_path(const Head &head, std::string_view raw_path) const;
	[[nodiscard]] std::optional<Response> refuse(const Match &match, const Head &head,
						     Decision &decision) const;
	[[nodiscard]] std::optional<Response> authorise(const Match &match, const Head &head,
							identity::Subject &subject) const;
	void report(std::string_view outcome, std::string_view reason) const;

	Routes routes_;
	RouterOptions options_;
	Route elsewhere_;
	std::vector<std::vector<Path>> paths_; // by number of segments; literals before parameters
};

// Serves the web console for a path that no route has.
[[nodiscard]] Response ui_response(const Head &head);

} // namespace neuwerk::api
