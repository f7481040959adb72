// Sends bytes over TCP or TLS, and connects again when the collector has closed the connection.
#pragma once

#include "features/logs/outputs/sockets.h"

#include <optional>

struct bio_st;

namespace neuwerk::logs {

class StreamSender {
public:
	// A new connection must stay open this long. TLS 1.3 refuses a client certificate after the
	// handshake, and a load balancer without a backend accepts before it closes.
	static constexpr Duration refusal_timeout = std::chrono::milliseconds(500);
	static constexpr Duration longest_ack_pause = std::chrono::milliseconds(50);
	static constexpr int keepalive_s = 30;
	static constexpr int dead_peer_timeout_ms = 120'000;

	StreamSender(NodeEndpoint target, std::optional<TlsSettings> tls)
	    : dialer_(std::move(target)), tls_(std::move(tls))
	{
	}

	// Succeeds when the collector's host has acknowledged all bytes. After an error, some may have
	// arrived.
	[[nodiscard]] Result<> send(std::string_view bytes, const std::stop_token &stop);

private:
	[[nodiscard]] Result<> open(const std::stop_token &stop);
	[[nodiscard]] Result<> shake_hands(const TlsSettings &tls, const std::stop_token &stop);
	[[nodiscard]] Result<> check_open();
	[[nodiscard]] Result<> transmit(std::string_view bytes, const std::stop_token &stop);
	[[nodiscard]] bool await_retry(Duration timeout, const std::stop_token &stop);
	[[nodiscard]] std::unexpected<Error> failure(std::string_view operation) const;

	Dialer dialer_;
	const std::optional<TlsSettings> tls_;
	Fd socket_;
	std::shared_ptr<bio_st> stream_; // uses the socket
};

} // namespace neuwerk::logs
