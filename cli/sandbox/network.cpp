// Sets the namespaces up with ip(8), and starts the relay.
#include "sandbox/network.h"

#include "base/address.h"
#include "base/text.h"
#include "relay/addresses.h"
#include "relay/machine.h"
#include "sandbox/layout.h"

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <csignal>
#include <cstring>
#include <thread>

namespace neuwerk::cli {

namespace {

constexpr std::size_t log_tail_bytes = 600;
constexpr int signal_check_ms = 50;
const std::string log_path = sandbox::appliance_directory + "/log";

// A new namespace inherits some of these from the machine.
constexpr std::array<std::pair<const char *, const char *>, 7> network_settings{{
	{"ipv4/ping_group_range", "0 2147483647"},
	{"ipv4/ip_unprivileged_port_start", "0"},
	{"ipv4/conf/all/rp_filter", "0"},
	{"ipv4/conf/default/rp_filter", "0"},
	{"ipv6/conf/all/disable_ipv6", "0"},
	{"ipv6/conf/default/accept_dad", "0"},
	{"ipv6/conf/default/accept_ra", "0"},
}};

// The device belongs to the current namespace, and ends with its descriptor.
Result<> open_tun(Fd &tun)
{
	constexpr const char *path = "/dev/net/tun";
	tun = Fd(open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC));
	ifreq request{};
	std::string_view("outside").copy(request.ifr_name, IFNAMSIZ - 1);
	request.ifr_flags = IFF_TUN | IFF_NO_PI;
	NW_TRY(call_result(tun ? ioctl(tun.get(), TUNSETIFF, &request) : -1, "open", path));
	// The device then ends with its namespace. Removing it in close() would delay the exit by 30 ms.
	return call_result(ioctl(tun.get(), TUNSETPERSIST, 1), "open", path);
}

// A kernel without IPv6 lacks some of the files.
Result<> apply_settings()
{
	for (const auto &[name, value] : network_settings) {
		const std::string path = text("/proc/sys/net/", name);
		const Fd file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
		if (file ? write(file.get(), value, std::strlen(value)) < 0 : errno != ENOENT)
			return call_result(-1, "write", path);
	}
	return {};
}

Result<> create_network(Fd &made, Fd *tun)
{
	constexpr const char *path = "/proc/self/ns/net";
	const Fd own(open(path, O_RDONLY | O_CLOEXEC));
	if (!own || unshare(CLONE_NEWNET) != 0)
		return call_result(-1, "create", "a network namespace");
	made = Fd(open(path, O_RDONLY | O_CLOEXEC));
	Result<> opened =
		apply_settings().and_then([&] { return tun != nullptr ? open_tun(*tun) : Result<>(); });
	NW_TRY(enter_network(own));
	return opened;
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
	const pid_t child = NW_TRY(services.spawn([&]() -> Result<> {
		NW_TRY(become_service());
		NW_TRY(enter_network(network));
		NW_TRY(SystemFiles().write_synced(path, script()));
		execute({"ip", "-batch", path});
	}));
	int status = 0;
	if (waitpid(child, &status, 0) != child || status != 0)
		return service_failure("cannot set up the network");
	return {};
}

std::string if_ipv6(const std::string &lines)
{
	return kernel_has_ipv6() ? lines : "";
}

std::string appliance_script(const Fd &command, const std::optional<Address> &proxy_address)
{
	using namespace relay;
	return text("link set lo up\nlink add inside mtu ", mtu_bytes, " up type veth peer eth0 mtu ",
		    mtu_bytes, " netns ", inherited_path(command), "\nlink set outside mtu ", mtu_bytes,
		    " up\naddress add ", gateway_address, "/24 dev inside\naddress add ", outside_address,
		    "/24 dev outside\nroute add default dev outside\n",
		    if_ipv6(text("address add ", gateway_address6, "/64 dev inside nodad\naddress add ",
				 outside_address6, "/64 dev outside nodad\nroute add ::/0 dev outside\n")),
		    proxy_address ? text("address add ", format_address(*proxy_address), " dev inside\n")
				  : "");
}

// The relay closes these networks under any policy. The routes make an attempt fail at once.
std::string command_script()
{
	using namespace relay;
	std::string lines =
		text("link set lo up\nlink set eth0 up\naddress add ", command_address,
		     "/24 dev eth0\nroute add default via ", gateway_address, '\n',
		     if_ipv6(text("address add ", command_address6, "/64 dev eth0 nodad\nroute add ::/0 via ",
				  gateway_address6, '\n')));
	for (const Network &network : closed_networks())
		if (const std::string line = text("route add prohibit ", format_network(network), '\n');
		    !network.address.is_unspecified())
			lines += network.address.is_ipv4() ? line : if_ipv6(line);
	return lines + text("route add prohibit ", networks, '\n',
			    if_ipv6(text("route add prohibit ", networks6, '\n')));
}

// Every address is local, except those of the command and the appliance.
std::string stack_script()
{
	using namespace relay;
	return text("link set lo up\nlink set outside mtu ", mtu_bytes, " up\nroute add ", command_address,
		    " dev outside\nroute add ", outside_address,
		    " dev outside\nroute add local 0.0.0.0/0 dev lo table main\n",
		    if_ipv6(text("route add ", networks6,
				 " dev outside\nroute add local ::/0 dev lo table main\n")));
}

bool is_told_to_end()
{
	sigset_t pending{};
	sigpending(&pending);
	return std::ranges::any_of(std::array{SIGHUP, SIGINT, SIGQUIT, SIGTERM},
				   [&](int number) { return sigismember(&pending, number) == 1; });
}

} // namespace

