// Accepts connections in one network namespace, and continues them in the other.
#include "relay/forwards.h"

#include "base/files.h"
#include "base/text.h"
#include "relay/addresses.h"
#include "relay/stream.h"

namespace neuwerk::cli::relay {

namespace {

enum class Side { command, machine };

struct Forward {
	std::uint16_t port;
	Side listens_at, connects_at;
	std::vector<Tcp::endpoint> targets;
};

Fd open_socket(Context &context, Side side, const Tcp::endpoint &endpoint)
{
	const int family = endpoint.protocol().family();
	return side == Side::command ? context.command.open(family, SOCK_STREAM)
				     : Fd(socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

// `localhost` is either address, and a server often listens on only one of them.
std::vector<Tcp::endpoint> loopback(std::uint16_t port)
{
	return {{asio::ip::address_v4::loopback(), port}, {asio::ip::address_v6::loopback(), port}};
}

void connect_next(Context &context, const Forward &forward, const std::shared_ptr<Stream> &stream,
		  std::size_t position)
{
	if (position == forward.targets.size())
		return stream->reset();
	const Tcp::endpoint &target = forward.targets[position];
	Fd opened = open_socket(context, forward.connects_at, target);
	if (!opened)
		return connect_next(context, forward, stream, position + 1);
	Tcp::socket &socket =
		forward.listens_at == Side::command ? stream->machine_side : stream->command_side;
	socket = Tcp::socket(context.io, target.protocol(), opened.release());
	socket.async_connect(target, [&context, forward, stream, position](ErrorCode error) {
		if (!error)
			stream->start();
		else if (error != asio::error::operation_aborted)
			connect_next(context, forward, stream, position + 1);
	});
}

void take_connection(Context &context, const Forward &forward, Tcp::socket accepted)
{
	const auto stream = std::make_shared<Stream>(context, Endpoint{ipv4_loopback, forward.port});
	(forward.listens_at == Side::command ? stream->command_side : stream->machine_side) =
		std::move(accepted);
	stream->reports_proxy = forward.connects_at == Side::machine;
	if (context.streams.size() > Context::stream_limit_count)
		stream->reset();
	else
		connect_next(context, forward, stream, 0);
}

Result<> start_forward(Context &context, const Forward &forward)
{
	for (const Tcp::endpoint &endpoint : loopback(forward.port)) {
		Fd socket = open_socket(context, forward.listens_at, endpoint);
		if (socket)
			set_socket_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
		if (socket &&
		    bind(socket.get(), endpoint.data(), static_cast<socklen_t>(endpoint.size())) == 0 &&
		    listen(socket.get(), SOMAXCONN) == 0)
			accept_all(std::make_shared<Tcp::acceptor>(context.io, endpoint.protocol(),
								   socket.release()),
				   [&context, forward](Tcp::socket accepted) {
					   take_connection(context, forward, std::move(accepted));
				   });
		else if (const int error = errno; endpoint.address().is_v4() || error == EADDRINUSE)
			return std::unexpected(
				system_error("listen", text("localhost:", forward.port), error));
	}
	return {};
}

} // namespace

Result<> start_forwards(Context &context)
{
	const Openings &openings = context.setup.openings;
	std::vector<Forward> forwards;
	for (const std::uint16_t port : openings.localhost_ports)
		forwards.push_back({port, Side::command, Side::machine, loopback(port)});
	for (const std::uint16_t port : openings.published_ports)
		forwards.push_back({port, Side::machine, Side::command, loopback(port)});
	if (const std::uint16_t port = openings.loopback_proxy_port; port != 0)
		forwards.push_back({port,
				    Side::command,
				    Side::command,
				    {{asio::ip::make_address(gateway_address), port}}});
	for (const Forward &forward : forwards)
		NW_TRY(start_forward(context, forward));
	return {};
}

} // namespace neuwerk::cli::relay
