// Makes short TCP connections for `scripts/bench connections`. The server closes first.
//
//	nw_connections serve PORT
//	nw_connections connect ADDRESS PORT COUNT AT_ONCE SOURCE…
//
// `connect` opens COUNT connections, AT_ONCE at a time, from the sources in turn; each sends a request and
// reads to the end of the response. It prints the outcomes as one line of JSON.
#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>
#include <vector>
#include <string>

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::string_view question = "GET / HTTP/1.0\r\n\r\n";
constexpr std::string_view answer = "HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello";
constexpr int events_at_once = 256;
constexpr auto timeout = std::chrono::seconds(20);          // a connection that takes longer has failed
constexpr auto late_after = std::chrono::milliseconds(900); // it needed a second SYN

[[noreturn]] void die(const char *what)
{
	std::perror(what);
	// NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
	std::exit(1);
}

sockaddr_in address_of(const char *text, int port)
{
	sockaddr_in address{};
	address.sin_family = AF_INET;
	address.sin_port = htons(static_cast<std::uint16_t>(port));
	if (inet_pton(AF_INET, text, &address.sin_addr) != 1) {
		std::fprintf(stderr, "nw_connections: '%s' is not an IPv4 address\n", text);
		// NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
		std::exit(2);
	}
	return address;
}

void watch(int queue, int socket, std::uint32_t events, int operation)
{
	epoll_event event{.events = events, .data = {.fd = socket}};
	if (epoll_ctl(queue, operation, socket, &event) != 0)
		die("epoll_ctl");
}

[[noreturn]] void serve(int port)
{
	const int queue = epoll_create1(0);
	const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	const int on = 1;
	setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	const sockaddr_in here = address_of("0.0.0.0", port);
	if (bind(listener, reinterpret_cast<const sockaddr *>(&here), sizeof(here)) != 0 ||
	    listen(listener, 4096) != 0)
		die("listen");
	watch(queue, listener, EPOLLIN, EPOLL_CTL_ADD);
	std::puts("ready");
	std::fflush(stdout);
	for (;;) {
		epoll_event events[events_at_once];
		const int count = epoll_wait(queue, events, events_at_once, -1);
		for (int i = 0; i < count; i++) {
			const int socket = events[i].data.fd;
			if (socket == listener) {
				for (int one;
				     (one = accept4(listener, nullptr, nullptr, SOCK_NONBLOCK)) >= 0;)
					watch(queue, one, EPOLLIN, EPOLL_CTL_ADD);
				continue;
			}
			char buffer[256];
			if (read(socket, buffer, sizeof(buffer)) > 0)
				(void)!write(socket, answer.data(), answer.size());
			close(socket);
		}
	}
}

class Clients {
public:
	Clients(const sockaddr_in &server, std::vector<sockaddr_in> sources, std::uint32_t total)
	    : server_(server), sources_(std::move(sources)), total_(total), queue_(epoll_create1(0))
	{
	}

	void run(std::uint32_t at_once)
	{
		const auto begin = Clock::now();
		while (completed_ + failed_ < total_) {
			while (open_ < at_once && started_ < total_)
				start();
			epoll_event events[events_at_once];
			const int count = epoll_wait(queue_, events, events_at_once, 1000);
			for (int i = 0; i < count; i++)
				go_on(events[i].data.fd, events[i].events);
			if (Clock::now() - swept_ > std::chrono::seconds(1))
				sweep();
		}
		const std::chrono::duration<double> took = Clock::now() - begin;
		std::printf("{\"completed\": %u, \"failed\": %u, \"late\": %u, \"seconds\": %.3f}\n",
			    completed_, failed_, late_, took.count());
	}

private:
	struct Connection {
		Clock::time_point begun{}; // zero: closed
		bool is_answered = false;
	};

	void start()
	{
		const int one = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
		if (one < 0)
			die("socket");
		const int on = 1; // the port is chosen for this server, not for all
		setsockopt(one, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof(on));
		const sockaddr_in &source = sources_[started_++ % sources_.size()];
		if (bind(one, reinterpret_cast<const sockaddr *>(&source), sizeof(source)) != 0)
			die("bind");
		if (connections_.size() <= static_cast<std::size_t>(one))
			connections_.resize(static_cast<std::size_t>(one) + 1);
		connections_[static_cast<std::size_t>(one)] = {.begun = Clock::now()};
		open_++;
		if (connect(one, reinterpret_cast<const sockaddr *>(&server_), sizeof(server_)) != 0 &&
		    errno != EINPROGRESS)
			return end(one, false);
		watch(queue_, one, EPOLLOUT, EPOLL_CTL_ADD);
	}

	void go_on(int one, std::uint32_t events)
	{
		if (events & EPOLLOUT) {
			if (write(one, question.data(), question.size()) !=
			    static_cast<ssize_t>(question.size()))
				return end(one, false);
			return watch(queue_, one, EPOLLIN, EPOLL_CTL_MOD);
		}
		char buffer[256];
		const ssize_t bytes = read(one, buffer, sizeof(buffer));
		bool &is_answered = connections_[static_cast<std::size_t>(one)].is_answered;
		if (bytes <= 0) // the server closed
			end(one, bytes == 0 && is_answered);
		else
			is_answered = std::string_view(buffer, static_cast<std::size_t>(bytes)) == answer;
	}

	void end(int one, bool is_complete)
	{
		Connection &connection = connections_[static_cast<std::size_t>(one)];
		late_ += Clock::now() - connection.begun > late_after;
		connection = {};
		(is_complete ? completed_ : failed_)++;
		open_--;
		close(one);
	}

	void sweep()
	{
		swept_ = Clock::now();
		for (std::size_t one = 0; one < connections_.size(); one++)
			if (connections_[one].begun != Clock::time_point{} &&
			    swept_ - connections_[one].begun > timeout)
				end(static_cast<int>(one), false);
	}

	sockaddr_in server_;
	std::vector<sockaddr_in> sources_;
	std::uint32_t total_, started_ = 0, open_ = 0, completed_ = 0, failed_ = 0, late_ = 0;
	int queue_;
	std::vector<Connection> connections_; // by socket
	Clock::time_point swept_ = Clock::now();
};

} // namespace

int main(int count, char **words)
{
	const std::string_view what = count > 1 ? words[1] : "";
	if (what == "serve" && count == 3)
		serve(std::stoi(words[2]));
	if (what != "connect" || count < 7) {
		std::fputs(
			"usage: nw_connections serve PORT | connect ADDRESS PORT COUNT AT_ONCE SOURCE...\n",
			stderr);
		return 2;
	}
	std::vector<sockaddr_in> sources;
	for (int i = 6; i < count; i++)
		sources.push_back(address_of(words[i], 0));
	Clients clients(address_of(words[2], std::stoi(words[3])), std::move(sources),
			static_cast<std::uint32_t>(std::stoi(words[4])));
	clients.run(static_cast<std::uint32_t>(std::max(1, std::stoi(words[5]))));
}
