// Encodes frame payloads. The first byte gives the type, and large messages are compressed with zstd.
#include "cluster/fabric/messenger.h"

#include "base/compression.h"
#include "base/text.h"

namespace neuwerk::fabric {

namespace {

constexpr char packet_mark = 0, message_mark = 1, compressed_mark = 2;
constexpr std::size_t compressed_from_bytes = 256;
// Packet loss alone rarely causes this many late acks in a row.
constexpr unsigned late_acks_of_one = 2, late_acks_of_all = 4;

std::string pack(const wire::Message &message, bool compresses)
{
	const std::string bytes = message.SerializeAsString();
	if (compresses && bytes.size() >= compressed_from_bytes) {
		std::string packed = compressed_mark + zstd::compress(bytes, zstd::Level::fast);
		if (packed.size() <= bytes.size())
			return packed;
	}
	return message_mark + bytes;
}

std::optional<std::string> inflate(std::string_view packed)
{
	auto bytes = zstd::decompress_at_most(packed, frame_limit_bytes);
	return bytes ? std::optional(std::move(*bytes)) : std::nullopt;
}

} // namespace

Messenger::Content Messenger::unpack(std::string_view plain)
{
	if (plain.empty())
		return {};
	std::string_view rest = plain.substr(1);
	if (plain[0] == packet_mark)
		return rest;
	const auto inflated = plain[0] == compressed_mark ? inflate(rest) : std::nullopt;
	if (inflated)
		rest = *inflated;
	wire::Message message;
	if ((inflated || plain[0] == message_mark) &&
	    message.ParseFromArray(rest.data(), static_cast<int>(rest.size())))
		return message;
	return {};
}

Route Messenger::route_to(const Recipient &to, std::size_t plain_bytes) const
{
	if (question_ && question_->from == to.node && question_->route.way == TransportKind::stream)
		return question_->route;
	const auto late = late_acks_.find(to.node);
	const bool is_datagram = context_.settings.uses_datagrams &&
				 plain_bytes + frame_overhead_bytes <= datagram_limit_bytes &&
				 late_ack_count_ < late_acks_of_all &&
				 (late == late_acks_.end() || late->second < late_acks_of_one);
	return {to.endpoint, is_datagram ? TransportKind::datagram : TransportKind::stream};
}

void Messenger::send_packet(const Recipient &to, std::string_view packet, std::optional<TransportKind> way)
{
	const std::string plain = text(packet_mark, packet);
	const bool is_chosen = way && context_.settings.uses_datagrams;
	sessions_.send(to.node, is_chosen ? Route{to.endpoint, *way} : route_to(to, plain.size()), plain);
}

void Messenger::send(const Recipient &to, wire::Message message, bool is_compressible)
{
	message.set_wall_ms(context_.host.wall_ms());
	const std::string plain = pack(message, is_compressible && context_.settings.compresses);
	sessions_.send(to.node, route_to(to, plain.size()), plain);
}

void Messenger::send_direct(const Recipient &to, std::string bytes)
{
	wire::Message message;
	message.set_direct(std::move(bytes));
	sessions_.send(to.node, {to.endpoint, TransportKind::stream}, pack(message, false));
}

void Messenger::answer(wire::Message message, bool is_compressible)
{
	send({question_->from, question_->route.endpoint}, std::move(message), is_compressible);
}

void Messenger::greet(const Recipient &to)
{
	sessions_.greet(to.node, route_to(to, 0));
}

void Messenger::begin_question(NodeId from, const Route &route)
{
	question_ = {from, route};
}

void Messenger::end_question()
{
	question_.reset();
}

void Messenger::note_ack()
{
	if (question_->route.way == TransportKind::stream) {
		++late_acks_[question_->from];
		++late_ack_count_;
	} else {
		late_acks_[question_->from] = 0;
		late_ack_count_ = 0;
	}
}

std::optional<bool> Messenger::answers_datagrams(NodeId node) const
{
	const auto late = late_acks_.find(node);
	if (late == late_acks_.end() || (late->second != 0 && late->second < late_acks_of_one))
		return std::nullopt;
	return late->second == 0;
}

void Messenger::forget(NodeId node)
{
	late_acks_.erase(node);
}

} // namespace neuwerk::fabric
