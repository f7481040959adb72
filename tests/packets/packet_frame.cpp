// Converts packets between fields and bytes.
#include "packet_text.h"

#include "path/packet.h"

#include <algorithm>
#include <charconv>
#include <optional>

namespace neuwerk::packets {

namespace {

using Bytes = std::vector<std::uint8_t>;

constexpr std::uint16_t dont_fragment = 0x4000;

Result<std::uint16_t> value_of(const std::string &text, const Names &names)
{
	if (text.starts_with('$')) {
		const auto bound = names.find(text);
		if (bound == names.end())
			return fail(ErrorKind::invalid_argument, text + " is not bound yet");
		return bound->second;
	}
	std::uint16_t value = 0;
	const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
	if (error != std::errc() || end != text.data() + text.size())
		return fail(ErrorKind::invalid_argument, "neither a name nor a number up to 65535: " + text);
	return value;
}

std::uint32_t sum_of(std::span<const std::uint8_t> bytes, std::uint32_t sum = 0)
{
	for (std::size_t i = 0; i + 1 < bytes.size(); i += 2)
		sum += static_cast<std::uint32_t>(bytes[i] << 8 | bytes[i + 1]);
	if (bytes.size() & 1)
		sum += static_cast<std::uint32_t>(bytes.back() << 8);
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return sum;
}

void put16(std::uint8_t *at, std::uint32_t value)
{
	at[0] = static_cast<std::uint8_t>(value >> 8);
	at[1] = static_cast<std::uint8_t>(value);
}

std::uint16_t get16(const std::uint8_t *at)
{
	return static_cast<std::uint16_t>(at[0] << 8 | at[1]);
}

std::uint8_t payload_byte(std::size_t position)
{
	return static_cast<std::uint8_t>(position * 7 + 1);
}

// Returns the offset of the checksum after the IP header, or 0 if there is none.
std::size_t checksum_at(const PacketText &packet)
{
	if (packet.offset_bytes || !packet.has_checksum)
		return 0;
	return packet.protocol == NW_PROTOCOL_TCP    ? 16
	       : packet.protocol == NW_PROTOCOL_UDP  ? 6
	       : packet.protocol == NW_PROTOCOL_ICMP ? 2
						     : 0;
}

// The pseudo header of TCP and UDP; ICMP has none.
std::uint32_t pseudo_sum(const std::uint8_t *ip, std::size_t layer4_bytes)
{
	if (ip[9] == NW_PROTOCOL_ICMP)
		return 0;
	return sum_of({ip + 12, 8}) + ip[9] + static_cast<std::uint32_t>(layer4_bytes);
}

Result<Bytes> datagram_of(const PacketText &packet, const Names &names);

// Layer 4 with a checksum of zero.
Result<Bytes> layer4_of(const PacketText &packet, const Names &names)
{
	auto source = value_of(packet.source_port, names);
	auto destination = value_of(packet.destination_port, names);
	if (!source || !destination)
		return std::unexpected(!source ? source.error() : destination.error());
	Bytes bytes(packet.header_bytes());
	if (!packet.offset_bytes && packet.protocol == NW_PROTOCOL_ICMP) {
		bytes[0] = packet.icmp_type;
		bytes[1] = packet.icmp_code;
		put16(&bytes[4], packet.icmp_type == NW_ICMP_ECHO_REPLY ? *destination : *source);
		put16(&bytes[6], packet.mtu_bytes);
	} else if (!packet.offset_bytes &&
		   (packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP)) {
		put16(&bytes[0], *source);
		put16(&bytes[2], *destination);
		if (packet.protocol == NW_PROTOCOL_UDP) {
			put16(&bytes[4], NW_UDP_BYTES + std::uint32_t{packet.payload_bytes});
		} else {
			bytes[12] = 5 << 4;
			bytes[13] = packet.tcp_flags;
		}
	}
	for (std::size_t i = 0; i < packet.payload_bytes; i++)
		bytes.push_back(payload_byte(i));
	for (const PacketText &quoted : packet.quoted) {
		auto about = NW_TRY(datagram_of(quoted, names));
		const std::size_t ip_bytes = NW_IPV4_MIN_BYTES + quoted.ip_options.size();
		about.resize(ip_bytes + quoted.visible_bytes());
		bytes.insert(bytes.end(), about.begin(), about.end());
	}
	return bytes;
}

Result<Bytes> datagram_of(const PacketText &packet, const Names &names)
{
	auto layer4 = layer4_of(packet, names);
	const auto identification = value_of(packet.identification, names);
	if (!layer4 || !identification)
		return std::unexpected(!layer4 ? layer4.error() : identification.error());
	Bytes ip(NW_IPV4_MIN_BYTES);
	ip.insert(ip.end(), packet.ip_options.begin(), packet.ip_options.end());
	ip[0] = static_cast<std::uint8_t>(0x40 | ip.size() / 4);
	put16(&ip[2], static_cast<std::uint32_t>(ip.size() + layer4->size()));
	put16(&ip[4], *identification);
	const std::uint32_t place = packet.offset_bytes / 8u | (packet.has_more ? NW_FRAGMENT_MORE : 0);
	put16(&ip[6], place ? place : dont_fragment);
	ip[8] = static_cast<std::uint8_t>(packet.ttl);
	ip[9] = packet.protocol;
	put16(&ip[12], packet.source >> 16);
	put16(&ip[14], packet.source);
	put16(&ip[16], packet.destination >> 16);
	put16(&ip[18], packet.destination);
	put16(&ip[10], ~sum_of(ip) + (packet.has_right_ip_checksum ? 0 : 1));
	if (const std::size_t at = checksum_at(packet)) {
		std::uint32_t sum = ~sum_of(*layer4, pseudo_sum(ip.data(), layer4->size())) & 0xffff;
		if (packet.protocol == NW_PROTOCOL_UDP && sum == 0)
			sum = 0xffff;
		put16(&(*layer4)[at], sum + (packet.has_right_checksum ? 0 : 1));
	}
	ip.insert(ip.end(), layer4->begin(), layer4->end());
	return ip;
}

// An error whose body begins like an IPv4 packet; payload_byte(0) does not.
bool is_quote(const PacketText &packet, std::span<const std::uint8_t> body)
{
	return packet.protocol == NW_PROTOCOL_ICMP && packet.icmp_type != NW_ICMP_ECHO_REQUEST &&
	       packet.icmp_type != NW_ICMP_ECHO_REPLY && !body.empty() && body[0] >> 4 == 4;
}

void read_header(std::span<const std::uint8_t> layer4, PacketText &packet)
{
	if (packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP) {
		packet.source_port = std::to_string(get16(&layer4[0]));
		packet.destination_port = std::to_string(get16(&layer4[2]));
		if (packet.protocol == NW_PROTOCOL_UDP)
			packet.has_checksum = get16(&layer4[6]) != 0;
		else if (layer4.size() >= 14)
			packet.tcp_flags = layer4[13];
	} else if (packet.protocol == NW_PROTOCOL_ICMP) {
		packet.icmp_type = layer4[0];
		packet.icmp_code = layer4[1];
		(packet.icmp_type == NW_ICMP_ECHO_REPLY ? packet.destination_port : packet.source_port) =
			std::to_string(get16(&layer4[4]));
		if (packet.icmp_type != NW_ICMP_ECHO_REPLY && packet.icmp_type != NW_ICMP_ECHO_REQUEST)
			packet.mtu_bytes = get16(&layer4[6]);
	}
}

// The fields of an IPv4 packet, ports as numbers. Fewer bytes than its header promises: it is quoted.
std::optional<PacketText> packet_of(std::span<const std::uint8_t> ip)
{
	if (ip.size() < NW_IPV4_MIN_BYTES || ip[0] >> 4 != 4)
		return {};
	const std::size_t ip_bytes = (ip[0] & 15) * std::size_t{4};
	const std::size_t total_bytes = get16(&ip[2]);
	if (ip_bytes < NW_IPV4_MIN_BYTES || ip_bytes > ip.size() || total_bytes < ip_bytes)
		return {};
	const auto layer4 = ip.subspan(ip_bytes, std::min(total_bytes, ip.size()) - ip_bytes);
	PacketText packet;
	packet.source = static_cast<std::uint32_t>(get16(&ip[12])) << 16 | get16(&ip[14]);
	packet.destination = static_cast<std::uint32_t>(get16(&ip[16])) << 16 | get16(&ip[18]);
	packet.ttl = ip[8];
	packet.protocol = ip[9];
	packet.identification = std::to_string(get16(&ip[4]));
	packet.offset_bytes = static_cast<std::uint16_t>((get16(&ip[6]) & NW_FRAGMENT_OFFSET) * 8);
	packet.has_more = get16(&ip[6]) & NW_FRAGMENT_MORE;
	packet.ip_options.assign(ip.begin() + NW_IPV4_MIN_BYTES, ip.begin() + static_cast<long>(ip_bytes));
	packet.has_right_ip_checksum = sum_of(ip.first(ip_bytes)) == 0xffff;
	const std::size_t whole_bytes = total_bytes - ip_bytes;
	if (whole_bytes < packet.header_bytes() ||
	    layer4.size() < std::min<std::size_t>(packet.header_bytes(), 8))
		return {};
	packet.payload_bytes = static_cast<std::uint16_t>(whole_bytes - packet.header_bytes());
	packet.quoted_bytes = static_cast<std::uint16_t>(layer4.size());
	if (packet.offset_bytes)
		return packet;
	read_header(layer4, packet);
	if (layer4.size() == whole_bytes && whole_bytes >= 8 && is_quote(packet, layer4.subspan(8)))
		if (auto quoted = packet_of(layer4.subspan(8))) {
			packet.quoted.push_back(std::move(*quoted));
			packet.payload_bytes = 0;
		}
	if (checksum_at(packet) && layer4.size() >= packet.header_bytes()) {
		Bytes whole(layer4.begin(), layer4.end());
		while (whole.size() < whole_bytes)
			whole.push_back(payload_byte(whole.size() - packet.header_bytes()));
		packet.has_right_checksum = sum_of(whole, pseudo_sum(ip.data(), whole_bytes)) == 0xffff;
	}
	return packet;
}

std::optional<PacketText> packet_in(std::span<const std::uint8_t> frame)
{
	if (frame.size() < NW_ETHERNET_BYTES || get16(&frame[12]) != NW_ETHERTYPE_IPV4)
		return {};
	return packet_of(frame.subspan(NW_ETHERNET_BYTES));
}

} // namespace

Result<Bytes> frame_of(const PacketText &packet, const Names &names, const Mac &destination,
		       const Mac &source)
{
	auto datagram = NW_TRY(datagram_of(packet, names));
	Bytes frame(destination.begin(), destination.end());
	frame.insert(frame.end(), source.begin(), source.end());
	if (packet.has_vlan)
		frame.insert(frame.end(), {0x81, 0x00, 0x00, 0x05});
	frame.insert(frame.end(), {0x08, 0x00});
	frame.insert(frame.end(), datagram.begin(), datagram.end());
	return frame;
}

std::string line_of(std::span<const std::uint8_t> frame)
{
	const auto packet = packet_in(frame);
	return packet ? line_of(*packet, {}) : "not IPv4, " + std::to_string(frame.size()) + " bytes";
}

void bind_names(const PacketText &packet, std::span<const std::uint8_t> frame, Names &names)
{
	const auto seen = packet_in(frame);
	if (!seen)
		return;
	const auto bind = [&](const std::string &name, const std::string &value) {
		if (name.starts_with('$'))
			names.emplace(name, static_cast<std::uint16_t>(std::stoul(value)));
	};
	const auto bind_all = [&](const PacketText &written, const PacketText &read) {
		bind(written.source_port, read.source_port);
		bind(written.destination_port, read.destination_port);
		bind(written.identification, read.identification);
	};
	bind_all(packet, *seen);
	if (!packet.quoted.empty() && !seen->quoted.empty())
		bind_all(packet.quoted.front(), seen->quoted.front());
}

} // namespace neuwerk::packets
