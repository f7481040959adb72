// Configures and starts neuwerkd for a sandbox.
#include "sandbox/sandbox.h"

#include "base/text.h"
#include "sandbox/confined_command.h"
#include "sandbox/layout.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <thread>

namespace neuwerk::cli {

namespace {

using namespace std::chrono_literals;
using sandbox::appliance_directory;

constexpr auto start_timeout = 120s;
constexpr auto start_pause = 10ms;
constexpr auto findings_delay = 1300ms; // neuwerkd stores them once a second.
constexpr const char *system_bundle = "/etc/ssl/certs/ca-certificates.crt";
constexpr std::array ca_variables{"SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE",
				  "PIP_CERT",      "GIT_SSL_CAINFO", "NODE_EXTRA_CA_CERTS"};
const std::string config_file = appliance_directory + "/config.yaml";

Result<> mount_private_files()
{
	const std::string pins = appliance_directory + "/pins";
	return run_steps(
		{[] { return call_result(unshare(CLONE_NEWNS), "create", "a mount namespace"); },
		 [] { return call_result(mount("", "/", "", MS_REC | MS_SLAVE, nullptr), "mount", "/"); },
		 // The size is only a limit, but neuwerkd wants free space.
		 [] { return mount_empty("tmpfs", sandbox::shared_directory, "mode=755,size=2g"); },
		 [&] { return make_directories(pins); }, [] { return set_mode(appliance_directory, 0755); },
		 [&] { return mount_empty("bpf", pins, "mode=700"); }});
}

} // namespace

Sandbox::Sandbox(World &world, Caller caller)
    : world_(world), caller_(std::move(caller)),
      api_(world.connect({.target = {.socket = appliance_directory + "/run/neuwerkd.sock"}}))
{
}

// Returns the certificates in the file that the caller's variable names.
std::string Sandbox::trusted_by(const char *variable) const
{
	std::string pem;
	if (const auto path = world_.variable(variable))
		(void)caller_.with_file_access([&] {
			return world_.files->read(*path).map(
				[&](const std::string &read) { pem = read + '\n'; });
		});
	return pem;
}

Result<> Sandbox::write_config() const
{
	const std::vector<std::string> resolvers = network_.resolvers();
	const std::string upstream_ca = trusted_by(ca_variables.front()),
			  ca_file = appliance_directory + "/upstream.pem";
	const std::string config =
		text("version: 1\nhistory: {enabled: false}\nlog: {level: warning}\n",
		     "paths: {state: ", appliance_directory, "/state, run: ", appliance_directory,
		     "/run, bpffs: ", appliance_directory, "/pins}\n",
		     "policy: {dns_binding: strict, internal_cidr: ", sandbox::networks, "}\n",
		     "dns: {client_queries_per_second: 0, upstreams: ",
		     Json(Json::Array(resolvers.begin(), resolvers.end())).compact(), "}\n",
		     "proxy: {threads: 2, deny_response: forbidden",
		     upstream_ca.empty() ? "" : ", upstream_ca: " + ca_file, "}\n",
		     "dataplane:\n  flow_lines: 16384\n  flow_lines_max: 1048576\n  policy_nodes: 16384\n  "
		     "ports:\n",
		     "  - {interface: inside, side: inside, mode: generic}\n",
		     "  - {interface: outside, side: outside, mode: generic}\n");
	return world_.files->write_synced(ca_file, upstream_ca).and_then([&] {
		return world_.files->write_synced(config_file, config);
	});
}

Result<> Sandbox::start()
{
	const auto become_daemon = [&] {
		// neuwerkd changes this setting of the machine for a moment, and may be killed then.
		(void)cover_file("/sys/kernel/rcu_expedited", "/dev/null");
		return run_steps({become_service, [&] { return enter_network(network_.appliance); },
				  [&] {
					  return world_.become_neuwerkd({"--config", config_file});
				  }});
	};
	return run_steps(
		{mount_private_files, [&] { return network_.create(services_); },
		 [&] { return write_config(); },
		 [&] { return services_.spawn(become_daemon).map([&](pid_t pid) { daemon_ = pid; }); },
		 [&] { return await_success("/api/v1/policy"); }});
}

Result<> Sandbox::await_success(const std::string &path) const
{
	for (const auto end = std::chrono::steady_clock::now() + start_timeout;;
	     std::this_thread::sleep_for(start_pause)) {
		const auto answer = Client(*api_).get(path);
		if (answer)
			return {};
		if (waitpid(daemon_, nullptr, WNOHANG) != 0)
			return service_failure("the appliance has ended");
		if (std::chrono::steady_clock::now() > end)
			return service_failure(
				text("the appliance is not ready (", answer.error().what, ')'));
	}
}

Result<> Sandbox::create_ca()
{
	const std::string route = "/api/v1/settings/tls-intercept-ca/";
	Client client(*api_);
	const auto ca =
		client.send({.method = "POST", .path = route + "generate"}).and_then([&](const Answer &) {
			return client.get(route + "cert");
		});
	if (!ca)
		return tl::unexpected(ca.error());
	std::string usual = trusted_by(ca_variables.front());
	if (usual.empty())
		usual = world_.files->read(system_bundle).value_or("");
	for (const char *variable : ca_variables) {
		const std::string own = trusted_by(variable);
		const std::string &path = ca_files_[variable] =
			text(sandbox::shared_directory, '/', variable, ".pem");
		if (auto written = write_whole(*world_.files, path,
					       (own.empty() ? usual : own) + ca->response.body, 0644);
		    !written)
			return written;
	}
	return {};
}

Result<int> Sandbox::run(const std::vector<std::string> &command)
{
	const auto prepare = [&] {
		for (const auto &[variable, path] : ca_files_)
			set_variable(variable, path);
		if (!ca_files_.empty()) // Not every distribution has that file.
			(void)cover_file(system_bundle, ca_files_[ca_variables.front()]);
		return enter_network(network_.command);
	};
	return await_success("/ready").and_then([&] { return run_confined(command, caller_, prepare); });
}

Result<Json> Sandbox::findings()
{
	Client client(*api_);
	if (network_.has_command_sent())
		std::this_thread::sleep_for(findings_delay);
	return client.get(text("/api/v1/audit/findings?limit=", finding_limit_count))
		.map([](const Answer &answer) { return answer.json["items"]; });
}

} // namespace neuwerk::cli
