// The steps of a worker's loop.
#include "dataplane/poller/packet_loop.h"

#include "dataplane/flows/fragmenter.h"
#include "dataplane/poller/merged_frame.h"
#include "dataplane/poller/random_source.h"
#include "base/timer_grid.h"

#include <algorithm>
#include <array>
#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr int looks_per_round = 64;
// Under load: kernel notifications are read this often. Asleep: they wake us.
constexpr std::uint64_t rare_ns = 10'000'000;
constexpr std::uint64_t tidy_ns = 1'000'000'000;
// The ring buffer keeps frames while no poller runs. Their senders have long given up on them.
constexpr std::uint64_t copied_frame_age_max_ns = 2'000'000'000;

} // namespace

PacketLoop::PacketLoop(const LoopParts &parts) : parts_(parts) {}

void PacketLoop::expect(std::uint8_t port, Packet packet) const
{
	parts_.tracker.expect(packet.frame(), port);
	constexpr std::size_t cache_line_bytes = 64;
	const auto frame = packet.frame();
	for (std::size_t at = cache_line_bytes; at < frame.size(); at += cache_line_bytes)
		__builtin_prefetch(&frame[at]);
}

void PacketLoop::serve(DataPorts &ports, std::uint8_t port, std::span<const Packet> packets,
		       std::uint64_t now_ns)
{
	ports_ = &ports;
	for (const Packet &packet : packets)
		handle(port, packet, now_ns, now_ns);
}

void PacketLoop::advance(DataPorts &ports, std::uint64_t now_ns)
{
	ports_ = &ports;
	parts_.tracker.advance(now_ns, looks_per_round);
	if (sharing_)
		sharing_->advance(now_ns);
	serve_inspector(now_ns);
	parts_.subscribers.flush();
}

void PacketLoop::serve_background(DataPorts &ports, std::uint64_t now_ns)
{
	ports_ = &ports;
	parts_.maps.read_events();
	if (std::exchange(is_netlink_silent_, false) && held_.is_empty() && early_.count() == 0)
		next_rare_ns_ = std::min(now_ns + rare_ns, next_tidy_ns_);
	if (now_ns >= next_rare_ns_)
		serve_rarely(now_ns);
	advance(ports, now_ns);
}

void PacketLoop::serve(DataPorts &ports, std::span<const CopiedFrame> frames, std::uint64_t now_ns)
{
	ports_ = &ports;
	for (const CopiedFrame &copy : frames) {
		const nw_frame_record &record = copy.record;
		if (now_ns > record.time_ns + copied_frame_age_max_ns || record.port >= parts_.port_count) {
			count(NW_VERDICT_dropped_no_poller, {1, record.frame_bytes});
			copy.packet.drop();
		} else if (copy.merged.empty()) {
			handle_copy(record.port, copy.packet, record.frame_bytes, now_ns);
		} else {
			serve_merged(copy, now_ns);
		}
	}
}

// Unless the packet stays whole, each segment is handled as if it had arrived alone.
void PacketLoop::serve_merged(const CopiedFrame &copy, std::uint64_t now_ns)
{
	const nw_frame_record &record = copy.record;
	const auto merged = MergedFrame::parse(copy.merged, record.segment_bytes);
	if (!merged)
		return handle_copy(record.port, ports_->copy(copy.merged, record.handoff), record.frame_bytes,
				   now_ns);
	if (serve_whole(copy, *merged, now_ns))
		return;
	for (std::size_t i = 0; i < merged->count(); i++) {
		const Packet packet = ports_->allocate(merged->frame_bytes(i), record.handoff);
		if (packet.buffer)
			merged->write(i, packet.frame());
		handle_copy(record.port, packet, merged->frame_bytes(i), now_ns);
	}
}

// Linux drops a merged packet with only one segment. A capture shows the segments, with their checksums.
bool PacketLoop::serve_whole(const CopiedFrame &copy, const MergedFrame &merged, std::uint64_t now_ns)
{
	if (merged.count() == 1 || parts_.tap.is_on(now_ns))
		return false;
	const auto frame = copy.merged.first(merged.whole_bytes());
	const auto outcome =
		parts_.tracker.handle_whole(frame, copy.record.port, copy.record.segment_bytes, now_ns);
	if (!outcome)
		return false;
	if (outcome->verdict != NW_VERDICT_forwarded_by_poller || outcome->egress_port >= parts_.port_count) {
		count(outcome->verdict, {1, frame.size()});
		return true;
	}
	if (ports_->is_full(outcome->egress_port))
		flush(*ports_, outcome->egress_port);
	ports_->queue(outcome->egress_port, frame, merged.offload(frame));
	return true;
}

