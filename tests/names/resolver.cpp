// Provides a DNS server and a client for tests of grants.
//
// `nw_resolver serve ADDRESS PORT` answers N.anything with the Nth address of 100.128.0.0/10.
//
// `nw_resolver rounds PROXY FIRST COUNT SUFFIX` resolves N.SUFFIX and connects at once. It prints how many
// were reached, lost their first packet, and had no answer. The port is closed, so a reset shows that the SYN
// arrived.
#include "features/dns/proxy/test_world.h"

#include "base/fd.h"

#include <arpa/inet.h>
#include <poll.h>

#include <charconv>
#include <iostream>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::names;

namespace {

constexpr std::uint32_t first_address = 0x64800000, address_count = 1 << 22;
constexpr unsigned batch_count = 64, client_count = 4;
constexpr int timeout_ms = 900; // a SYN is sent again after a second

sockaddr address_at(Address address, std::uint64_t port)
{
	return std::bit_cast<sockaddr>(sockaddr_in{
		AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(address.to_ipv4())}, {}});
}

std::string answer_to(std::string_view asked)
{
	const std::string_view question = question_of(asked);
	std::uint32_t number = 0;
	if (question.empty())
		return {};
	std::from_chars(question.begin() + 1, question.begin() + 1 + question[0], number);
	const std::uint32_t address = first_address + number % address_count;
	return text(asked.substr(0, 2), test::numbers({0x8180, 1, 1, 0, 0}), question,
		    test::numbers({0xc00c, type::a, class_internet, 0, 300, 4, address >> 16, address}));
}

int serve(const sockaddr &own)
{
	const Fd socket(::socket(AF_INET, SOCK_DGRAM, 0));
	const int buffer_bytes = 8 << 20;
	setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof buffer_bytes);
	if (bind(socket.get(), &own, sizeof own) != 0)
		return 1;
	std::array<std::array<char, 512>, batch_count> buffers{};
	std::array<sockaddr, batch_count> peers{};
	std::array<iovec, batch_count> parts{};
	std::array<mmsghdr, batch_count> messages{};
	for (;;) {
		for (unsigned i = 0; i < batch_count; i++) {
			parts[i] = {buffers[i].data(), buffers[i].size()};
			messages[i] = {{&peers[i], sizeof(sockaddr), &parts[i], 1, nullptr, 0, 0}, 0};
		}
		const auto count = static_cast<unsigned>(std::max(
			recvmmsg(socket.get(), messages.data(), batch_count, MSG_WAITFORONE, nullptr), 0));
		for (unsigned i = 0; i < count; i++)
			parts[i].iov_len = answer_to({buffers[i].data(), messages[i].msg_len})
						   .copy(buffers[i].data(), buffers[i].size());
		sendmmsg(socket.get(), messages.data(), count, 0);
	}
}

enum Ending : std::uint8_t { reached, lost, unanswered };

Ending resolve_and_connect(const Fd &proxy, std::uint32_t number, const std::string &suffix)
{
	const Fd connection(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0));
	const std::string asked = test::query(text(number, '.', suffix), type::a, false);
	std::array<char, 512> buffer{};
	pollfd wanted{proxy.get(), POLLIN, 0};
	if (send(proxy.get(), asked.data(), asked.size(), 0) < 0 || poll(&wanted, 1, 10 * timeout_ms) != 1)
		return unanswered;
	const std::string_view reply(
		buffer.data(),
		static_cast<std::size_t>(std::max(recv(proxy.get(), buffer.data(), buffer.size(), 0), 0L)));
	if (reply.size() <= asked.size() || number_at(reply, 6) != 1)
		return unanswered;
	const sockaddr server = address_at(ipv4(std::uint32_t{number_at(reply, reply.size() - 4)} << 16 |
						number_at(reply, reply.size() - 2)),
					   9);
	wanted = {connection.get(), POLLOUT, 0};
	return (connect(connection.get(), &server, sizeof server) != 0 && errno == ECONNREFUSED) ||
			       poll(&wanted, 1, timeout_ms) == 1
		       ? reached
		       : lost;
}

int rounds(const sockaddr &proxy, std::uint64_t first, std::uint64_t count, const std::string &suffix)
{
	std::array<std::atomic<std::uint64_t>, 3> endings{};
	std::atomic<std::uint64_t> next = first;
	std::vector<std::jthread> clients;
	clients.reserve(client_count);
	for (unsigned i = 0; i < client_count; i++)
		clients.emplace_back([&] {
			const Fd socket(::socket(AF_INET, SOCK_DGRAM, 0));
			(void)connect(socket.get(), &proxy, sizeof proxy);
			for (std::uint64_t number = next++; number < first + count; number = next++)
				endings.at(resolve_and_connect(socket, static_cast<std::uint32_t>(number),
							       suffix))++;
		});
	clients.clear();
	std::cout << endings[reached] << ' ' << endings[lost] << ' ' << endings[unanswered] << '\n';
	return 0;
}

} // namespace

int main(int count, char **given)
try {
	const std::vector<std::string> words(given, given + count);
	const auto number = [&](std::size_t at) { return parse_number(words.at(at), UINT32_MAX).value(); };
	const Address address = parse_ipv4(words.at(2)).value();
	return words[1] == "serve"
		       ? serve(address_at(address, number(3)))
		       : rounds(address_at(address, NW_PORT_DNS), number(3), number(4), words.at(5));
} catch (const std::exception &) {
	std::cerr << "nw_resolver serve ADDRESS PORT | rounds PROXY FIRST COUNT SUFFIX\n";
	return 2;
}
