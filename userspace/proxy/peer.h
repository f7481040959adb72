// Reads and writes one side of a connection, with or without TLS. No call blocks.
#pragma once

#include "proxy/flows.h"
#include "proxy/loop.h"
#include "proxy/parent.h"
#include "proxy/protocols/bridge.h"
#include "proxy/sockets.h"
#include "proxy/tls_stream.h"

namespace neuwerk::proxy {

// A connection to a server on its way to another thread.
struct OpenConnection {
	Fd socket;
	std::unique_ptr<Flow> flow;
};

// Where a connection for a server goes first.
struct Hop {
	Endpoint endpoint;
	std::unique_ptr<ParentHandshake> parent = {}; // null: `endpoint` is the server
};

class Peer final : public Sink, public Wire {
public:
	// `on_ready` is called whenever one of the calls below may get further than before.
	Peer(Loop &loop, std::function<void()> on_ready);

	[[nodiscard]] bool adopt(Fd connected, std::unique_ptr<Flow> flow = nullptr);
	[[nodiscard]] OpenConnection release(); // before any read or write
	// Bytes that are written meanwhile wait for the connection.
	[[nodiscard]] Result<> connect(Hop hop, const Egress &egress, const Settings &settings, Flows &flows,
				       std::unique_ptr<Flow> flow = nullptr);
	[[nodiscard]] Flow *flow() const
	{
		return flow_.get();
	}
	// Returns whether the connection is established.
	[[nodiscard]] Result<bool> poll_connect();
	[[nodiscard]] bool is_open() const
	{
		return socket_.fd() >= 0;
	}
	[[nodiscard]] bool is_connecting() const
	{
		return is_connecting_;
	}

	// `received` are records that were read before.
	void start_tls(std::unique_ptr<TlsStream> stream, std::string_view received = {});
	[[nodiscard]] TlsStream::Progress handshake(); // `closed` is the end of the TCP stream.
	[[nodiscard]] TlsStream *tls() const
	{
		return tls_.get();
	}

	struct Received {
		std::string_view bytes; // in `space`
		std::optional<End> end; // after these bytes; it is returned once
	};
	[[nodiscard]] Received read(std::span<char> space);
	[[nodiscard]] bool has_ended() const
	{
		return has_ended_;
	}

	// After a failed send, bytes are dropped. What the peer has sent can still be read.
	void write(std::string_view bytes) override;
	[[nodiscard]] std::size_t queued_bytes() const override
	{
		return plain_.size() + unsent_.size();
	}
	// Sends a FIN after the queued bytes. With End::clean, TLS's close_notify precedes it.
	void shut(End end);
	// Returns whether it has made progress.
	bool flush();
	[[nodiscard]] bool is_broken() const
	{
		return is_broken_;
	}
	[[nodiscard]] bool has_left_kernel() const; // all bytes that were written

	void close(bool is_orderly);
	void trim();

private:
	std::size_t read_wire(std::span<char> space) override;
	[[nodiscard]] bool is_wire_empty() const override
	{
		return received_.empty() && socket_.waits(Socket::reading);
	}
	void write_wire(std::string_view bytes) override;
	[[nodiscard]] std::size_t receive(std::span<char> space);
	[[nodiscard]] std::size_t send(std::string_view bytes);
	void encrypt();

	Loop &loop_;
	std::function<void()> on_ready_;
	Socket socket_;
	std::unique_ptr<Flow> flow_;              // It reads the socket, so it must end first.
	std::unique_ptr<ParentHandshake> parent_; // while it is connecting
	std::unique_ptr<TlsStream> tls_;
	Buffer received_; // records from before start_tls()
	Buffer plain_;    // small writes, which share a record
	Buffer unsent_;
	std::optional<End> tcp_end_;
	unsigned receives_left_ = 0; // in this call, so that records without data cannot keep the thread
	bool is_connecting_ = false, has_ended_ = false, is_broken_ = false;
	bool is_shut_ = false, has_sent_fin_ = false;
};

} // namespace neuwerk::proxy
