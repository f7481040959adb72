// Lets a program of the operator move the routes and addresses, in a cloud whose API Neuwerk does not know.
#pragma once

#include "base/clock.h"
#include "controller/supervision/run_command.h"
#include "features/takeover/cloud.h"

namespace neuwerk::takeover {

// The program counts as one resource.
class CommandCloud final : public Cloud {
public:
	// Of `check`. It is not 1, because a script that fails usually exits with that.
	static constexpr int exit_elsewhere = 3;

	explicit CommandCloud(std::string program, std::chrono::seconds timeout = std::chrono::seconds(20));

	[[nodiscard]] std::vector<Resource> resources() const override;
	[[nodiscard]] CloudCheck check(const HostPorts &ports, bool with_dry_run) override;
	[[nodiscard]] std::vector<CloudResult<std::string>>
	claim(const HostPorts &ports, const std::vector<std::size_t> &indexes) override;

	// Runs the program as root, with the verb `check` or `claim`.
	[[nodiscard]] daemon::CommandOutput execute(const std::string &verb) const;

private:
	[[nodiscard]] CloudResult<Observation> run(const std::string &verb) const;

	const std::string program_;
	const std::chrono::seconds timeout_;
};

} // namespace neuwerk::takeover
