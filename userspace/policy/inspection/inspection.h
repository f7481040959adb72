// Evaluates the policy for a TCP connection whose first bytes are known, and for its HTTP requests.
//
// The compiled tables give the rules that the addresses and ports lead to. The server name and the DNS
// grants select among them. The first selected rule whose match.tls matches decides. The proxy, the
// poller (which asks the proxy), `explain` and `tests:` all use this evaluator.
#pragma once

#include "abi/policy.h"
#include "policy/inspection/certificate.h"
#include "policy/inspection/http.h"
#include "policy/inspection/reason.h"
#include "policy/model/policy.h"

#include <functional>
#include <memory>
#include <vector>

namespace neuwerk::inspection {

enum class Protocol {
	tls,
	http,       // plain HTTP
	other,      // neither of these, or the server speaks first
	unreadable, // It begins like TLS, and a server might read a name in it.
};

struct Connection {
	model::Packet packet;
	Protocol protocol = Protocol::tls;
	// The TLS server name or the Host, in lower case and without a final dot. Empty if the client sent
	// none, or the destination address.
	std::string name = {};
	bool is_name_from_tunnel = false; // The ClientHello has none, and `name` is the host of its CONNECT.
	bool awaits_hello = false;        // `name` is empty, but the client may still send one.
};

// What is known of the server's side of a TLS handshake.
struct Server {
	enum class Handshake {
		unseen,
		visible, // `certificate` is the one that the server sent; null if it was malformed
		hidden,  // TLS 1.3, or a resumed session
		probed,  // hidden, and `certificate` is from the proxy's own handshake; null if that failed
		assumed, // for `explain` and `tests:`: every selector on the certificate matches
	};
	Handshake handshake = Handshake::unseen;
	std::shared_ptr<const ServerCertificate> certificate = {};
	std::int64_t now_s = 0; // Unix time, at which the certificate must be valid
};

struct Verdict {
	enum class Step {
		allow,
		deny,
		intercept,         // The requests decide: call Selection::evaluate() with each.
		needs_certificate, // Evaluate again when the server has answered the ClientHello.
		needs_probe,       // Evaluate again with the result of the proxy's own handshake.
	};
	Step step = Step::deny;
	Reason reason = Reason::none; // of a deny, also of one that audit mode has turned into an allow
	nw_decision decision = {};    // who decided; its verdict and NW_DECISION_RAW_DENY agree with `step`
	bool needs_response = false;  // Evaluate again with the head of the response, before it is forwarded.
	std::string detail = {};      // such as "certificate has expired"

	[[nodiscard]] bool is_audited() const
	{
		return step == Step::allow && reason != Reason::none;
	}
};

// Denies an open connection, because the rule needs something that can no longer be read.
[[nodiscard]] Verdict not_inspected(nw_decision decision);

// The TLS rules of one policy with their patterns compiled. Safe from every thread.
class Rules {
public:
	// `image` is from policy/tls_image.h. `system` serves the rules without trust_anchors_pem.
	[[nodiscard]] static Result<std::shared_ptr<const Rules>> of_image(std::string_view image,
									   TrustAnchors system = {});
	// Returns "group/rule", or only the group for a default. Empty if the policy has no TLS rules.
	[[nodiscard]] std::string name_of(const nw_decision &decision) const;

	struct Rule;
	[[nodiscard]] const Rule *find(const nw_decision &decision) const;

	[[nodiscard]] bool has_injections() const
	{
		return !injections_.empty();
	}
	// Returns the enabled injection rules for a host that name the group of one of the decisions.
	[[nodiscard]] std::vector<const model::InjectionRule *>
	injections_for(std::string_view host, std::span<const nw_decision> decisions) const;

private:
	struct Group {
		std::string name;
		std::vector<std::pair<std::uint32_t, std::shared_ptr<const Rule>>>
			rules; // by place, ascending
	};
	std::vector<Group> groups_;
	std::vector<model::InjectionRule> injections_;
};

// The rules that apply to one connection under one policy, in order. Immutable, and safe from every thread.
class Selection {
public:
	// Whether the name and the grants fit a decision that has a grant set.
	using Applies = std::function<bool(const nw_decision &)>;

