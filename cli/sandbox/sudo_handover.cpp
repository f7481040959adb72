// Takes the environment and the signals of the caller, in the process that sudo has started.
#include "sandbox/sudo.h"

#include "base/address.h"
#include "base/read_limit.h"
#include "base/text.h"
#include "sandbox/confined_command.h"
#include "sandbox/sudo_socket.h"

#include <fcntl.h>
#include <sstream>

namespace neuwerk::cli {

namespace {

constexpr std::size_t state_limit_bytes = 16 << 20;

Handover parse_state(const std::string &state)
{
	std::istringstream words(state);
	const auto next_number = [&] {
		std::string word;
		std::getline(words, word, '\0');
		return parse_number(word, UINT32_MAX).value_or(0);
	};
	Handover handover;
	handover.umask = static_cast<mode_t>(next_number());
	const std::uint64_t argument_count = next_number();
	for (std::string word; std::getline(words, word, '\0');)
		if (handover.arguments.size() < argument_count)
			handover.arguments.push_back(word);
		else
			add_variable(handover.variables, word);
	return handover;
}

// The socket and the descriptors first move out of the way of the wanted numbers.
Result<> renumber(Fd &socket, std::map<int, Fd> &descriptors)
{
	if (descriptors.empty())
		return {};
	const int highest = descriptors.rbegin()->first;
	const auto move_up = [&](Fd &each) {
		const int first_free = highest == INT32_MAX ? highest : highest + 1;
		each = Fd(fcntl(each.get(), F_DUPFD_CLOEXEC, first_free));
	};
	move_up(socket);
	for (auto &[number, each] : descriptors)
		move_up(each);
	for (const auto &[number, each] : descriptors)
		if (!socket || dup2(each.get(), number) < 0)
			return call_result(-1, "take over", text("the descriptor ", number));
	return {};
}

Result<Handover> receive_state(Fd &socket)
{
	std::map<int, Fd> descriptors;
	while (descriptors.size() <= descriptor_limit_count) {
		auto [number, descriptor] = receive_descriptor(socket);
		if (descriptor && number == state_number) {
			const auto state =
				read_to_end(descriptor.get(), "the environment", state_limit_bytes);
			descriptor.reset();
			NW_TRY(renumber(socket, descriptors));
			return state.transform(parse_state);
		}
		if (!descriptor || number <= STDERR_FILENO ||
		    !descriptors.emplace(number, std::move(descriptor)).second)
			break;
	}
	return fail(ErrorKind::unavailable, "the process that has called sudo did not send its environment");
}

Result<> read_identity(const Fd &socket, const ucred &peer, Handover &handover)
{
	handover.gid = peer.gid;
	socklen_t size = 0; // The first call only asks for it.
	(void)getsockopt(socket.get(), SOL_SOCKET, SO_PEERGROUPS, nullptr, &size);
	handover.groups.resize(size / sizeof(gid_t));
	if (getsockopt(socket.get(), SOL_SOCKET, SO_PEERGROUPS, handover.groups.data(), &size) != 0)
		return call_result(-1, "read", "the caller's groups");
	for (std::size_t each = 0; each < handover.limits.size(); each++)
		if (const auto resource = static_cast<__rlimit_resource>(each);
		    prlimit(peer.pid, resource, nullptr, &handover.limits.at(each)) != 0)
			(void)getrlimit(resource, &handover.limits.at(each)); // Root lacks CAP_SYS_RESOURCE.
	return {};
}

Result<> follow_signals(const Fd &socket)
{
	return start_helper({socket.get()}, [&, root = getpid()] {
		for (int number = 0; recv(socket.get(), &number, sizeof number, 0) > 0;)
			if (std::ranges::count(forwarded_signals, number) != 0)
				kill(root, number);
		kill(root, SIGKILL);
	});
}

} // namespace

Result<Handover> take_handover(const std::string &socket_name, uid_t uid)
{
	Fd connection(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
	sockaddr_un address{AF_UNIX, {}};
	const std::size_t size =
		name_offset + socket_name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
	if (connect(connection.get(), reinterpret_cast<sockaddr *>(&address), static_cast<socklen_t>(size)) !=
		    0 ||
	    peer_of(connection).uid != uid)
		return fail(ErrorKind::invalid_argument,
			    "--caller: no process of sudo's user waits there; run adds this option itself");
	auto handover = NW_TRY(receive_state(connection));
	NW_TRY(read_identity(connection, peer_of(connection), handover));
	NW_TRY(follow_signals(connection));
	return handover;
}

} // namespace neuwerk::cli
