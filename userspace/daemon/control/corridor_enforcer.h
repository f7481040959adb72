// The real corridor behind the interface of enforcer.h.
#pragma once

#include "daemon/control/enforcer.h"

#include <string>
#include <utility>

namespace neuwerk::daemon {

class CorridorEnforcer final : public Enforcer {
public:
	explicit CorridorEnforcer(dataplane::Corridor corridor) : corridor_(std::move(corridor)) {}
	Result<> configure(const dataplane::Settings &settings) override
	{
		return corridor_.configure(settings);
	}
	dataplane::PortsState reconcile_ports() override
	{
		return ports_ = corridor_.reconcile_ports();
	}
	dataplane::PortsState ports_state() const override
	{
		return ports_;
	}
	Result<> prepare(const policy::CompiledPolicy &policy, std::uint32_t generation) override
	{
		return corridor_.prepare(policy, generation);
	}
	Result<> flip(std::uint32_t generation) override
	{
		return corridor_.flip(generation);
	}
	std::uint32_t generation() const override
	{
		return corridor_.generation();
	}
	Result<> set_blocks(std::span<const dataplane::Block> blocks) override
	{
		return corridor_.set_blocks(blocks);
	}
	void tend_flow_table() override
	{
		corridor_.tend_flow_table();
	}
	dataplane::SharedMemory shared_memory() const override
	{
		return corridor_.shared_memory();
	}
	Result<dataplane::Explanation> explain(const model::Packet &question) override
	{
		return corridor_.explain(question);
	}
	Result<dataplane::Explanation> explain_on(std::uint32_t port, const model::Packet &question) override
	{
		return corridor_.explain(question, port);
	}
	dataplane::VerdictCounts xdp_verdicts() const override
	{
		return corridor_.xdp_verdicts();
	}
	dataplane::VerdictCounts poller_verdicts() const override
	{
		return corridor_.poller_verdicts();
	}
	std::uint64_t live_flow_lines() const override
	{
		return corridor_.live_flow_lines();
	}
	std::uint64_t drain_denials(const dataplane::Corridor::TakeDenial &take) const override
	{
		return corridor_.drain_denials(take);
	}

private:
	dataplane::Corridor corridor_;
	dataplane::PortsState ports_;
};

} // namespace neuwerk::daemon
