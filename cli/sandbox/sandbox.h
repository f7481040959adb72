// Runs a private appliance, and one command behind it.
#pragma once

#include "sandbox/caller.h"
#include "sandbox/network.h"

namespace neuwerk::cli {

class Sandbox {
public:
	static constexpr std::size_t finding_limit_count = 10'000;

	Sandbox(World &world, Caller caller);

	// Gives this process its own mounts, and returns when the API of the appliance answers.
	[[nodiscard]] Result<> start();
	[[nodiscard]] Transport &api() const
	{
		return *api_;
	}
	// Creates an interception CA, which the command trusts.
	[[nodiscard]] Result<> create_ca();
	// Call it after the policy was applied. Returns the wait status of the command.
	[[nodiscard]] Result<int> run(const std::vector<std::string> &command);
	[[nodiscard]] Result<Json> findings();

private:
	[[nodiscard]] Result<> write_config() const;
	[[nodiscard]] Result<> await_success(const std::string &path) const;
	[[nodiscard]] std::string trusted_by(const char *variable) const;

	World &world_;
	const Caller caller_;
	const std::unique_ptr<Transport> api_;
	PidNamespace services_;
	SandboxNetwork network_;
	pid_t daemon_ = 0;
	std::map<std::string, std::string> ca_files_; // by variable
};

} // namespace neuwerk::cli
