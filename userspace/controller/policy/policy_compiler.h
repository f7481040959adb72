// Compiles policies for this node's configuration, networks, resolvers and sets.
#pragma once

#include "controller/config/config.h"
#include "controller/host/data_port_state.h"
#include "policy/policy.h"

#include <functional>

namespace neuwerk::daemon {

class Routes;

// Connects the content of feeds and Kubernetes sources.
struct SetHooks {
	// Runs before a policy is compiled for activation. It may wait for a moment, and returns
	// warnings.
	std::function<std::vector<std::string>(const model::Policy &)> prepare = [](const model::Policy &) {
		return std::vector<std::string>();
	};
	std::function<Result<policy::SetBindings>(const model::Policy &)> bind = [](const model::Policy &) {
		return policy::SetBindings();
	};
	// Returns the current feeds, and members that keep all aliases of the active policy.
	std::function<policy::SetBindings()> bind_active = [] { return policy::SetBindings(); };
	// Runs before a swap. False: the content of the sets has outdated the policy, so compile it again.
	std::function<bool(std::shared_ptr<const policy::Resolved>)> prepare_swap = [](const auto &) {
		return true;
	};
	// Runs after each swap. Null: the policy uses no sets.
	std::function<void(std::shared_ptr<const policy::Resolved>)> on_active = [](const auto &) {};
	// Fails with not_found while a policy from another node must wait for its lists.
	std::function<Result<>(const model::Policy &)> check_lists = [](const auto &) { return Result<>(); };
};

// Once a policy is active, only PolicyActivator changes these inputs.
struct PolicyCompiler {
	static constexpr int attempt_limit_count = 4; // of compile_for_swap()

	std::function<std::int64_t()> now_ms; // Unix time, for expiry
	Config config = {};
	Facts facts = {};
	policy::Resolvers resolvers = {};
	SetHooks sets = {};
	Routes *routes = nullptr;

	[[nodiscard]] policy::Budget budget() const;
	[[nodiscard]] policy::Surroundings context() const
	{
		return context(config.policy, facts);
	}
	[[nodiscard]] Result<policy::CompiledPolicy> compile(const model::Policy &policy) const
	{
		return compile(policy, config.policy, facts);
	}

	// These overloads take a policy section or a host state that is not current yet.
	[[nodiscard]] policy::Surroundings context(const PolicyConfig &section, const Facts &host) const;
	[[nodiscard]] Result<policy::CompiledPolicy>
	compile(const model::Policy &policy, const PolicyConfig &section, const Facts &host) const;
	// Compiles again until `sets.prepare_swap` accepts the result.
	[[nodiscard]] Result<policy::CompiledPolicy>
	compile_for_swap(const model::Policy &policy, const PolicyConfig &section, const Facts &host) const;
};

} // namespace neuwerk::daemon
