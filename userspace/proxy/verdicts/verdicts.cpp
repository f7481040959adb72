// Serves the poller's connection. There is one poller, so a new connection replaces the old one.
#include "proxy/verdicts/verdicts.h"

#include "base/files.h"
#include "base/unix_time.h"
#include "proxy/verdicts/answerer.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <deque>
#include <mutex>
#include <thread>

namespace neuwerk::inspection {

namespace {

constexpr int backlog_count = 8, questions_per_round = 64;
// While this many answers wait for the poller, no question is read.
constexpr std::size_t unsent_limit_count = 1024;

// The answers for one connection. Probes keep it alive after the connection has ended.
class AnswerQueue {
public:
	void push(std::string message, bool wakes)
	{
		const std::scoped_lock lock(mutex_);
		messages_.push_back(std::move(message));
		if (wakes)
			eventfd_write(wake_.get(), 1);
	}

	// Sends what the socket takes, and returns how many answers remain.
	std::size_t flush(int socket)
	{
		const std::scoped_lock lock(mutex_);
		while (!messages_.empty() &&
		       send(socket, messages_.front().data(), messages_.front().size(), MSG_NOSIGNAL) >= 0)
			messages_.pop_front();
		return messages_.size();
	}

	[[nodiscard]] int wake_fd() const
	{
		return wake_.get();
	}

private:
	Fd wake_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
	std::mutex mutex_;
	std::deque<std::string> messages_;
};

} // namespace

class VerdictServer::Loop {
public:
	Loop(Fd listener, VerdictSources sources)
	    : listener_(std::move(listener)), answerer_(std::move(sources))
	{
	}
	~Loop()
	{
		eventfd_write(stop_.get(), 1);
		thread_.join();
	}
	Loop(const Loop &) = delete;
	Loop &operator=(const Loop &) = delete;

private:
	void run()
	{
		for (;;) {
			const std::size_t unsent = poller_ ? answers_->flush(poller_.get()) : 0;
			const auto events = static_cast<short>((unsent < unsent_limit_count ? POLLIN : 0) |
							       (unsent ? POLLOUT : 0));
			std::array<pollfd, 4> fds{{{stop_.get(), POLLIN, 0},
						   {listener_.get(), POLLIN, 0},
						   {poller_.get(), events, 0},
						   {poller_ ? answers_->wake_fd() : -1, POLLIN, 0}}};
			poll(fds.data(), fds.size(), -1);
			if (fds[0].revents)
				return;
			if (eventfd_t count = 0; fds[3].revents)
				eventfd_read(fds[3].fd, &count);
			if (fds[2].revents & ~POLLOUT)
				read_questions();
			if (fds[1].revents)
				accept_poller();
		}
	}

	void accept_poller()
	{
		poller_.reset();
		answers_ = std::make_shared<AnswerQueue>();
		poller_ = Fd(accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
	}

	void read_questions()
	{
		const Answerer::Done done = [answers = answers_, loop = std::this_thread::get_id()](
						    const dataplane::TlsAnswer &answer) {
			answers->push(encode(answer), std::this_thread::get_id() != loop);
		};
		for (int i = 0; i < questions_per_round; i++) {
			const ssize_t bytes = recv(poller_.get(), buffer_.data(), buffer_.size(), 0);
			if (bytes < 0 && (errno == EAGAIN || errno == EINTR))
				return;
			const auto question = dataplane::decode_question(
				{buffer_.data(), bytes < 0 ? 0 : static_cast<std::size_t>(bytes)});
			if (!question)
				return poller_.reset();
			answerer_.answer(*question, unix_ms() / 1000, done);
			answers_->flush(poller_.get());
		}
	}

	Fd listener_, poller_, stop_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
	Answerer answerer_;
	std::shared_ptr<AnswerQueue> answers_;
	std::string buffer_ = std::string(dataplane::verdict_message_limit_bytes, '\0');
	std::thread thread_{[this] { run(); }};
};

Result<Fd> VerdictServer::listen(const std::string &run_directory)
{
	const std::string path = run_directory + "/" + std::string(dataplane::verdict_socket_name);
	sockaddr_un address{.sun_family = AF_UNIX};
	if (path.size() >= sizeof address.sun_path)
		return std::unexpected(system_error("listen on", path, ENAMETOOLONG));
	path.copy(address.sun_path, path.size());
	unlink(path.c_str());
	Fd fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (!fd || bind(fd.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) != 0 ||
	    chmod(path.c_str(), 0600) != 0 || ::listen(fd.get(), backlog_count) != 0)
		return std::unexpected(system_error("listen on", path, errno));
	return fd;
}

VerdictServer::VerdictServer(Fd listener, VerdictSources sources)
    : loop_(std::make_unique<Loop>(std::move(listener), std::move(sources)))
{
}

VerdictServer::~VerdictServer() = default;

} // namespace neuwerk::inspection
