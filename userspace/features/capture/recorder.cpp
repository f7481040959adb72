// Builds the views and the comment of each packet, and keeps the file in chunks until the client has them.
#include "features/capture/recorder.h"

#include "base/address.h"
#include "base/text.h"
#include "features/capture/pcapng.h"
#include "path/packet.h"

#include <algorithm>

namespace neuwerk::capture {

namespace {

// Puts the saved head back in front of the rewritten frame.
std::string frame_as_received(const nw_capture_record &record, std::string_view frame)
{
	std::string received(record.tag_bytes, '\0');
	received += frame;
	std::copy_n(record.received.byte, std::min(received.size(), sizeof(record.received.byte)),
		    received.begin());
	return received;
}

} // namespace

Recorder::Recorder(Request request, Origin origin) : request_(std::move(request)), origin_(std::move(origin))
{
	append(pcapng::section_block(
		"Neuwerk " + origin_.version,
		text("node=", origin_.host,
		     request_.expression.empty() ? "" : " filter=", request_.expression)));
	for (const std::string &name : request_.interfaces)
		append(pcapng::interface_block(name, request_.settings.snap_bytes));
}

void Recorder::add(const nw_capture_record &record, std::string_view frame, std::string_view rule)
{
	const auto covers = [&](const std::string &wanted) {
		return rule == wanted || rule.starts_with(wanted + '/');
	};
	if (!request_.rules.empty() && std::ranges::none_of(request_.rules, covers))
		return;
	const std::string comment = comment_of(record, rule);
	if (record.views & NW_VIEW_RECEIVED)
		add_view(record, NW_VIEW_RECEIVED, frame_as_received(record, frame), comment);
	if (record.views & NW_VIEW_SENT)
		add_view(record, NW_VIEW_SENT, frame, comment);
}

void Recorder::add_view(const nw_capture_record &record, nw_capture_view view, std::string_view frame,
			std::string_view comment)
{
	const std::uint8_t port = view == NW_VIEW_SENT ? record.egress : record.ingress;
	if (has_ended() || port >= request_.interfaces.size())
		return;
	const std::string block =
		pcapng::packet_block({.interface = port,
				      .time_ns = unix_ns(record.time_ns),
				      .data = frame.substr(0, request_.settings.snap_bytes),
				      .frame_bytes = record.received.frame_bytes,
				      .is_outbound = view == NW_VIEW_SENT,
				      .lost_packets = summary_.lost_packets - reported_losses_,
				      .comment = comment});
	if (summary_.file_bytes + block.size() + request_.interfaces.size() * trailer_bytes >
	    request_.file_bytes)
		return finish("size", record.time_ns);
	append(block);
	reported_losses_ = summary_.lost_packets;
	port_packets_[port]++;
	if (++summary_.packets == request_.packet_count)
		finish("count", record.time_ns);
}

// The rule comes last, because its name may contain blanks.
std::string Recorder::comment_of(const nw_capture_record &record, std::string_view rule) const
{
	std::string comment = text("verdict=", verdict_label(record.verdict));
	for (const auto &[key, port] : {std::pair{" in=", record.ingress}, {" out=", record.egress}})
		if (port < request_.interfaces.size())
			comment += key + request_.interfaces[port];
	if (record.external_be != 0)
		comment += text(" nat=", format_address(ipv4(NW_HOST32(record.external_be))), ':',
				NW_HOST16(record.external_port_be));
	return rule.empty() ? comment : text(comment, " rule=", rule);
}

void Recorder::add_losses(std::uint64_t packets)
{
	if (!has_ended())
		summary_.lost_packets += packets;
}

// The ports share their buffers, so the first interface has all losses.
void Recorder::finish(std::string_view reason, std::uint64_t now_ns)
{
	if (has_ended())
		return;
	summary_.reason = reason;
	const std::string totals =
		text("packets=", summary_.packets, " lost=", summary_.lost_packets, " reason=", reason);
	for (std::uint32_t port = 0; port < request_.interfaces.size(); port++)
		append(pcapng::statistics_block({port, origin_.start_unix_ns, unix_ns(now_ns),
						 port_packets_[port], port == 0 ? summary_.lost_packets : 0,
						 port == 0 ? totals : ""}));
}

std::uint64_t Recorder::unix_ns(std::uint64_t time_ns) const
{
	return origin_.start_unix_ns + time_ns - origin_.start_ns;
}

void Recorder::append(std::string_view block)
{
	if (chunks_.empty() || chunks_.back().size() + block.size() > chunk_bytes)
		chunks_.emplace_back().reserve(chunk_bytes);
	chunks_.back() += block;
	summary_.file_bytes += block.size();
}

Result<std::string> Recorder::read(std::uint64_t offset)
{
	if (offset == offset_ + offered_.size()) {
		offset_ = offset;
		offered_.clear();
		if (!chunks_.empty()) {
			offered_ = std::move(chunks_.front());
			chunks_.pop_front();
		}
	}
	if (offset != offset_)
		return fail(ErrorKind::invalid_argument,
			    text("invalid offset value: ", offset, ": expected ", offset_ + offered_.size()));
	return offered_;
}

} // namespace neuwerk::capture
