// Remembers what was reported of each long flow, and subtracts it.
#include "features/logs/records/flow_meter.h"

#include "path/packet.h"

#include <cstring>

namespace neuwerk::logs {

namespace {

constexpr std::uint64_t ethernet_header_bytes = 14;
constexpr std::uint64_t unseen_scan_limit_count = 3; // Until then, the flow's end may still arrive.
constexpr std::string_view meter_format_line = "neuwerk ipfix flows 1\n";

// Collectors expect the ICMP type and code in the destination port.
void set_echo_type(Translation &headers, bool is_request)
{
	const int reply = headers.protocol == NW_PROTOCOL_ICMP ? NW_ICMP_ECHO_REPLY : NW_ICMPV6_ECHO_REPLY;
	headers.source.port = headers.post_source.port = 0;
	headers.destination.port = headers.post_destination.port =
		static_cast<std::uint16_t>((is_request ? nw_echo_request(headers.protocol) : reply) << 8);
}

bool is_below(const telemetry::Totals &now, const telemetry::Totals &before)
{
	return now.packets < before.packets || now.frame_bytes < before.frame_bytes;
}

} // namespace

FlowMeter::Key FlowMeter::key_of(const FlowReading &flow)
{
	return {flow.inside.address, flow.remote.address, flow.inside.port,
		flow.remote.port,    flow.external.port,  flow.protocol};
}

void FlowMeter::report(const FlowReading &flow, Reported before, EndReason reason) const
{
	if (is_below(flow.out, before.out) || is_below(flow.in, before.in))
		before = {}; // Another flow has the same addresses and ports.
	const std::int64_t start_ms = before.until_ms != 0 ? before.until_ms : flow.start_ms;
	const auto emit = [&](Translation headers, const telemetry::Totals &now,
			      const telemetry::Totals &then, bool is_from_initiator) {
		const std::uint64_t packets = now.packets - then.packets,
				    bytes = now.frame_bytes - then.frame_bytes;
		if (nw_is_icmp(flow.protocol))
			set_echo_type(headers, is_from_initiator);
		if (packets > 0)
			emit_({headers, packets, bytes - std::min(bytes, packets * ethernet_header_bytes),
			       start_ms, std::max(start_ms, flow.last_packet_ms), reason, is_from_initiator});
	};
	emit(flow.outbound_headers(), flow.out, before.out, !flow.is_inbound);
	emit(flow.inbound_headers(), flow.in, before.in, flow.is_inbound);
}

void FlowMeter::on_start(const FlowReading &flow)
{
	const std::scoped_lock lock(mutex_);
	// The end of an earlier flow was lost, unless a scan has overtaken this event. Times have an error of
	// a tick.
	constexpr std::int64_t tolerance_ms = 3000;
	if (const auto found = reported_.find(key_of(flow));
	    found != reported_.end() && found->second.until_ms + tolerance_ms < flow.start_ms)
		reported_.erase(found);
}

void FlowMeter::on_end(const FlowReading &flow, EndReason reason)
{
	const std::scoped_lock lock(mutex_);
	const auto earlier = reported_.extract(key_of(flow));
	report(flow, earlier ? earlier.mapped() : Reported(), reason);
	if (is_scanning_ && ended_in_scan_.size() < flow_limit_count)
		ended_in_scan_.insert(key_of(flow));
}

void FlowMeter::begin_scan()
{
	const std::scoped_lock lock(mutex_);
	is_scanning_ = true;
}

void FlowMeter::on_open(const FlowReading &flow)
{
	const Key key = key_of(flow);
	const std::scoped_lock lock(mutex_);
	const bool may_have_ended = ended_in_scan_.size() == flow_limit_count || ended_in_scan_.contains(key);
	if (!reported_.contains(key) && (may_have_ended || reported_.size() >= flow_limit_count))
		return;
	Reported &before = reported_[key];
	// A flow that is being removed may lack the totals of one direction.
	if (flow.in.packets == 0 && before.in.packets != 0)
		return;
	report(flow, before, EndReason::active_timeout);
	before = {flow.out, flow.in, std::max(flow.start_ms, flow.last_packet_ms)};
}

void FlowMeter::end_scan(bool is_complete)
{
	const std::scoped_lock lock(mutex_);
	is_scanning_ = false;
	ended_in_scan_.clear();
	for (auto each = reported_.begin(); is_complete && each != reported_.end();)
		each = each->second.scans_since_seen++ >= unseen_scan_limit_count ? reported_.erase(each)
										  : std::next(each);
}

std::string FlowMeter::save() const
{
	std::string out(meter_format_line);
	const std::scoped_lock lock(mutex_);
	for (const auto &[key, reported] : reported_) {
		const Saved entry{key, reported};
		out.append(reinterpret_cast<const char *>(&entry), sizeof entry);
	}
	return out;
}

void FlowMeter::restore(std::string_view saved)
{
	if (!saved.starts_with(meter_format_line))
		return;
	saved.remove_prefix(meter_format_line.size());
	const std::scoped_lock lock(mutex_);
	for (Saved entry{}; saved.size() >= sizeof entry && reported_.size() < flow_limit_count;
	     saved.remove_prefix(sizeof entry)) {
		std::memcpy(&entry, saved.data(), sizeof entry);
		reported_[entry.key] = entry.reported;
	}
}

} // namespace neuwerk::logs
