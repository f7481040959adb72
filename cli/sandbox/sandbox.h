// Runs a private appliance, and one command behind it.
#pragma once

#include "denials/denials.h"
#include "sandbox/company_proxy.h"
#include "sandbox/exits.h"
#include "sandbox/lookup_watch.h"
#include "sandbox/name_files.h"
#include "sandbox/network.h"
#include "sandbox/trust.h"

namespace neuwerk::cli {

class Sandbox {
public:
	static constexpr std::size_t finding_limit_count = 10'000, record_limit_count = 10'000;

	struct Settings {
		relay::Openings openings;
		std::optional<CompanyProxy> proxy;
		bool keeps_history = false;
		std::vector<std::string> search_domains = {};
		Json::Array secret_parameters = {};
		std::vector<HiddenFile> hidden_files = {};
		std::vector<std::string> exposed_exits = {};
	};

	Sandbox(World &world, Caller caller);

	// Gives this process its own mounts, and returns when the API of the appliance answers.
	[[nodiscard]] Result<> start(Settings settings);
	[[nodiscard]] Transport &api() const
	{
		return *api_;
	}
	// Creates an interception CA, which the command trusts.
	[[nodiscard]] Result<> create_ca();
	// Call it before run(), and after each change.
	[[nodiscard]] Result<> show_names(const relay::NameSettings &names) const;
	// Call it after the policy was applied. `variables` is the whole environment. Returns the wait status
	// of the command.
	[[nodiscard]] Result<int> run(const std::vector<std::string> &command, Variables variables,
				      const std::function<void()> &tick);

	// Call it after run(). See Exits::finish().
	[[nodiscard]] std::vector<std::string> close_exits(bool has_failed) const
	{
		return exits_.finish(caller_, has_failed);
	}

	// Returns what was denied since that time, up to about a second ago.
	[[nodiscard]] Result<Evidence> evidence_since(std::int64_t unix_s);
	// Call it after run(). Waits until the command's last bytes are delivered and its last denial is
	// known.
	[[nodiscard]] Result<Evidence> final_evidence(bool has_proxy_rules);
	// Call it after final_evidence(). Needs `keeps_history`.
	[[nodiscard]] Result<Json::Array> allowed_records();

private:
	[[nodiscard]] Result<> write_config() const;
	[[nodiscard]] Result<> prepare_command() const;
	[[nodiscard]] std::vector<CommandLine> command_lines() const;
	[[nodiscard]] Result<> await_success(const std::string &path) const;
	[[nodiscard]] Result<> await_marker(const std::string &path) const;
	[[nodiscard]] Result<Evidence> evidence_at(const std::string &path);

	World &world_;
	const Caller caller_;
	const std::unique_ptr<Transport> api_;
	Settings settings_;
	PidNamespace services_{false}; // The killed poller takes 50 ms to release its sockets.
	SandboxNetwork network_;
	pid_t daemon_ = 0;
	Variables trust_variables_, variables_;
	LookupWatch lookups_;
	Exits exits_;
	Endpoint marker_;
};

} // namespace neuwerk::cli
