// Provides a fake appliance for route tests. It refuses every call that a test does not override.
#pragma once

#include "api/handling/policy_control.h"

namespace neuwerk::api {

class FakeAppliance : public PolicyQueries, public PolicyControl {
public:
	// clang-format off
	Result<PolicyRecord> policy() override { return refuse(); }
	Result<PolicyWritten> write_policy(const PolicyWrite &) override { return refuse(); }
	Result<PolicyReview> validate_policy(const std::string &, bool, bool) override { return refuse(); }
	Result<std::vector<PolicyRecord>> policy_history() override { return refuse(); }
	Result<PolicyRecord> policy_at(std::uint64_t) override { return refuse(); }
	Result<PolicyWritten> roll_back_policy(std::uint64_t, const std::string &, const std::string &, const std::string &) override { return refuse(); }
	Result<> confirm_policy(const std::string &, const std::string &) override { return refuse(); }
	Result<> reset_policy(const std::string &, const std::string &, const std::string &) override { return refuse(); }
	std::string policy_status() override { return "{}"; }
	Result<std::string> explain(const std::string &) override { return refuse(); }
	Result<std::string> diff_policies(const std::string &, const std::string &) override { return refuse(); }
	Result<std::string> test_policy(const std::string &) override { return refuse(); }
	// clang-format on

protected:
	static std::unexpected<Error> refuse()
	{
		return fail(ErrorKind::unavailable, "the test has no appliance");
	}
};

} // namespace neuwerk::api
