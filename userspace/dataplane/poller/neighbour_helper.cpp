// Runs the neighbour helper, which applies the poller's requests to the kernel's neighbour tables.
#include "dataplane/poller/neighbour_helper.h"

#include "dataplane/poller/privileges.h"
#include "base/netlink/tables.h"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <optional>

namespace neuwerk::dataplane {

namespace {

// The kernel repeats a solicitation only after a second, but solicits a failed entry at once. A static entry
// would lose its MAC address by a change. A missing entry is created exclusively, in case a static one
// appears meanwhile.
void resolve_now(const netlink::NeighbourEntry &entry)
{
	const auto now = entry.read();
	if (!now)
		return entry.manage(NLM_F_CREATE | NLM_F_EXCL);
	if (now->is_fixed())
		return;
	if (now->state & NUD_INCOMPLETE)
		entry.set_state(NUD_FAILED);
	entry.manage(NLM_F_REPLACE);
}

void remove_if_managed(const netlink::NeighbourEntry &entry)
{
	if (const auto now = entry.read(); now && now->is_managed && !(now->state & NUD_PERMANENT))
		entry.remove();
}

// Runs until the poller is gone.
[[noreturn]] void serve(Fd requests, std::span<const std::uint32_t> ifindexes)
{
	prctl(PR_SET_NAME, "nw-neighbours");
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	// Stopping is the poller's business: a terminal sends its signals to the whole group.
	std::signal(SIGINT, SIG_IGN);
	std::signal(SIGTERM, SIG_IGN);
	const int kept = dup2(requests.get(), STDERR_FILENO + 1);
	close_range(static_cast<unsigned>(kept) + 1, ~0u, 0);
	auto socket = netlink::Socket::open();
	if (!socket || !keep_only_network_administration())
		_exit(1);
	NeighbourRequest request{};
	for (;;) {
		const ssize_t bytes = recv(kept, &request, sizeof(request), 0);
		if (bytes == 0 || (bytes < 0 && errno != EINTR))
			_exit(0);
		if (bytes == sizeof(request) &&
		    std::ranges::find(ifindexes, request.ifindex) != ifindexes.end())
			(request.is_wanted ? resolve_now
					   : remove_if_managed)({*socket, request.ifindex, request.address});
	}
}

} // namespace

Result<Fd> start_neighbour_helper(std::span<const std::uint32_t> ifindexes)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return fail(ErrorKind::internal,
			    std::string("cannot make a socket pair: ") + std::strerror(errno));
	Fd poller_end(ends[0]), helper_end(ends[1]);
	const pid_t child = fork();
	if (child < 0)
		return fail(ErrorKind::internal, std::string("cannot fork: ") + std::strerror(errno));
	if (child == 0) {
		poller_end.reset();
		serve(std::move(helper_end), ifindexes);
	}
	return poller_end;
}

} // namespace neuwerk::dataplane
