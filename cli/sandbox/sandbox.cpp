// Configures and starts neuwerkd for a sandbox, and reads what it has seen.
#include "sandbox/sandbox.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "relay/addresses.h"
#include "sandbox/confined_command.h"
#include "sandbox/layout.h"
#include "sandbox/ssh_server.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <random>
#include <thread>

namespace neuwerk::cli {

namespace {

using namespace std::chrono_literals;
using sandbox::appliance_directory;

constexpr auto start_timeout = 120s, marker_timeout = 20s;
constexpr auto poll_pause = 5ms;
// neuwerk-proxy reports its denials within 100 ms, and its requests within 500 ms.
constexpr auto proxy_denial_delay = 150ms, proxy_request_delay = 600ms;
const std::string config_file = appliance_directory + "/config.yaml",
		  ca_file = appliance_directory + "/upstream.pem",
		  secrets_directory = appliance_directory + "/secrets";
const std::string findings_path = text("/api/v1/audit/findings?limit=", Sandbox::finding_limit_count);

Result<> mount_private_files()
{
	const std::string pins = appliance_directory + "/pins";
	NW_TRY(call_result(unshare(CLONE_NEWNS), "create", "a mount namespace"));
	NW_TRY(call_result(mount("", "/", "", MS_REC | MS_SLAVE, nullptr), "mount", "/"));
	// In a container, /proc/sys is read-only, and the new network namespaces need settings.
	NW_TRY(mount_empty("proc", "/proc", ""));
	// The size is only a limit, but neuwerkd wants free space.
	NW_TRY(mount_empty("tmpfs", sandbox::shared_directory, "mode=755,size=2g"));
	NW_TRY(make_directories(pins));
	NW_TRY(set_mode(appliance_directory, 0755));
	NW_TRY(make_private_directory(secrets_directory));
	return mount_empty("bpf", pins, "mode=700");
}

Json proxy_config(const Sandbox::Settings &settings, bool has_ca_file)
{
	const std::optional<CompanyProxy> &company = settings.proxy;
	Json config = Json::object({{"threads", std::uint64_t{2}}, {"deny_response", "forbidden"}});
	config.set("secret_parameters", settings.secret_parameters);
	if (has_ca_file)
		config.set("upstream_ca", ca_file);
	if (!company)
		return config;
	Json parent =
		Json::object({{"address", format_endpoint({relay::parent_proxy_address, company->port})}});
	if (!company->exceptions.empty())
		parent.set("except", Json::Array(company->exceptions.begin(), company->exceptions.end()));
	if (!company->username.empty())
		parent.set("username", company->username);
	if (!company->password.empty())
		parent.set("password", "<secrets.parent>");
	config.set("port", std::uint64_t{company->port});
	config.set("parent", std::move(parent));
	return config;
}

// A wildcard may open private addresses in the machine's own domains.
Json domains_config(const std::vector<std::string> &search_domains)
{
	constexpr std::size_t name_limit_count = 64; // of an entry of dns.domains
	std::set<std::string> valid;
	for (const std::string &domain : search_domains)
		if (const auto name = hosts::parse_name(domain);
		    name && !name->empty() && valid.size() < name_limit_count)
			valid.insert(*name);
	if (valid.empty())
		return Json::Array();
	return Json::Array{Json::object({{"names", Json::Array(valid.begin(), valid.end())}})};
}

} // namespace

Sandbox::Sandbox(World &world, Caller caller)
    : world_(world), caller_(std::move(caller)),
      api_(world.connect({.target = {.socket = appliance_directory + "/run/neuwerkd.sock"}}))
{
}

// The machine's resolver does the caching, so that a change there counts at once. The appliance's listeners
// avoid the usual ports of a proxy.
Result<> Sandbox::write_config() const
{
	Json::Array resolvers;
	std::ranges::transform(relay::resolver_addresses, std::back_inserter(resolvers), format_address);
	const std::string certificates = callers_certificates(world_, caller_);
	const std::string config = text(
		"version: 1\nhistory: {enabled: ", settings_.keeps_history ? "true" : "false",
		"}\nlog: {level: warning}\npaths: {state: ", appliance_directory,
		"/state, run: ", appliance_directory, "/run, bpffs: ", appliance_directory,
		"/pins}\nsecrets: {directory: ", secrets_directory, "}\n",
		"http: {bind: '127.0.0.1:1'}\nmetrics: {bind: '127.0.0.1:2'}\n", "policy: {internal_cidr: [",
		relay::networks, ", '", relay::networks6, "']}\n",
		"dns: {client_queries_per_second: 0, cache_mib: 0, upstreams: ", Json(resolvers).compact(),
		", domains: ", domains_config(settings_.search_domains).compact(), "}\n",
		"proxy: ", proxy_config(settings_, !certificates.empty()).compact(), '\n',
		"dataplane:\n  quick_start: true\n  snat: none\n  ipv6: ",
		kernel_has_ipv6() ? "true" : "false",
		"\n  flow_lines: 16384\n  flow_lines_max: 1048576\n  policy_nodes: 16384\n  ports:\n",
		"  - {interface: inside, side: inside, mode: generic}\n",
		"  - {interface: outside, side: outside, mode: generic}\n");
	const std::string password = settings_.proxy ? settings_.proxy->password : "";
	NW_TRY(world_.files->write_synced(ca_file, certificates));
	NW_TRY(world_.files->write_synced(secrets_directory + "/parent", password));
	return world_.files->write_synced(config_file, config);
}

Result<> Sandbox::start(Settings settings)
{
	settings_ = std::move(settings);
	std::optional<Address> proxy_address;
	if (const auto &proxy = settings_.proxy) {
		settings_.openings.parent_proxy = proxy->endpoints;
		if (proxy->is_on_loopback()) {
			settings_.openings.loopback_proxy_port = proxy->port;
			std::erase(settings_.openings.localhost_ports, proxy->port);
		} else if (const auto address = parse_address(proxy->host)) {
			proxy_address = *address;
		}
	}
	NW_TRY(mount_private_files());
	NW_TRY(network_.create(services_, proxy_address));
	NW_TRY(write_config());
	NW_TRY(network_.start_relay(services_, caller_, settings_.openings));
	daemon_ = NW_TRY(services_.spawn([&]() -> Result<> {
		// neuwerkd changes this setting of the machine for a moment, and may be killed then.
		(void)cover_file("/sys/kernel/rcu_expedited", "/dev/null");
		NW_TRY(become_service());
		NW_TRY(enter_network(network_.appliance));
		return world_.become_neuwerkd({"--config", config_file});
	}));
	return await_success("/api/v1/policy");
}

Result<> Sandbox::await_success(const std::string &path) const
{
	for (const auto end = std::chrono::steady_clock::now() + start_timeout;;
	     std::this_thread::sleep_for(poll_pause)) {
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
	NW_TRY(client.send({.method = "POST", .path = route + "generate"}));
	const auto ca = NW_TRY(client.get(route + "cert"));
	trust_variables_ = NW_TRY(write_trust_stores(world_, caller_, ca.response.body));
	return {};
}

Result<> Sandbox::show_names(const relay::NameSettings &names) const
{
	const auto &proxy = settings_.proxy;
	const bool has_proxy_name = proxy && !proxy->is_on_loopback() && !parse_address(proxy->host);
	return write_name_files(names, has_proxy_name ? proxy->host : "");
}

Result<int> Sandbox::run(const std::vector<std::string> &command, Variables variables,
			 const std::function<void()> &tick)
{
	Variables own = trust_variables_;
	if (settings_.proxy)
		own.insert(settings_.proxy->variables.begin(), settings_.proxy->variables.end());
	for (const auto &[name, value] : own)
		variables[name] = value;
	variables_ = std::move(variables);
	exits_ = NW_TRY(Exits::create(caller_, settings_.exposed_exits));
	lookups_.start(copy_of(relay::resolver_path));
	NW_TRY(await_success("/ready"));
	return run_confined(
		command, caller_, [&] { return prepare_command(); }, tick);
}

Result<> Sandbox::prepare_command() const
{
	for (const auto &[name, value] : variables_)
		set_variable(name, value);
	mount_trust_store(trust_variables_);
	NW_TRY(enter_network(network_.command));
	return mount_name_files(settings_.hidden_files, [this] { return exits_.cover(); });
}

std::vector<CommandLine> Sandbox::command_lines() const
{
	return with_ssh_servers(
		lookups_.programs(), caller_, [&](const CommandLine &line, const Step &prepare) {
			return run_confined(
				line, caller_, [&] { return prepare_command().and_then(prepare); }, [] {});
		});
}

Result<Evidence> Sandbox::evidence_at(const std::string &path)
{
	const auto resolved_names = [this] {
		std::set<std::string> names;
		if (const auto answer = Client(*api_).get("/api/v1/dns/grants"))
			for (const Json &grant : answer->json["grants"].items())
				names.insert(grant["hostname"].text());
		return names;
	};
	return Client(*api_).get(path).transform([&](const Answer &answer) {
		Evidence evidence{answer.json["items"].items(), network_.reports, resolved_names};
		std::erase_if(evidence.findings, [&](const Json &finding) {
			return finding["dst_ip"].text() == marker_address &&
			       finding["dst_port"].number() == marker_.port;
		});
		return evidence;
	});
}

Result<Evidence> Sandbox::evidence_since(std::int64_t unix_s)
{
	if (!network_.read_reports())
		return service_failure("the relay has ended");
	return evidence_at(text(findings_path, "&since=", unix_s));
}

// The appliance reports denials in order, so all of the command's are known once the marker's is.
Result<> Sandbox::await_marker(const std::string &path) const
{
	for (const auto end = std::chrono::steady_clock::now() + marker_timeout;
	     std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(poll_pause)) {
		network_.send_datagram(marker_);
		const auto answer = NW_TRY(Client(*api_).get(path));
		if (std::ranges::any_of(answer.json["items"].items(), [](const Json &item) {
			    return item["dst_ip"].text() == marker_address ||
				   item["address"].text() == marker_address;
		    }))
			return {};
	}
	return fail(ErrorKind::unavailable, "the appliance has stopped reporting");
}

// The port is random, so that the command cannot have sent the marker before.
Result<Evidence> Sandbox::final_evidence(bool has_proxy_rules)
{
	std::random_device random;
	marker_ = {*parse_address(marker_address),
		   std::uniform_int_distribution<std::uint16_t>(1024)(random)};
	const std::string marker_path = text("/api/v1/audit/findings?fresh=true&dst_port=", marker_.port);
	const Result<> known = await_marker(marker_path);
	network_.drain();
	if (has_proxy_rules || settings_.proxy)
		std::this_thread::sleep_for(proxy_denial_delay);
	auto evidence = known.and_then([&] { return evidence_at(findings_path + "&fresh=true"); });
	if (evidence)
		evidence->command_lines = [this] { return command_lines(); };
	return evidence;
}

Result<Json::Array> Sandbox::allowed_records()
{
	std::this_thread::sleep_for(proxy_request_delay);
	NW_TRY(await_marker(text("/api/v1/history?port=", marker_.port)));
	const auto answer =
		NW_TRY(Client(*api_).get(text("/api/v1/history?verdict=allowed&limit=", record_limit_count)));
	return answer.json["items"].items();
}

} // namespace neuwerk::cli
