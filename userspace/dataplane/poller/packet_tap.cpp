// Selects packets with the same steps as bpf/capture.h, and writes them to the poller's ring.
#include "dataplane/poller/packet_tap.h"

#include "base/clock.h"
#include "base/log.h"
#include "dataplane/flows/flow_plan.h"
#include "dataplane/flows/hairpin.h"

#include "path/capture.h"
#include "path/ipv6.h"
#include "path/quote.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

void copy_head(PacketTap::Frame frame, nw_capture_head &head)
{
	head.frame_bytes = static_cast<__u32>(frame.size());
	std::copy_n(frame.begin(), std::min(frame.size(), sizeof(head.byte)), head.byte);
}

// Returns false if the frame has no complete tuple.
bool parse_head(nw_capture_head &head, const nw_port &port, nw_packet &packet)
{
	const __u32 bytes = std::min<__u32>(head.frame_bytes, sizeof(head.byte));
	const nw_cursor cursor{head.byte, head.byte + bytes, head.frame_bytes - bytes};
	nw_verdict verdict = nw_parse(cursor, port.mac, port.zone, &packet);
	if (verdict == NW_VERDICT_dropped_ipv6)
		verdict = nw_read_ipv6(cursor, port.mac, &packet);
	if (verdict == NW_VERDICT_dropped_fragment || verdict == NW_VERDICT_dropped_ip_options)
		return !nw_is_later_fragment(&packet);
	return verdict == NW_UNDECIDED;
}

// The dry run cannot decide on a hairpin. The flow of a forward's target lacks the client's inside address,
// so its packets get the rule of the client's flow.
std::optional<FlowRule> rule_of_hairpin(const DataplaneMemory &memory, const FlowTable &table,
					const nw_flow_line &flow)
{
	if (!(flow.zone & NW_FLOW_INBOUND))
		return rule_of(memory, flow);
	const auto client = find_hairpin_peer(table, flow, *memory.config);
	return client ? rule_of(memory, client->line) : std::nullopt;
}

} // namespace

PacketTap::PacketTap(const std::string &run_directory, const DataplaneMemory &memory, const Tracker &tracker)
    : memory_(memory), tracker_(tracker), scratch_(std::make_unique<nw_capture_scratch>())
{
	if (auto ring = PollerRing::open(run_directory, PollerRing::Role::writer)) {
		ring_ = std::move(*ring);
		until_ns_ = &ring_->control().until_ns;
	} else {
		log::warning("captures will lack the packets of this poller: " + ring.error().what);
	}
}

PacketTap::~PacketTap() = default;

void PacketTap::save(Frame frame, std::uint8_t ingress)
{
	scratch_->record = {.ingress = ingress};
	copy_head(frame, scratch_->record.received);
}

void PacketTap::emit(Frame frame, unsigned verdict, std::uint8_t egress)
{
	nw_capture_control &control = ring_->control();
	nw_capture_record &record = scratch_->record;
	if (!nw_wants_verdict(&control.settings, verdict))
		return;
	record.verdict = static_cast<__u8>(verdict);
	record.egress = egress;
	copy_head(frame, scratch_->sent);
	record.views = nw_select_views(&control.settings, scratch_.get());
	if (!record.views)
		return;
	record.generation = nw_load(&memory_.active->generation);
	find_flow(record);
	record.copied_bytes = std::min(scratch_->sent.frame_bytes, nw_load(&control.settings.snap_bytes));
	record.time_ns =
		static_cast<__u64>(std::chrono::nanoseconds(SystemClock().now().time_since_epoch()).count());
	record.lost_packets = nw_load(&control.lost_packets);
	if (!ring_->write(record, frame))
		nw_store(&control.lost_packets, record.lost_packets + nw_view_count(record.views));
}

void PacketTap::find_flow(nw_capture_record &record) const
{
	nw_packet packet{};
	if (record.ingress >= NW_PORT_LIMIT ||
	    !parse_head(record.received, memory_.config->port[record.ingress], packet))
		return;
	record.tuple = packet.tuple;
	const bool has_quote = nw_is_icmp_error(&packet) && nw_quoted_answer(&packet, &record.tuple);
	const auto flow = tracker_.table().find(record.tuple);
	if (!flow) {
		record.tuple_kind = has_quote ? NW_TUPLE_NONE : NW_TUPLE_PACKET;
		record.icmp_type = packet.icmp_type;
		record.icmp_code = packet.icmp_code;
		return;
	}
	nw_capture_note_flow(&record, &flow->line, memory_.config);
	const auto outbound = tracker_.table().find(nw_outbound_tuple(&flow->line));
	if (!outbound)
		return;
	const auto rule = outbound->line.zone & NW_FLOW_HAIRPIN
				  ? rule_of_hairpin(memory_, tracker_.table(), outbound->line)
				  : tracker_.tls_rules().of(outbound->index);
	if (rule) {
		record.has_rule = true;
		record.generation = rule->generation;
		record.group = rule->group;
		record.rule = rule->rule;
	}
}

} // namespace neuwerk::dataplane
