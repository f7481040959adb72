// Selects the handler of a request, and answers those for files and sockets.
#include "daemon/helper/services.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/recovery/restart_process.h"
#include "daemon/helper/ownership.h"
#include "dataplane/publish/grace_period.h"
#include "features/dns/sockets/receive_buffer.h"

#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sys/socket.h>

namespace neuwerk::daemon {

namespace {

int socket_option(const Fd &socket, int name)
{
	int value = -1;
	socklen_t bytes = sizeof value;
	return getsockopt(socket.get(), SOL_SOCKET, name, &value, &bytes) == 0 ? value : -1;
}

} // namespace

std::unexpected<Error> refuse_request(std::string_view what)
{
	return fail(ErrorKind::forbidden, text("the privileged helper refuses ", what));
}

HelperServices::HelperServices(const ConfigSource &source, const Config &config, const Account &account,
			       int socket)
    : config_(config), account_(account), socket_(socket), had_served_(has_served(config)),
      file_access_(source.path, config, account), poller_(poller_of(config))
{
}

template <typename Request>
helper::ResultOf<Request> HelperServices::dispatch(const Request &request)
{
	if constexpr (!requires(dataplane::Loader loader) { loader.answer(request); }) {
		return answer(request);
	} else {
		dataplane::Loader *loader = loader_;
		if (!loader)
			return refuse_request("a request for a datapath that is not open");
		auto result = loader->answer(request);
		if constexpr (std::is_same_v<Request, helper::CreateFlowSegment>)
			NW_TRY(share_maps(config_.paths.bpffs, account_));
		return result;
	}
}

void HelperServices::reply_to(const helper::Request &request, int reply_socket)
{
	std::visit(
		[&](const auto &fields) {
			const auto result = dispatch(fields);
			helper::Encoder reply;
			reply.put(result);
			(void)helper::send_message(reply_socket, reply);
		},
		request);
}

Result<> HelperServices::answer(const helper::Restart &) const
{
	return std::unexpected(restart_helper(socket_));
}

Result<helper::OpenedFile> HelperServices::answer(const helper::OpenFile &request)
{
	return file_access_.open(request);
}

Result<int> HelperServices::answer(const helper::ChangeFile &request)
{
	return file_access_.change(request);
}

Result<> HelperServices::answer(const helper::BindApiSocket &request) const
{
	if (socket_option(request.socket, SO_DOMAIN) != AF_UNIX)
		return refuse_request("a foreign socket");
	return file_access_.bind_api_socket(request.socket.get());
}

Result<> HelperServices::answer(const helper::EnlargeDnsBuffer &request)
{
	if (socket_option(request.socket, SO_TYPE) != SOCK_DGRAM)
		return refuse_request("a foreign socket");
	names::enlarge_receive_buffer(request.socket.get(), request.is_listener);
	return {};
}

Result<> HelperServices::answer(const helper::WatchFirewall &request)
{
	if (socket_option(request.socket, SO_DOMAIN) != AF_NETLINK ||
	    socket_option(request.socket, SO_PROTOCOL) != NETLINK_NETFILTER)
		return refuse_request("a foreign socket");
	const int group = NFNLGRP_NFTABLES;
	if (setsockopt(request.socket.get(), SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof group) != 0)
		return std::unexpected(system_error("watch", "the firewall", errno));
	return {};
}

Result<Fd> HelperServices::answer(const helper::OpenPins &) const
{
	return Fd(open(config_.paths.bpffs.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
}

Result<Fd> HelperServices::answer(const helper::OpenRcuSwitch &)
{
	return dataplane::open_rcu_switch();
}

} // namespace neuwerk::daemon