void PacketLoop::handle_copy(std::uint8_t port, Packet packet, std::size_t bytes, std::uint64_t now_ns)
{
	if (packet.buffer)
		return handle(port, packet, now_ns, now_ns);
	const bool fits = bytes <= std::size_t{NW_ETHERNET_BYTES} + NW_MTU_MAX_BYTES;
	count(fits ? NW_VERDICT_dropped_poller_busy : NW_VERDICT_dropped_too_big, {1, bytes});
}

void PacketLoop::handle(std::uint8_t port, Packet packet, std::uint64_t since_ns, std::uint64_t now_ns)
{
	const nw_handoff handoff = packet.handoff();
	parts_.tap.begin(packet.frame(), port, now_ns);
	const auto awaited = early_.awaited(packet.frame());
	const Outcome outcome = parts_.tracker.handle(packet.frame(), port, &handoff, now_ns);
	if (outcome.verdict == NW_VERDICT_forwarded_by_poller && outcome.egress_port < parts_.port_count) {
		parts_.tap.end(packet.frame(), outcome.verdict, outcome.egress_port);
		forward(packet, outcome);
		if (awaited)
			serve_early(*awaited, now_ns);
		return;
	}
	if (outcome.verdict == NW_VERDICT_dropped_fragment &&
	    early_.hold(packet, packet.frame(), port, since_ns))
		return;
	if (outcome.verdict == NW_VERDICT_dropped_no_next_hop && outcome.awaited_hop != 0) {
		if (const auto evicted = held_.hold({packet, since_ns, outcome.awaited_hop, port}))
			drop_held(*evicted, now_ns);
		return;
	}
	parts_.tap.end(packet.frame(), outcome.verdict);
	count(outcome.verdict, {1, packet.frame().size()});
	if (outcome.answer.type == 0 || !answer(port, packet, outcome.answer))
		packet.drop();
	if (awaited && outcome.verdict == NW_VERDICT_held_for_tls)
		serve_early(*awaited, now_ns);
}

void PacketLoop::serve_inspector(std::uint64_t now_ns)
{
	parts_.inspector.advance(now_ns);
	for (const InspectorFrame &frame : parts_.inspector.take_frames()) {
		const Traffic traffic{1, frame.bytes.size()};
		if (frame.fate == InspectorFrame::Fate::dropped) {
			parts_.tap.dropped(frame.bytes, frame.port, frame.verdict, now_ns);
			count(frame.verdict, traffic);
			continue;
		}
		const Packet packet =
			frame.port < parts_.port_count ? ports_->copy(frame.bytes, {}) : Packet{};
		if (!packet.buffer) {
			count(NW_VERDICT_dropped_poller_busy, traffic);
			continue;
		}
		if (frame.fate == InspectorFrame::Fate::released) {
			handle(frame.port, packet, now_ns, now_ns);
		} else {
			parts_.tap.generated(frame.bytes, frame.port, now_ns);
			flush(*ports_, frame.port);
			send_uncounted(frame.port, {&packet, 1});
		}
	}
}

void PacketLoop::forward(Packet packet, const Outcome &outcome)
{
	if (outcome.piece_bytes != 0)
		return forward_in_pieces(packet, outcome);
	queue(outcome.egress_port, packet);
}

// A whole burst stays queued, so that the worker sends it after it has released the lock.
void PacketLoop::queue(std::uint8_t port, Packet packet)
{
	if (ports_->is_full(port))
		flush(*ports_, port);
	ports_->queue(port, packet);
}

// The packet becomes the first piece, and the only one that is counted.
void PacketLoop::forward_in_pieces(Packet packet, const Outcome &outcome)
{
	const Pieces pieces(packet.frame(), outcome.piece_bytes);
	std::array<Packet, piece_limit> others;
	std::size_t made = 0;
	while (made + 1 < pieces.count() && made < others.size()) {
		const Packet piece = packet.another();
		if (!piece.buffer)
			break; // the receiver misses it, as if it were lost on the way
		others[made++] = piece;
		if (piece.resize(pieces.frame_bytes(made)))
			pieces.write(made, piece.frame());
	}
	const std::size_t first_bytes = pieces.frame_bytes(0);
	pieces.write(0, packet.frame().first(first_bytes));
	(void)packet.resize(first_bytes); // it was longer
	queue(outcome.egress_port, packet);
	flush(*ports_, outcome.egress_port);
	send_uncounted(outcome.egress_port, {others.data(), made});
}