	Selection() = default; // denies everything with Reason::no_policy
	// `reachable` is from policy::reachable_decisions().
	Selection(std::shared_ptr<const Rules> rules, Connection connection,
		  const std::vector<nw_decision> &reachable, const Applies &applies,
		  std::uint32_t generation = 0);

	// Decides on the connection as a whole. Plain HTTP needs only the other overload.
	[[nodiscard]] Verdict evaluate(const Server &server = {}) const;
	// Decides on one request, and with `response` on its response. The step is never `intercept`.
	[[nodiscard]] Verdict evaluate(const Server &server, const Request &request,
				       const Headers *response = nullptr) const;

	// Decides whether a request with the verdict `allowed` may switch to a protocol that no rule can
	// read.
	[[nodiscard]] Verdict evaluate_upgrade(const Verdict &allowed) const;

	// Decides on an open connection that is not intercepted. It skips the audited rules that would need
	// more than `server`.
	[[nodiscard]] Verdict evaluate_open(const Server &server) const;
	// The same if the handshake was never read. The connection has no name. The step is allow or deny.
	[[nodiscard]] Verdict evaluate_unread() const;
	// For a connection without a name: whether the client may reach this address without a check of its
	// certificate or requests.
	[[nodiscard]] bool is_address_open() const;

	// For a connection without a name: whether some server name, request or protocol can be allowed.
	[[nodiscard]] bool may_allow_anything() const;

	// Returns the first allow that some request can get, or else the deny that all get.
	[[nodiscard]] Verdict best_case(const Server &server) const;

	// Returns the injection rules for an allowed request, in document order. There are none without TLS,
	// or for a request that asks the server to echo its headers. They live as long as this object.
	[[nodiscard]] std::vector<const model::InjectionRule *> injections(const Request &request) const;
	// Returns the rules for the request's host, also if they do not apply to this request.
	[[nodiscard]] std::vector<const model::InjectionRule *>
	injections_of_host(const Request &request) const;

	[[nodiscard]] std::string name_of(const Verdict &verdict) const;
	[[nodiscard]] const Connection &connection() const
	{
		return connection_;
	}
	[[nodiscard]] std::uint32_t generation() const
	{
		return generation_;
	}
	// Whether a DNS answer has given this client the destination address for a selected rule.
	[[nodiscard]] bool is_granted() const;

	// Whether a TLS or HTTP rule takes part in the verdict.
	[[nodiscard]] bool has_tls_rule() const
	{
		return (!candidates_.empty() && candidates_.front().rule) ||
		       (reporting_ && reporting_->has_tls_rule());
	}

	// How the rules of groups with any_resolver take part.
	enum class AnyResolver {
		unreachable,
		unused,
		assumed,      // One is selected without a grant, because the address is open anyway.
		needs_lookup, // One covers the name, and would be selected at an address of that name.
	};
	AnyResolver any_resolver = AnyResolver::unreachable;
	bool lacks_server_name = false; // An allow by name would have been selected with one.

private:
	struct Candidate {
		nw_decision decision;
		const Rules::Rule *rule; // null without match.tls
	};

	[[nodiscard]] bool select(const std::vector<nw_decision> &reachable, const Applies &applies,
				  bool has_reports);
	[[nodiscard]] Verdict evaluate_connection(const Server &server) const;
	[[nodiscard]] Verdict with_report(Verdict verdict, const auto &evaluate) const;

	struct Exchange;
	[[nodiscard]] Verdict evaluate_reading(const Server &server, Exchange &exchange) const;
	[[nodiscard]] Verdict evaluate_readings(const Server &server, Exchange &exchange) const;

	std::shared_ptr<const Rules> rules_;
	Connection connection_;
	std::vector<Candidate> candidates_; // Only the last one has no match.tls.
	std::uint32_t generation_ = 0;
	// The same selection in which the rules that only report allow what they match. Null without those.
	std::shared_ptr<const Selection> reporting_;
};

} // namespace neuwerk::inspection
