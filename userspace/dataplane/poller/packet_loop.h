// The steps of a worker's loop (workers.h): frames from the ports through the tracker and out again, and the
// work beside them. One worker at a time calls them, with its own queues. Only expect() and flush() need no
// lock.
#pragma once

#include "abi/verdict.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/inspector/inspector.h"
#include "dataplane/poller/data_ports.h"
#include "dataplane/poller/early_fragments.h"
#include "dataplane/poller/frame_rings.h"
#include "dataplane/poller/held_frames.h"
#include "dataplane/poller/maps.h"
#include "dataplane/poller/netlink.h"
#include "dataplane/poller/next_hops.h"
#include "dataplane/poller/packet_tap.h"
#include "dataplane/poller/sleep.h"
#include "dataplane/poller/subscribers.h"
#include "dataplane/sharing/sharing.h"

#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

class MergedFrame;

struct LoopParts {
	Maps &maps;
	Tracker &tracker;
	Inspector &inspector;
	NextHopTable &next_hops;
	Netlink &netlink;
	Subscribers &subscribers;
	PacketTap &tap;
	std::uint8_t port_count;
};

class PacketLoop {
public:
	explicit PacketLoop(const LoopParts &parts);

	// Starts to fetch what serve() will read, so that it waits less for memory under the lock.
	void expect(std::uint8_t port, Packet packet) const;
	void serve(DataPorts &ports, std::uint8_t port, std::span<const Packet> packets,
		   std::uint64_t now_ns);
	void serve(DataPorts &ports, std::span<const CopiedFrame> frames, std::uint64_t now_ns);
	void advance(DataPorts &ports, std::uint64_t now_ns); // runs the timers of flows and inspections
	void flush(DataPorts &ports) const;
	[[nodiscard]] std::uint64_t next_due_ns(std::uint64_t now_ns) const;
	[[nodiscard]] FlowSharing &sharing(); // The first call starts it.

	// Only the first worker calls these two. after_sleep() runs without the lock.
	void serve_background(DataPorts &ports, std::uint64_t now_ns);
	void after_sleep(const Sleep &sleep);

private:
	void serve_merged(const CopiedFrame &copy, std::uint64_t now_ns);
	[[nodiscard]] bool serve_whole(const CopiedFrame &copy, const MergedFrame &merged,
				       std::uint64_t now_ns);
	// Counts a frame that got no buffer.
	void handle_copy(std::uint8_t port, Packet packet, std::size_t bytes, std::uint64_t now_ns);
	// `since_ns`: when the packet arrived.
	void handle(std::uint8_t port, Packet packet, std::uint64_t since_ns, std::uint64_t now_ns);
	void forward(Packet packet, const Outcome &outcome);
	void forward_in_pieces(Packet packet, const Outcome &outcome);
	[[nodiscard]] bool answer(std::uint8_t port, Packet packet, const IcmpError &error);
	void queue(std::uint8_t port, Packet packet);
	void flush(DataPorts &ports, std::uint8_t port) const;
	void send_uncounted(std::uint8_t port, std::span<const Packet> packets);
	void serve_inspector(std::uint64_t now_ns);
	void serve_held(std::uint64_t now_ns);
	void drop_held(const HeldFrames::Held &frame, std::uint64_t now_ns) const;
	void serve_early(const EarlyFragments::Datagram &datagram, std::uint64_t now_ns);
	void serve_rarely(std::uint64_t now_ns);
	void count(nw_verdict verdict, Traffic traffic) const;

	LoopParts parts_;
	DataPorts *ports_ = nullptr; // of the calling worker
	std::optional<FlowSharing> sharing_;
	HeldFrames held_;
	EarlyFragments early_;
	std::uint64_t resolved_before_ = 0;
	std::uint64_t next_rare_ns_ = 0;
	std::uint64_t next_tidy_ns_ = 0;
	bool is_netlink_silent_ = false; // The last sleep has shown that netlink has nothing.
};

} // namespace neuwerk::dataplane
