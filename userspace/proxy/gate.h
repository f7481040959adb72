// Evaluates the policy for one connection and its requests, and reports the verdicts.
#pragma once

#include "proxy/peer.h"
#include "proxy/worker.h"

namespace neuwerk::proxy {

// The rules for one protocol and name. They are selected again when the policy has changed.
struct Selected {
	inspection::Connection connection;
	inspection::Selection selection = {};
	std::uint32_t generation = 0, version = 0;
	bool is_granted = false; // It stays true, so that an expired grant ends nothing.
	bool has_allowed = false;
};

// Classifies a failure to connect.
[[nodiscard]] inline inspection::Reason reason_of(const Error &error)
{
	return error.kind == ErrorKind::resource_exhausted ? inspection::Reason::overload
							   : inspection::Reason::upstream_failed;
}

// The evaluate functions report nothing.
class Gate {
public:
	using Verdict = inspection::Verdict;

	// `server` supplies the certificate of an intercepted connection.
	Gate(Worker &worker, const Endpoint &client, Peer &server);

	// `resolved_name` is the name that the proxy has resolved to this address, if any.
	void set_destination(const Endpoint &destination, std::string resolved_name = {});
	// Makes these the rules of the connection. An address as the name counts as no name.
	// If a TLS server name differs from the resolved name, the rules of both apply.
	void select(inspection::Protocol protocol, const std::string &name);
	// For a tunnel to a hostname, whose client has shown no name in its first bytes.
	void select_without_name(inspection::Protocol protocol);
	void set_probe_result(ProbeResult result, bool client_offers_tls13);

	// The step is needs_probe whenever set_probe_result() must be called first.
	[[nodiscard]] Verdict evaluate();
	[[nodiscard]] Verdict evaluate_relayed(); // an open connection, which can no longer be intercepted
	[[nodiscard]] Verdict evaluate(Exchange &exchange);
	// For a CONNECT: the verdict of the first protocol that is not denied, or else that of TLS.
	[[nodiscard]] Verdict evaluate_tunnel();
	// For a connection of which only the addresses are known.
	[[nodiscard]] bool may_allow_anything();
	[[nodiscard]] inspection::Selection::AnyResolver any_resolver();

	// Reports a verdict that is final. Returns the refusal if it denies.
	std::optional<Refusal> conclude(const Verdict &verdict, Exchange *exchange = nullptr);
	Refusal refuse(inspection::Reason reason, std::string detail, Exchange *exchange = nullptr);

	// Reports why an upgrade is not allowed, or only by audit mode.
	[[nodiscard]] bool allows_upgrade(Exchange &exchange);
	// Writes the access log. Without an exchange, the record is that of a CONNECT.
	void log(Exchange *exchange);

	// Starts to connect `server` under the last evaluated rule, if the client is within its quotas.
	// A parent proxy is asked for a tunnel, unless it is to get the requests themselves.
	[[nodiscard]] Result<> connect(const Configuration &configuration, bool needs_tunnel = true);
	// Returns the server as the parent proxy gets it, or nullopt if the connection is direct.
	[[nodiscard]] std::optional<std::string> parent_authority(const Settings &settings) const;

	[[nodiscard]] bool has_selected() const
	{
		return selected_ != nullptr;
	}
	[[nodiscard]] const inspection::Connection &connection() const
	{
		return selected_->connection;
	}
	[[nodiscard]] Endpoint destination() const
	{
		return {packet_.destination, packet_.destination_port};
	}
	[[nodiscard]] const model::Packet &packet() const
	{
		return packet_;
	}
	[[nodiscard]] const Address &client() const
	{
		return packet_.source;
	}
	[[nodiscard]] const std::string &resolved_name() const
	{
		return resolved_name_;
	}

	Outcome outcome;             // of the connection as a whole
	bool originates_tls = false; // The client has sent an https:// URL in plain HTTP.
	bool is_explicit = false;    // The client has connected to the explicit port.

private:
	[[nodiscard]] Verdict evaluate_request(const Selected &selected, const Exchange &exchange) const;
	void select_into(std::shared_ptr<Selected> &slot, inspection::Protocol protocol,
			 const std::string &name) const;
	void refresh(Selected &selected) const;
	void report(const Verdict &verdict, Exchange *exchange);
	// Denies a blocked address. Otherwise calls `evaluate`, again with the server's certificate if
	// needed.
	template <typename Evaluate>
	[[nodiscard]] Verdict decide(Selected &selected, const Evaluate &evaluate);

	Worker &worker_;
	Peer &server_;
	model::Packet packet_;
	std::string resolved_name_;
	std::shared_ptr<Selected> selected_;
	std::shared_ptr<Selected> by_host_; // for the last Host in TLS without a server name
	std::shared_ptr<Selected> tunnel_;  // for the name in CONNECT, if the server name is another one
	inspection::Server known_; // It keeps its time, so that a certificate that expires ends nothing.
	std::optional<ProbeResult> probe_;
	nw_decision last_decision_;
};

} // namespace neuwerk::proxy
