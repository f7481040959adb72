// Gathers the state of this node as typed values. Call it from any thread but the control thread.
#pragma once

#include "api/http/http.h"
#include "base/event_loop.h"
#include "base/result.h"
#include "controller/policy/policy_controller.h"
#include "controller/policy/policy_component.h"
#include "controller/diagnosis/event_hub.h"
#include "controller/host/packet_route.h"
#include "controller/modes/fabric/restrictions.h"
#include "features/status/readiness.h"
#include "controller/supervision/poller_client.h"

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

struct Numbers;

struct PortStatus {
	std::string interface;
	std::string side;
	std::uint32_t mtu; // bytes
};

struct NodeStatus {
	PolicyStatus policy;
	std::uint32_t generation;
	std::string policy_source;
	std::string snat;
	std::vector<Check> checks;
	std::vector<PortStatus> ports;
	dataplane::PortsState ports_state;
	Result<v1::StatusReply> poller;
};

struct Counts {
	dataplane::VerdictCounts xdp;
	dataplane::VerdictCounts poller;
};

// An Explanation with the names of its group and rule, and with the route of the packet.
struct NamedExplanation {
	dataplane::Explanation explanation;
	std::string group;
	std::string rule;           // empty: a default decided
	std::string audit;          // "group/rule" that an audit pass denies; empty: none
	std::uint64_t revision = 0; // of the policy that decided; 0: unknown, or from before the first write
	bool is_unwritten = false;  // no policy was ever written: the built-in deny decided
	PacketRoute way = {};       // beyond its ingress only where the policy lets it pass
	std::optional<Restriction> block = {}; // that drops the packet
	bool rejects = false;
	std::optional<Endpoint> target = {}; // of a port forward
};

class NodeMonitor {
public:
	struct Dependencies {
		EventLoop &loop;
		PolicyController &control;
		Enforcer &enforcer;
		Generations &generations;
		PollerLink &poller;
		EventHub &events;
		std::function<Result<Facts>()> read_port_states; // fresh from the kernel
		std::function<std::uint64_t()> poller_restarts;  // called on the loop
		std::function<void(Numbers &)> add_numbers;      // on any thread
		// nullopt: standalone; on any thread.
		std::function<std::optional<ClusterHealth>()> cluster = [] { return std::nullopt; };
		std::function<PolicyCounts()> policy_counts = [] { return PolicyCounts{}; };
		std::function<StorageHealth()> storage = [] { return StorageHealth{}; };
		Routes &routes = kernel_routes();
		std::function<Instant()> now = std::chrono::steady_clock::now;
		bool has_ports = true;
		std::function<void(Checks &)> add_checks = [](Checks &) {}; // on the loop
		std::function<std::string()> more_metrics = [] { return std::string(); };
		std::function<std::optional<Restriction>(const model::Packet &)> block_of = {};
	};
	explicit NodeMonitor(Dependencies deps);

	[[nodiscard]] Result<NodeStatus> status();
	[[nodiscard]] Result<Counts> counts();
	// Decides in the place of the dry run, which knows neither future grants nor a server name.
	struct Assumption {
		std::uint32_t generation;
		std::function<nw_decision(const policy::CompiledPolicy &)> decide;
	};
	[[nodiscard]] Result<NamedExplanation> explain(const model::Packet &question,
						       const Assumption *assumed = nullptr);
	// Compiles a document for this node without applying it.
	struct Draft {
		model::Policy policy;
		policy::CompiledPolicy compiled;
	};
	[[nodiscard]] Result<Draft> compile(const std::string &document);
	// Returns the active generation, and its policy if that is known.
	[[nodiscard]] std::pair<std::uint32_t, std::optional<policy::CompiledPolicy>> active_policy() const
	{
		const std::uint32_t generation = deps_.enforcer.generation();
		return {generation, deps_.generations.find(generation)};
	}
	// Returns nullopt if another generation is active.
	[[nodiscard]] std::optional<policy::CompiledPolicy> active_tables(std::uint32_t generation);
	// Describes the startup tasks that are being retried. It does not wait for the loop.
	[[nodiscard]] std::string pending_tasks() const
	{
		return deps_.storage().pending_tasks;
	}
	[[nodiscard]] Result<DataplaneConfig> dataplane_config();
	[[nodiscard]] const Generations &generations() const
	{
		return deps_.generations;
	}
	[[nodiscard]] PollerLink &poller()
	{
		return deps_.poller;
	}
	[[nodiscard]] EventHub &events()
	{
		return deps_.events;
	}
	[[nodiscard]] GatewayWatch &gateways()
	{
		return gateways_;
	}

	// /health, /ready, /metrics; 404 for the rest.
	[[nodiscard]] api::Response answer_http(const std::string &path);
	// Sees each path before answer_http() does, and may answer it. Set it before a listener opens.
	std::function<std::optional<api::Response>(const std::string &path)> on_http;

	// Counts started and ended flows, and warns of throttling. Safe from every thread.
	void on_event(const dataplane::TrafficEvent &event, std::uint64_t count = 1);
	[[nodiscard]] std::uint64_t flows_opened() const
	{
		return flows_opened_;
	}
	[[nodiscard]] std::uint64_t flows_closed() const
	{
		return flows_closed_;
	}

	// Makes /ready fail.
	void drain()
	{
		draining_ = true;
	}

private:
	[[nodiscard]] api::Response metrics();
	// Returns whether the built-in deny is active. Call it on the loop.
	[[nodiscard]] bool is_unwritten(bool records_are_open) const;
	[[nodiscard]] std::uint64_t flow_lines() const;
	[[nodiscard]] std::uint64_t flow_lines_used(const Result<v1::StatusReply> &poller);
	[[nodiscard]] Result<NamedExplanation>
	evaluate(const model::Packet &question, std::optional<std::uint32_t> port, const Assumption *assumed);

	Dependencies deps_;
	std::atomic<bool> draining_ = false;
	std::atomic<std::uint64_t> flows_opened_ = 0; // since this neuwerkd started
	std::atomic<std::uint64_t> flows_closed_ = 0;
	std::atomic<Instant> next_throttle_warning_ = Instant();
	GatewayWatch gateways_;
	std::optional<std::uint64_t> flow_lines_used_; // when the poller last answered; on the loop
};

struct SnatUse {
	std::uint64_t translated_flows = 0;
	double utilization = 0; // of the fullest address, 0 to 1: ports are reused towards other remotes
};
[[nodiscard]] SnatUse snat_use(const v1::StatusReply &poller);

// Fills group_name and rule_name from the policy of the event's generation, where it is still known.
void name_event(dataplane::TrafficEvent &event, const Generations &generations);

} // namespace neuwerk::daemon
