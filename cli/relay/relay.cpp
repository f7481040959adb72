// Runs the event loop of the relay.
#include "relay/relay.h"

#include "base/files.h"
#include "relay/addresses.h"
#include "relay/forwards.h"
#include "relay/ping_uplink.h"
#include "relay/tcp_uplink.h"
#include "relay/udp_uplink.h"

#include <sched.h>
#include <sys/resource.h>

namespace neuwerk::cli::relay {

namespace {

using namespace std::chrono_literals;
using Descriptor = asio::posix::stream_descriptor;

constexpr int packet_burst_count = 64;
constexpr auto expiry_period = 10s;
constexpr auto drain_period = 2ms;
// After the command has ended, the relay waits this long for more of its data, and for a server to read it.
constexpr auto drain_quiet_timeout = 1s, drain_blocked_timeout = 30s;

// Returns the number of UDP flows that leaves half of the descriptors to TCP.
std::size_t raise_descriptor_limit()
{
	constexpr rlim_t wanted = 2 * (Context::stream_limit_count + UdpUplink::flow_limit_count +
				       TcpUplink::listener_limit_count);
	rlimit limit{wanted, wanted};
	if (setrlimit(RLIMIT_NOFILE, &limit) != 0 && getrlimit(RLIMIT_NOFILE, &limit) == 0) {
		limit.rlim_cur = limit.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &limit);
	}
	return std::min<std::size_t>(UdpUplink::flow_limit_count, limit.rlim_cur / 4);
}

Result<> enter(NamespaceSockets &sockets, int network)
{
	return sockets.run([network]() -> Result<> {
		if (setns(network, CLONE_NEWNET) != 0)
			return std::unexpected(system_error("enter", "a network namespace", errno));
		return {};
	});
}

class Relay {
public:
	explicit Relay(const Setup &setup)
	    : context_(setup), udp_(context_, raise_descriptor_limit()),
	      appliance_(context_.io, setup.appliance_tun), stack_(context_.io, setup.stack_tun),
	      control_(context_.io, setup.control)
	{
	}

	Result<> run()
	{
		const Setup &setup = context_.setup;
		NW_TRY(enter(context_.stack, setup.stack_namespace)
			       .and_then([&] { return enter(context_.command, setup.command_namespace); })
			       .and_then([&] { return start_forwards(context_); })
			       .and_then(setup.drop_privileges)
			       .and_then([&] { return context_.stack.run(setup.drop_privileges); })
			       .and_then([&] { return context_.command.run(setup.drop_privileges); }));
		await_packets(appliance_);
		await_packets(stack_);
		expire();
		control_.async_wait(Descriptor::wait_read, [this](ErrorCode) {
			drain(context_.sent_bytes, std::chrono::steady_clock::now());
		});
		context_.report(Report::Kind::ready, 0, {});
		context_.io.run();
		return {};
	}

private:
	void await_packets(Descriptor &tun)
	{
		tun.async_wait(Descriptor::wait_read, [this, &tun](ErrorCode) {
			for (int round = 0; round < packet_burst_count; round++) {
				const ssize_t count =
					read(tun.native_handle(), buffer_.data(), buffer_.size());
				if (count < 0 && errno != EAGAIN)
					return context_.io.stop(); // The device is gone.
				if (count <= 0)
					break;
				const std::string_view packet(buffer_.data(),
							      static_cast<std::size_t>(count));
				if (&tun == &appliance_)
					dispatch(packet);
				else
					std::ignore = write(appliance_.native_handle(), packet.data(),
							    packet.size());
			}
			await_packets(tun);
		});
	}

	// The stack reassembles fragments.
	void dispatch(std::string_view bytes)
	{
		const auto packet = Packet::parse(bytes);
		if (!packet)
			return;
		if (packet->transport.empty())
			context_.to_stack(bytes);
		else if (packet->protocol == IPPROTO_TCP)
			tcp_.on_packet(*packet);
		else if (packet->protocol == IPPROTO_UDP)
			udp_.on_packet(*packet);
		else if (packet->is_echo_request())
			ping_.on_request(*packet);
	}

	void expire()
	{
		tcp_.expire(std::chrono::steady_clock::now());
		udp_.expire(std::chrono::steady_clock::now());
		expiry_timer_.expires_after(expiry_period);
		expiry_timer_.async_wait([this](ErrorCode) { expire(); });
	}

	// The kernel goes on sending what a closed socket of the command holds.
	void drain(std::uint64_t sent_bytes, Instant sent_at)
	{
		drain_timer_.expires_after(drain_period);
		drain_timer_.async_wait([this, sent_bytes, sent_at](ErrorCode) {
			const Instant now = std::chrono::steady_clock::now();
			const Instant active_at = context_.sent_bytes != sent_bytes ? now : sent_at;
			const bool is_blocked = std::ranges::any_of(context_.streams, &Stream::is_blocked);
			if (!std::ranges::all_of(context_.streams, &Stream::has_delivered) &&
			    now - active_at < (is_blocked ? drain_blocked_timeout : drain_quiet_timeout))
				return drain(context_.sent_bytes, active_at);
			for (const Stream *stream : context_.streams)
				if (stream->is_blocked())
					context_.report(Report::Kind::undelivered, IPPROTO_TCP,
							stream->destination);
			context_.io.stop();
		});
	}

	Context context_;
	TcpUplink tcp_{context_};
	UdpUplink udp_;
	PingUplink ping_{context_};
	Descriptor appliance_, stack_, control_;
	asio::steady_timer expiry_timer_{context_.io}, drain_timer_{context_.io};
	std::array<char, mtu_bytes> buffer_{};
};

} // namespace

// The process ends without destructors. Asio would close the unfinished connections in order, whereas the
// kernel resets them.
Result<> serve(const Setup &setup)
{
	static Relay *const relay = new Relay(setup);
	return relay->run();
}

} // namespace neuwerk::cli::relay
