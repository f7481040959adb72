// Keeps a neuwerk-expiry process running while something in the active policy has yet to expire.
#pragma once

#include "base/fd.h"
#include "controller/policy/policy_component.h"

namespace neuwerk::daemon {

class Expiry final : public Component {
public:
	using Dependencies = Needs<PolicyComponent>;
	static constexpr Duration check_period = std::chrono::seconds(1);

	Expiry(Context &context, PolicyComponent &policy) : context_(context), policy_(policy) {}

	[[nodiscard]] Result<> start(Phase phase) override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

private:
	void supervise();
	[[nodiscard]] Result<pid_t> launch(const policy::Resolved &resolved) const;

	Context &context_;
	PolicyComponent &policy_;
	Fd swap_lock_; // none without data ports
	pid_t process_ = 0;
	std::uint32_t generation_ = 0; // of its job
};

} // namespace neuwerk::daemon
