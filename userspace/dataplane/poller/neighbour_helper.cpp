// The neighbour helper: requests from a socket pair, RTM_NEWNEIGH and RTM_DELNEIGH over libmnl to the kernel.
#include "dataplane/poller/neighbour_helper.h"

#include "dataplane/poller/netlink_address.h"
#include "dataplane/poller/privileges.h"

#include <libmnl/libmnl.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <optional>

namespace neuwerk::dataplane {

namespace {

// The kernel's neighbour table, asked over one socket.
class Table {
public:
	// Fails when there is no socket.
	[[nodiscard]] bool open()
	{
		socket_ = mnl_socket_open(NETLINK_ROUTE);
		return socket_ && mnl_socket_bind(socket_, 0, MNL_SOCKET_AUTOPID) == 0;
	}

	// Has it asked for now. The kernel itself repeats a question after a second and gives up after three:
	// an entry that is declared failed is asked for at once. What somebody has set by hand would be made
	// an ordinary entry by this, and lose its MAC; so would one that appears between a look and a
	// change, if a missing entry were not made exclusively.
	void want(const NeighbourRequest &request)
	{
		const auto entry = look(request);
		if (!entry || entry->state & (NUD_PERMANENT | NUD_NOARP))
			return;
		if (!entry->exists)
			return change(request, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_EXCL, NUD_NONE, true);
		if (entry->state & NUD_INCOMPLETE)
			change(request, RTM_NEWNEIGH, NLM_F_REPLACE, NUD_FAILED, false);
		change(request, RTM_NEWNEIGH, NLM_F_REPLACE, NUD_NONE, true);
	}

	void forget(const NeighbourRequest &request)
	{
		if (const auto entry = look(request);
		    entry && entry->is_managed && !(entry->state & NUD_PERMANENT))
			change(request, RTM_DELNEIGH, 0, NUD_NONE, false);
	}

private:
	struct Entry {
		bool exists = false;
		bool is_managed = false;
		unsigned state = NUD_NONE;
	};

	static int on_flags(const nlattr *attribute, void *data)
	{
		if (mnl_attr_get_type(attribute) == NDA_FLAGS_EXT)
			static_cast<Entry *>(data)->is_managed =
				mnl_attr_get_u32(attribute) & NTF_EXT_MANAGED;
		return MNL_CB_OK;
	}
	static int on_entry(const nlmsghdr *header, void *data)
	{
		const auto *message = static_cast<const ndmsg *>(mnl_nlmsg_get_payload(header));
		auto *entry = static_cast<Entry *>(data);
		entry->exists = true;
		entry->state = message->ndm_state;
		mnl_attr_parse(header, sizeof(*message), on_flags, data);
		return MNL_CB_OK;
	}

	nlmsghdr *begin(const NeighbourRequest &request, std::uint16_t type, std::uint16_t flags,
			std::uint16_t state)
	{
		nlmsghdr *header = mnl_nlmsg_put_header(buffer_.data());
		header->nlmsg_type = type;
		header->nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
		header->nlmsg_seq = ++sequence_;
		auto *message = static_cast<ndmsg *>(mnl_nlmsg_put_extra_header(header, sizeof(ndmsg)));
		message->ndm_family = family_of(request.address);
		message->ndm_ifindex = static_cast<int>(request.ifindex);
		message->ndm_state = state;
		put_address(header, NDA_DST, request.address);
		return header;
	}

	// Answers to what changed before are stepped over: whether a neighbour resolves is seen in its entry.
	// Empty: there was no answer.
	std::optional<Entry> look(const NeighbourRequest &request)
	{
		const nlmsghdr *header = begin(request, RTM_GETNEIGH, 0, NUD_NONE);
		if (mnl_socket_sendto(socket_, header, header->nlmsg_len) < 0)
			return {};
		for (;;) {
			const ssize_t bytes = mnl_socket_recvfrom(socket_, buffer_.data(), buffer_.size());
			if (bytes < 0 && errno == EINTR)
				continue;
			if (bytes < static_cast<ssize_t>(sizeof(nlmsghdr)))
				return {};
			if (reinterpret_cast<const nlmsghdr *>(buffer_.data())->nlmsg_seq != sequence_)
				continue;
			Entry entry;
			mnl_cb_run(buffer_.data(), static_cast<std::size_t>(bytes), sequence_,
				   mnl_socket_get_portid(socket_), on_entry, &entry);
			return entry;
		}
	}

	void change(const NeighbourRequest &request, std::uint16_t type, std::uint16_t flags,
		    std::uint16_t state, bool is_managed)
	{
		nlmsghdr *header = begin(request, type, flags, state);
		if (is_managed)
			mnl_attr_put_u32(header, NDA_FLAGS_EXT, NTF_EXT_MANAGED);
		mnl_socket_sendto(socket_, header, header->nlmsg_len);
	}

	mnl_socket *socket_ = nullptr;
	std::uint32_t sequence_ = 0;
	alignas(nlmsghdr) std::array<char, 8192> buffer_{};
};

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
	Table table;
	if (!table.open() || !keep_only_network_administration())
		_exit(1);
	NeighbourRequest request{};
	for (;;) {
		const ssize_t bytes = recv(kept, &request, sizeof(request), 0);
		if (bytes == 0 || (bytes < 0 && errno != EINTR))
			_exit(0);
		if (bytes == sizeof(request) &&
		    std::ranges::find(ifindexes, request.ifindex) != ifindexes.end())
			request.is_wanted ? table.want(request) : table.forget(request);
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