// The packet becomes its own answer. False: it has no room for that.
bool PacketLoop::answer(std::uint8_t port, Packet packet, const IcmpError &error)
{
	if (!packet.resize(answer_bytes(packet.frame())))
		return false;
	write_answer(packet.frame(), error);
	parts_.tap.generated(packet.frame(), port, now_monotonic_ns());
	flush(*ports_, port);
	send_uncounted(port, {&packet, 1});
	return true;
}

// Frames beyond those that arrived, of which each is counted once. The port has nothing else queued.
void PacketLoop::send_uncounted(std::uint8_t port, std::span<const Packet> packets)
{
	for (const Packet &packet : packets) {
		if (ports_->is_full(port))
			(void)ports_->flush(port);
		ports_->queue(port, packet);
	}
	(void)ports_->flush(port);
}

void PacketLoop::flush(DataPorts &ports) const
{
	for (std::uint8_t port = 0; port < parts_.port_count; port++)
		flush(ports, port);
}

void PacketLoop::flush(DataPorts &ports, std::uint8_t port) const
{
	const Flushed flushed = ports.flush(port);
	count(NW_VERDICT_forwarded_by_poller, flushed.sent);
	count(NW_VERDICT_dropped_poller_busy, flushed.refused);
}

// All of them go through the tracker again: the one that waits for something else is held again.
void PacketLoop::serve_held(std::uint64_t now_ns)
{
	for (std::size_t left = held_.count(); left > 0; left--) {
		const HeldFrames::Held frame = held_.take_oldest();
		handle(frame.port, frame.packet, frame.since_ns, now_ns);
	}
}

void PacketLoop::drop_held(const HeldFrames::Held &frame, std::uint64_t now_ns) const
{
	parts_.tap.dropped(frame.packet.frame(), frame.port, NW_VERDICT_dropped_no_next_hop, now_ns);
	count(NW_VERDICT_dropped_no_next_hop, {1, frame.packet.frame().size()});
	frame.packet.drop();
}

// Their first fragment has left: they follow it.
void PacketLoop::serve_early(const EarlyFragments::Datagram &datagram, std::uint64_t now_ns)
{
	for (std::size_t left = early_.count(); left > 0; left--)
		if (const auto held = early_.take(datagram))
			handle(held->port, held->packet, held->since_ns, now_ns);
}

void PacketLoop::serve_rarely(std::uint64_t now_ns)
{
	next_rare_ns_ = now_ns + rare_ns;
	parts_.netlink.pump(parts_.next_hops);
	if (parts_.next_hops.resolved_count() != resolved_before_) {
		resolved_before_ = parts_.next_hops.resolved_count();
		serve_held(now_ns);
	}
	while (!held_.is_empty() && now_ns - held_.oldest().since_ns > HeldFrames::patience_ns)
		drop_held(held_.take_oldest(), now_ns);
	while (const auto late = early_.take_expired(now_ns)) {
		parts_.tap.dropped(late->packet.frame(), late->port, NW_VERDICT_dropped_fragment, now_ns);
		count(NW_VERDICT_dropped_fragment, {1, late->packet.frame().size()});
		late->packet.drop();
	}
	if (now_ns >= next_tidy_ns_) {
		next_tidy_ns_ = now_ns + tidy_ns;
		parts_.next_hops.tidy(now_ns);
	}
}

std::uint64_t PacketLoop::next_due_ns(std::uint64_t now_ns) const
{
	return std::min({on_timer_grid(now_ns + tidy_ns), parts_.tracker.next_due_ns().value_or(UINT64_MAX),
			 parts_.inspector.next_due_ns(), parts_.tracker.usage().due_ns(),
			 sharing_ ? sharing_->next_due_ns() : UINT64_MAX});
}

FlowSharing &PacketLoop::sharing()
{
	if (sharing_)
		return *sharing_;
	RandomSource random;
	const std::uint64_t high = random();
	return sharing_.emplace(parts_.tracker, parts_.inspector, high << 32 | random(), now_monotonic_ns());
}

void PacketLoop::after_sleep(const Sleep &sleep)
{
	is_netlink_silent_ =
		std::ranges::none_of(parts_.netlink.fds(), [&](int fd) { return sleep.was_woken_by(fd); });
	if (!is_netlink_silent_)
		next_rare_ns_ = 0;
}

void PacketLoop::count(nw_verdict verdict, Traffic traffic) const
{
	if (traffic.packets == 0)
		return;
	nw_verdict_count &place = parts_.maps.verdicts()[verdict];
	__atomic_fetch_add(&place.packets, traffic.packets, __ATOMIC_RELAXED);
	__atomic_fetch_add(&place.bytes, traffic.bytes, __ATOMIC_RELAXED);
}

} // namespace neuwerk::dataplane
