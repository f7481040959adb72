// Evaluates open TCP connections again after a change of the policy, by a sweep over the flow table.
//
// XDP keeps forwarding meanwhile. A sweep that could not ask about some flow is repeated.
#pragma once

#include "dataplane/inspector/host_checks.h"

namespace neuwerk::dataplane {

class Rechecks {
public:
	static constexpr std::uint32_t entries_per_round = 2048, flows_per_round = 64;
	static constexpr std::size_t question_limit_count = 128;       // sent and not answered
	static constexpr std::uint64_t poll_interval_ns = 200'000'000; // for a change of the policy
	// If the proxy answers nothing for this long after a change, the flows that need it are reset.
	static constexpr std::uint64_t outage_limit_ns = 30'000'000'000;

	Rechecks(InspectorContext &context, FlowInspector &inspector, const HostChecks &host_checks);

	void on_answer(const TlsAnswer &answer, std::uint64_t now_ns);
	void on_disconnect();
	void forget(const nw_tuple &tuple);
	void advance(std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t next_due_ns() const;
	[[nodiscard]] bool is_asking() const
	{
		return !questions_.empty();
	}

	bool has_inspected_flows = false; // Without them and without TLS rules, no sweep is needed.

private:
	struct Question {
		std::uint64_t id, asked_ns;
		std::uint32_t policy_version;
	};

	void poll(std::uint64_t now_ns);
	void sweep(std::uint64_t now_ns);
	// These return false if the sweep must wait, and try the flow again.
	[[nodiscard]] bool visit(const TcpFlow &flow, std::uint64_t now_ns);
	[[nodiscard]] bool recheck(const TcpFlow &flow, bool reaches_tls_rule, std::uint32_t version,
				   std::uint64_t now_ns);
	void mark_inspected(const TcpFlow &flow);
	void deny(const TcpFlow &flow, const TlsDecision &denial, std::uint64_t now_ns);

	InspectorContext &context_;
	FlowInspector &inspector_;
	const HostChecks &host_checks_;
	TupleMap<Question> questions_;
	std::optional<std::uint32_t> policy_version_; // of the latest sweep
	std::optional<std::uint32_t> cursor_;         // the next entry of a running sweep
	std::uint64_t due_ns_ = 0, began_ns_ = 0;
	std::uint64_t repeat_ns_ = 0;        // the earliest time for another sweep with the same policy
	std::uint64_t waiting_since_ns_ = 0; // for any answer; 0: no flow waits
};

} // namespace neuwerk::dataplane
