// Carries questions to the proxy and answers back. No call blocks.
#pragma once

#include "base/fd.h"
#include "dataplane/inspector/question.h"

namespace neuwerk::dataplane {

class VerdictLink {
public:
	enum class Sent { yes, queue_full, no_proxy };

	virtual ~VerdictLink() = default;
	virtual Sent send(const TlsQuestion &question, std::uint64_t now_ns) = 0;
	virtual std::optional<TlsAnswer> receive() = 0;
	// Grows when a connection ends. The questions that were sent on it get no answer.
	[[nodiscard]] virtual std::uint64_t disconnect_count() const
	{
		return 0;
	}
};

// Connects when there is a question, and again after the proxy has restarted.
class SocketLink final : public VerdictLink {
public:
	static constexpr std::uint64_t reconnect_interval_ns = 20'000'000;

	explicit SocketLink(std::string path);

	Sent send(const TlsQuestion &question, std::uint64_t now_ns) override;
	std::optional<TlsAnswer> receive() override;
	[[nodiscard]] std::uint64_t disconnect_count() const override
	{
		return disconnect_count_;
	}
	// Is readable when receive() has work. It stays the same across connections.
	[[nodiscard]] int wake_fd() const
	{
		return epoll_.get();
	}

private:
	void connect(std::uint64_t now_ns);
	void disconnect();

	std::string path_, buffer_;
	Fd epoll_, socket_;
	std::uint64_t next_connect_ns_ = 0, disconnect_count_ = 0;
};

} // namespace neuwerk::dataplane