Result<> SandboxNetwork::create(PidNamespace &services, const std::optional<Address> &proxy_address)
{
	NW_TRY(create_network(command, nullptr));
	NW_TRY(create_network(appliance, &appliance_tun_));
	NW_TRY(create_network(stack_, &stack_tun_));
	NW_TRY(run_ip(services, appliance, [&] { return appliance_script(command, proxy_address); }));
	NW_TRY(run_ip(services, command, command_script));
	return run_ip(services, stack_, stack_script);
}

Result<> SandboxNetwork::start_relay(PidNamespace &services, const Caller &caller, relay::Openings openings)
{
	std::array<int, 2> ends{};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
		return call_result(-1, "create", "a socket");
	control_ = Fd(ends[0]);
	Fd far_end(ends[1]);
	const relay::Setup setup{appliance_tun_.get(),
				 stack_tun_.get(),
				 stack_.get(),
				 command.get(),
				 far_end.get(),
				 std::move(openings),
				 [&] { return caller.drop_privileges(); }};
	const auto child = services.spawn(
		[&] { return become_service().and_then([&] { return relay::serve(setup); }); });
	far_end.reset();
	return child.and_then([&](pid_t) -> Result<> {
		relay::Report ready;
		return recv(control_.get(), &ready, sizeof ready, 0) > 0
			       ? Result<>()
			       : service_failure("cannot start the relay");
	});
}

bool SandboxNetwork::read_reports()
{
	for (relay::Report report;; reports.push_back(report))
		if (const ssize_t count = recv(control_.get(), &report, sizeof report, MSG_DONTWAIT);
		    count <= 0)
			return count < 0 && errno == EAGAIN;
}

void SandboxNetwork::drain()
{
	shutdown(control_.get(), SHUT_WR);
	for (pollfd control{control_.get(), POLLIN, 0}; read_reports() && !is_told_to_end();)
		poll(&control, 1, signal_check_ms);
}

void SandboxNetwork::send_datagram(const Endpoint &destination) const
{
	std::thread([&] {
		sockaddr_in address{};
		address.sin_family = AF_INET;
		address.sin_port = htons(destination.port);
		address.sin_addr.s_addr = htonl(destination.address.to_ipv4());
		const Fd sender(enter_network(command) ? socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1);
		(void)sendto(sender.get(), "", 0, 0, reinterpret_cast<const sockaddr *>(&address),
			     sizeof address);
	}).join();
}

bool kernel_has_ipv6()
{
	return access("/proc/sys/net/ipv6", F_OK) == 0;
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

std::string service_log()
{
	return SystemFiles().read(log_path).value_or("");
}

std::unexpected<Error> service_failure(const std::string &what)
{
	std::string log = service_log();
	log.erase(log.find_last_not_of('\n') + 1);
	if (log.size() > log_tail_bytes)
		log.erase(0, log.rfind('\n', log.size() - log_tail_bytes) + 1);
	return fail(ErrorKind::unavailable, text(what, ":\n", log));
}

} // namespace neuwerk::cli
