// Implements the enforcer of a node without data ports. It counts policy generations and handles no packets.
#pragma once

#include "controller/policy/policy_controller.h"

#include <atomic>

namespace neuwerk::daemon {

class IdleEnforcer final : public Enforcer {
public:
	Result<> configure(const dataplane::Settings &) override
	{
		return {};
	}
	dataplane::PortsState reconcile_ports() override
	{
		return {};
	}
	dataplane::PortsState ports_state() const override
	{
		return {};
	}
	Result<> prepare(const policy::CompiledPolicy &, std::uint32_t) override
	{
		return {};
	}
	Result<> flip(std::uint32_t generation) override
	{
		generation_ = generation;
		return {};
	}
	std::uint32_t generation() const override
	{
		return generation_;
	}
	Result<> set_blocks(std::span<const dataplane::Block>) override
	{
		return {};
	}
	Result<dataplane::Explanation> explain(const model::Packet &) override
	{
		return fail(ErrorKind::not_found, "this node has no data ports: ask a data plane");
	}
	dataplane::VerdictCounts xdp_verdicts() const override
	{
		return {};
	}
	dataplane::VerdictCounts poller_verdicts() const override
	{
		return {};
	}
	std::uint64_t live_flow_lines() const override
	{
		return 0;
	}
	std::uint64_t drain_denials(const dataplane::Corridor::TakeDenial &) const override
	{
		return 0;
	}

private:
	std::atomic<std::uint32_t> generation_ = 0;
};

} // namespace neuwerk::daemon
