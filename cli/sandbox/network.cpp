// Sets the namespaces up with ip(8) and slirp4netns(1).
#include "sandbox/network.h"

#include "base/files.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "sandbox/layout.h"

#include <fcntl.h>
#include <resolv.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <fstream>
#include <sstream>
#include <thread>

namespace neuwerk::cli {

namespace {

constexpr std::size_t log_tail_bytes = 600, resolver_limit_count = 3; // glibc reads no more either.
constexpr Network link_local{ipv4(0xa9fe0000), 16};
const std::string log_path = sandbox::appliance_directory + "/log";

Result<> create_network(Fd &made)
{
	constexpr const char *path = "/proc/self/ns/net";
	const Fd own(open(path, O_RDONLY | O_CLOEXEC));
	if (!own || unshare(CLONE_NEWNET) != 0)
		return call_result(-1, "create", "a network namespace");
	made = Fd(open(path, O_RDONLY | O_CLOEXEC));
	std::ofstream("/proc/sys/net/ipv6/conf/default/disable_ipv6") << 1;
	std::ofstream("/proc/sys/net/ipv4/ping_group_range") << "0 2147483647";
	return enter_network(own);
}

// Local routes also cover the addresses that no interface has.
Result<> list_closed(std::vector<Network> &closed)
{
	closed = {link_local};
	const auto add = [&](const netlink::Message &route) {
		const auto body = route.body<rtmsg>();
		const Address address = netlink::address_of(route.attributes<rtmsg>().payload(RTA_DST));
		if (body.rtm_type == RTN_LOCAL && body.rtm_dst_len != 0 && !address.is_loopback())
			closed.push_back({address, body.rtm_dst_len});
	};
	return netlink::ask({RTM_GETROUTE, NLM_F_DUMP, rtmsg{.rtm_family = AF_INET}}, add)
		.and_then([](int error) -> Result<> {
			return error == 0 ? Result<>()
					  : tl::unexpected(
						    system_error("list", "the machine's addresses", error));
		});
}

// Returns a path of the descriptor that stays valid in the next program.
std::string inherited_path(const Fd &fd)
{
	return text("/proc/self/fd/", dup(fd.get()));
}

// `script` runs in the child.
Result<> run_ip(PidNamespace &services, const Fd &network, const std::function<std::string()> &script)
{
	const std::string path = sandbox::appliance_directory + "/ip-batch";
	const auto child = services.spawn([&] {
		return run_steps({become_service, [&] { return enter_network(network); },
				  [&] { return SystemFiles().write_synced(path, script()); },
				  [&]() -> Result<> {
					  execute({"ip", "-batch", path});
				  }});
	});
	return child.and_then([](pid_t pid) -> Result<> {
		int status = 0;
		return waitpid(pid, &status, 0) == pid && status == 0
			       ? Result<>()
			       : service_failure("cannot set up the network");
	});
}

// The sandbox of slirp4netns cannot follow every link to resolv.conf, so it gets the file itself.
Result<> start_uplink(PidNamespace &services, const Fd &network)
{
	std::array<int, 2> ends{};
	if (pipe2(ends.data(), O_CLOEXEC) != 0)
		return call_result(-1, "create", "a pipe");
	Fd reader(ends[0]), writer(ends[1]);
	const auto child = services.spawn([&] {
		return run_steps({become_service,
				  [] { return cover_file(sandbox::resolver_file, sandbox::resolver_file); },
				  [&]() -> Result<> {
					  execute({"slirp4netns", "--configure", "--disable-host-loopback",
						   "--enable-sandbox", "--enable-seccomp",
						   text("--mtu=", sandbox::mtu_bytes),
						   "--cidr=" + sandbox::outside_network,
						   text("--ready-fd=", dup(writer.get())),
						   "--netns-type=path", inherited_path(network), "outside"});
				  }});
	});
	writer.reset();
	return child.and_then([&](pid_t) -> Result<> {
		char ready = 0;
		return read(reader.get(), &ready, 1) == 1
			       ? Result<>()
			       : service_failure("cannot start slirp4netns, which must be installed");
	});
}

} // namespace

// The routes in the appliance hold under any policy. Those of the command make the attempt fail at once.
Result<> SandboxNetwork::create(PidNamespace &services)
{
	using namespace sandbox;
	const auto common = [&] {
		std::string lines = "link set lo up\n";
		for (const Network &network : closed)
			lines += text("route replace prohibit ", format_network(network), '\n');
		return lines;
	};
	const auto of_appliance = [&] {
		return text(common(), "link add inside mtu ", mtu_bytes, " up type veth peer eth0 mtu ",
			    mtu_bytes, " netns ", inherited_path(command), "\naddress add ", gateway_address,
			    "/24 dev inside\n");
	};
	const auto of_command = [&] {
		return text(common(), "link set eth0 up\naddress add ", command_address,
			    "/24 dev eth0\nroute add default via ", gateway_address, "\nroute add prohibit ",
			    outside_network, '\n');
	};
	return run_steps({[&] { return list_closed(closed); }, [&] { return create_network(command); },
			  [&] { return create_network(appliance); },
			  [&] { return run_ip(services, appliance, of_appliance); },
			  [&] { return run_ip(services, command, of_command); },
			  [&] { return start_uplink(services, appliance); }});
}

std::vector<std::string> SandboxNetwork::resolvers() const
{
	std::vector<std::string> found;
	std::ifstream file(sandbox::resolver_file);
	for (std::string line; found.size() < resolver_limit_count && std::getline(file, line);) {
		std::string key, value;
		std::istringstream(line) >> key >> value;
		const auto address = parse_ipv4(value);
		if (key != "nameserver" || !address || std::ranges::count(found, value) != 0)
			continue;
		if (!address->is_loopback() && std::ranges::none_of(closed, [&](const Network &each) {
			    return each.contains(*address);
		    }))
			found.push_back(value);
		else if (found.empty())
			found.push_back(sandbox::machine_resolver);
	}
	return found.empty() ? std::vector{sandbox::machine_resolver} : found;
}

// Its first packet makes the command resolve the gateway.
bool SandboxNetwork::has_command_sent() const
{
	bool has_sent = true;
	std::thread([&] {
		const auto neighbours = enter_network(command).and_then(netlink::list_neighbours);
		has_sent = !neighbours || !neighbours->empty();
	}).join();
	return has_sent;
}

std::vector<std::string> search_domains()
{
	std::vector<std::string> found;
	struct __res_state resolver {};
	if (res_ninit(&resolver) != 0)
		return found;
	for (const char *domain : resolver.dnsrch)
		if (domain != nullptr)
			found.emplace_back(domain);
	res_nclose(&resolver);
	return found;
}

Result<> enter_network(const Fd &network)
{
	return call_result(setns(network.get(), CLONE_NEWNET), "enter", "a network namespace");
}

Result<> become_service()
{
	const Fd log(open(log_path.c_str(), O_WRONLY | O_APPEND | O_CREAT, S_IRUSR | S_IWUSR)),
		nothing(open("/dev/null", O_RDONLY));
	if (dup2(log.get(), STDERR_FILENO) < 0 || dup2(log.get(), STDOUT_FILENO) < 0 ||
	    dup2(nothing.get(), STDIN_FILENO) < 0)
		return call_result(-1, "open", log_path);
	setsid();
	umask(S_IWGRP | S_IWOTH);
	clearenv(); // NOLINT(concurrency-mt-unsafe): a child has one thread
	set_variable("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
	return {};
}

tl::unexpected<Error> service_failure(const std::string &what)
{
	std::string log = SystemFiles().read(log_path).value_or("");
	log.erase(log.find_last_not_of('\n') + 1);
	if (log.size() > log_tail_bytes)
		log.erase(0, log.rfind('\n', log.size() - log_tail_bytes) + 1);
	return fail(ErrorKind::unavailable, text(what, ":\n", log));
}

} // namespace neuwerk::cli
