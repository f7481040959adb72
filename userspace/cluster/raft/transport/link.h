// Keeps one outgoing stream to a peer, and sends the queued messages in order.
#pragma once

#include "cluster/raft/transport/backlog.h"
#include "cluster/raft/transport/connection_timer.h"
#include "cluster/raft/transport/hub.h"
#include "cluster/raft/transport/chunks.h"
#include "cluster/raft/transport/stream.h"

namespace neuwerk::cluster {

class Link;

// Opens an Exchange stream to "host:port" and makes `link` its user.
using DialExchange = std::function<void(const std::string &endpoint, std::shared_ptr<Link> link)>;

class Link final : public StreamUser<v1::RaftFrame, v1::RaftFrame>,
		   public std::enable_shared_from_this<Link> {
public:
	Link(Hub &hub, DialExchange dial, consensus::NodeId node, std::string endpoint);

	void send(std::string message, bool is_append);
	void tick(Instant now); // dials, pings and gives up when it is time

	void renew();                           // a new stream follows this one
	void move_to(std::string endpoint);     // like renew(), to a new endpoint
	void hurry();                           // the peer is there: dial now
	void retire();                          // ends when everything is sent
	void abort();                           // ends now
	[[nodiscard]] bool is_finished() const; // retired or aborted, and the stream is gone
	void fill(PeerStatus &status) const;

	void opened(Stream<v1::RaftFrame> &stream) override;
	void arrived(v1::RaftFrame &frame) override;
	void written() override;
	void drained() override {}
	void ended(const StreamEnd &end) override;

private:
	void greet(const Result<consensus::NodeId> &greeted, const v1::RaftHello &hello);
	[[nodiscard]] std::optional<Duration> take_pong(const v1::RaftFrame &frame);
	void pump(); // this and the following need the mutex
	void leave();
	void limit_stay(); // sets a deadline for the current stream to end
	bool fill_frame(); // false: there is nothing to send
	void add_chunk(const Piece &piece);
	void take_back();
	void break_off(const StreamEnd &end);

	Hub &hub_;
	const DialExchange dial_;
	const consensus::NodeId node_;

	mutable std::mutex mutex_; // guards the members below
	std::string endpoint_;
	Backlog backlog_;
	ConnectionTimer timer_;
	std::uint64_t take_back_count_; // the hub's value that this link last applied
	bool retired_ = false, aborted_ = false;

	// The stream, and what belongs to it.
	Stream<v1::RaftFrame> *stream_ = nullptr;
	bool dialling_ = false;                            // dial_ is called, opened() not yet
	std::string greeted_instance_, answered_instance_; // of the last hello, and at the last pong
	bool greeted_ = false, writing_ = false, leaving_ = false, closing_ = false, gave_up_ = false;
	std::string refusal_;             // why we ended it
	std::optional<Instant> leave_by_; // with leaving_: when the stream is aborted
	std::uint64_t messages_ = 0;
	std::optional<Cutter> cutter_;
	v1::RaftFrame frame_; // being written
	bool wants_ping_ = false;
	bool is_dial_cancelled_ = false; // by renew(), so the end of the stream is no failure
	std::uint64_t ping_ = 0;
	Instant pinged_at_{};

	std::uint64_t sent_ = 0, dropped_ = 0;
	std::array<std::uint64_t, peer_error_kinds> errors_{};
	std::optional<Duration> round_trip_;
	consensus::WriteTimes round_trips_;
	// The peer's wall clock at our monotonic zero: a jump of our own clock shows at once.
	std::optional<std::chrono::milliseconds> peer_epoch_;
	std::optional<PolicyReport> policy_;
	std::string last_error_, logged_error_;
};

} // namespace neuwerk::cluster
