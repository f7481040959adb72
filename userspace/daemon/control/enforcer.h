// What the daemon needs of the corridor, as an interface: tests run without BPF.
#pragma once

#include "dataplane/corridor.h"

#include <string>

namespace neuwerk::daemon {

// Each call means what it means in dataplane/corridor.h.
class Enforcer {
public:
	virtual ~Enforcer() = default;
	[[nodiscard]] virtual Result<> configure(const dataplane::Settings &settings) = 0;
	[[nodiscard]] virtual dataplane::PortsState reconcile_ports() = 0;
	// The result of the last reconcile_ports().
	[[nodiscard]] virtual dataplane::PortsState ports_state() const = 0;
	[[nodiscard]] virtual Result<> prepare(const policy::CompiledPolicy &policy,
					       std::uint32_t generation) = 0;
	[[nodiscard]] virtual Result<> flip(std::uint32_t generation) = 0;
	[[nodiscard]] virtual std::uint32_t generation() const = 0;
	[[nodiscard]] virtual Result<> set_blocks(std::span<const dataplane::Block> blocks) = 0;
	virtual void tend_flow_table() {}
	[[nodiscard]] virtual dataplane::SharedMemory shared_memory() const
	{
		return {};
	}
	[[nodiscard]] virtual Result<dataplane::Explanation> explain(const model::Packet &question) = 0;
	// The same for a packet that arrives on the port with this index.
	[[nodiscard]] virtual Result<dataplane::Explanation> explain_on(std::uint32_t,
									const model::Packet &question)
	{
		return explain(question);
	}
	[[nodiscard]] virtual dataplane::VerdictCounts xdp_verdicts() const = 0;
	[[nodiscard]] virtual dataplane::VerdictCounts poller_verdicts() const = 0;
	[[nodiscard]] virtual std::uint64_t live_flow_lines() const = 0;
	[[nodiscard]] virtual std::uint64_t
	drain_denials(const dataplane::Corridor::TakeDenial &take) const = 0;
};

} // namespace neuwerk::daemon
