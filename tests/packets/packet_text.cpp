// Packets between lines and their fields.
#include "packet_text.h"

#include "path/packet.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <iomanip>
#include <sstream>

namespace neuwerk::packets {

namespace {

constexpr struct {
	const char *name;
	std::uint8_t bit;
} tcp_flag_names[] = {{"SYN", 0x02}, {"FIN", 0x01}, {"RST", 0x04},
		      {"PSH", 0x08}, {"ACK", 0x10}, {"URG", 0x20}};

std::string dotted(std::uint32_t address)
{
	std::string text;
	for (int shift = 24; shift >= 0; shift -= 8)
		text += std::to_string(address >> shift & 255) + (shift ? "." : "");
	return text;
}

Result<std::uint32_t> number(std::string_view text, std::uint32_t limit)
{
	std::uint32_t value = 0;
	const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
	if (error != std::errc() || end != text.data() + text.size() || value > limit)
		return fail(ErrorKind::invalid_argument,
			    "not a number up to " + std::to_string(limit) + ": " + std::string(text));
	return value;
}

Result<std::uint32_t> address_of(std::string_view text)
{
	std::uint32_t address = 0;
	std::istringstream parts{std::string(text)};
	std::string part;
	int count = 0;
	while (std::getline(parts, part, '.')) {
		auto octet = number(part, 255);
		if (!octet)
			return octet;
		address = address << 8 | *octet;
		count++;
	}
	if (count != 4)
		return fail(ErrorKind::invalid_argument, "not an IPv4 address: " + std::string(text));
	return address;
}

Result<> read_end(std::string_view text, std::uint32_t &address, std::string &port)
{
	const auto colon = text.find(':');
	auto parsed = address_of(text.substr(0, colon));
	if (!parsed)
		return std::unexpected(parsed.error());
	address = *parsed;
	if (colon != std::string_view::npos)
		port = text.substr(colon + 1);
	return {};
}

Result<> read_icmp(const std::string &word, PacketText &packet)
{
	if (word == "echo-request")
		packet.icmp_type = NW_ICMP_ECHO_REQUEST;
	else if (word == "echo-reply")
		packet.icmp_type = NW_ICMP_ECHO_REPLY;
	else {
		const auto slash = word.find('/');
		auto type = number(word.substr(0, slash), 255);
		auto code = number(slash == std::string::npos ? "x" : word.substr(slash + 1), 255);
		if (!type || !code)
			return fail(ErrorKind::invalid_argument, "not an ICMP type/code: " + word);
		packet.icmp_type = static_cast<std::uint8_t>(*type);
		packet.icmp_code = static_cast<std::uint8_t>(*code);
	}
	return {};
}

Result<> read_flags(const std::string &word, PacketText &packet)
{
	std::istringstream flags(word);
	std::string flag;
	while (std::getline(flags, flag, ',')) {
		const auto *known =
			std::ranges::find_if(tcp_flag_names, [&](auto &each) { return flag == each.name; });
		if (known == std::end(tcp_flag_names))
			return fail(ErrorKind::invalid_argument, "not a TCP flag: " + flag);
		packet.tcp_flags |= known->bit;
	}
	return {};
}

// What a header of layer 4 says is left out where there is none: in a later fragment, behind a short quote.
Result<> read_protocol(std::istringstream &words, PacketText &packet)
{
	std::string name, detail;
	words >> name >> std::ws;
	const int next = words.peek();
	if (name == "udp") {
		packet.protocol = NW_PROTOCOL_UDP;
		return {};
	}
	if (name == "tcp") {
		packet.protocol = NW_PROTOCOL_TCP;
		if (std::isupper(next))
			words >> detail;
		return read_flags(detail, packet);
	}
	if (name == "icmp") {
		packet.protocol = NW_PROTOCOL_ICMP;
		if (next != 'e' && !std::isdigit(next))
			return {};
		words >> detail;
		return read_icmp(detail, packet);
	}
	words >> detail;
	auto protocol = number(detail, 255);
	if (name != "proto" || !protocol)
		return fail(ErrorKind::invalid_argument, "not a protocol: " + name + " " + detail);
	packet.protocol = static_cast<std::uint8_t>(*protocol);
	return {};
}

Result<> read_ip_options(const std::string &hex, PacketText &packet)
{
	for (std::size_t i = 0; i < hex.size(); i += 2) {
		unsigned value = 0;
		const auto *end = hex.data() + std::min(i + 2, hex.size());
		if (std::from_chars(hex.data() + i, end, value, 16).ptr != hex.data() + i + 2)
			return fail(ErrorKind::invalid_argument, "not bytes in hexadecimal: " + hex);
		packet.ip_options.push_back(static_cast<std::uint8_t>(value));
	}
	if (packet.ip_options.empty() || packet.ip_options.size() % 4 || packet.ip_options.size() > 40)
		return fail(ErrorKind::invalid_argument, "IP options are 4, 8, … or 40 bytes, not " +
								 std::to_string(packet.ip_options.size()) +
								 ": " + hex);
	return {};
}

constexpr struct {
	const char *name;
	std::uint16_t limit;
	std::uint16_t PacketText::*field;
} number_options[] = {{"ttl", 255, &PacketText::ttl},
		      {"payload", 65507, &PacketText::payload_bytes},
		      {"offset", 65528, &PacketText::offset_bytes},
		      {"mtu", 65535, &PacketText::mtu_bytes},
		      {"quoted", 65515, &PacketText::quoted_bytes}};

Result<> read_option(const std::string &option, const std::string &value, PacketText &packet)
{
	if (option == "ip-options")
		return read_ip_options(value, packet);
	if (option == "id" && !value.empty()) {
		packet.identification = value;
		return {};
	}
	if (option == "ip-checksum" && value == "wrong") {
		packet.has_right_ip_checksum = false;
		return {};
	}
	if (option == "checksum" && (value == "none" || value == "wrong")) {
		(value == "none" ? packet.has_checksum : packet.has_right_checksum) = false;
		return {};
	}
	const auto *known =
		std::ranges::find_if(number_options, [&](auto &each) { return option == each.name; });
	if (known == std::end(number_options))
		return fail(ErrorKind::invalid_argument, "not an option: " + option + " " + value);
	const auto parsed = number(value, known->limit);
	if (!parsed)
		return std::unexpected(parsed.error());
	packet.*known->field = static_cast<std::uint16_t>(*parsed);
	if (option == "offset" && *parsed % 8)
		return fail(ErrorKind::invalid_argument,
			    "a fragment begins at a multiple of 8, not at " + value);
	return {};
}

Result<> read_options(std::istringstream &words, PacketText &packet)
{
	std::string option, value;
	while (words >> option) {
		if (option == "more") {
			packet.has_more = true;
		} else if (option == "vlan") {
			packet.has_vlan = true;
		} else if (option == "about") {
			std::getline(words, value);
			auto quoted = read_packet(value);
			if (!quoted)
				return std::unexpected(quoted.error());
			packet.quoted.push_back(std::move(*quoted));
		} else {
			value.clear();
			words >> value;
			if (auto outcome = read_option(option, value, packet); !outcome)
				return outcome;
		}
	}
	return {};
}

std::string flags_of(std::uint8_t flags)
{
	std::string text;
	for (const auto &each : tcp_flag_names)
		if (flags & each.bit)
			text += (text.empty() ? " " : ",") + std::string(each.name);
	return text;
}

std::string protocol_of(const PacketText &packet)
{
	switch (packet.protocol) {
	case NW_PROTOCOL_TCP:
		return " tcp" + (packet.visible_bytes() < 14 ? "" : flags_of(packet.tcp_flags));
	case NW_PROTOCOL_UDP:
		return " udp";
	case NW_PROTOCOL_ICMP:
		if (packet.offset_bytes)
			return " icmp";
		if (packet.icmp_type == NW_ICMP_ECHO_REQUEST)
			return " icmp echo-request";
		if (packet.icmp_type == NW_ICMP_ECHO_REPLY)
			return " icmp echo-reply";
		return " icmp " + std::to_string(packet.icmp_type) + "/" + std::to_string(packet.icmp_code);
	default:
		return " proto " + std::to_string(packet.protocol);
	}
}

std::string options_of(const PacketText &packet, const std::string &identification)
{
	const auto numbered = [](const char *name, std::uint16_t value) {
		return value ? std::string(name) + std::to_string(value) : std::string();
	};
	std::string text = packet.ttl == 64 ? "" : " ttl " + std::to_string(packet.ttl);
	text += identification == "0" ? "" : " id " + identification;
	text += numbered(" offset ", packet.offset_bytes);
	text += packet.has_more ? " more" : "";
	text += numbered(" mtu ", packet.mtu_bytes) + numbered(" payload ", packet.payload_bytes);
	if (!packet.ip_options.empty()) {
		std::ostringstream hex;
		for (const std::uint8_t byte : packet.ip_options)
			hex << std::hex << std::setw(2) << std::setfill('0') << int{byte};
		text += " ip-options " + hex.str();
	}
	text += packet.has_checksum ? "" : " checksum none";
	text += packet.has_right_ip_checksum ? "" : " BAD IP CHECKSUM";
	text += packet.has_right_checksum ? "" : " BAD CHECKSUM";
	return text;
}

} // namespace

std::uint16_t PacketText::header_bytes() const
{
	if (offset_bytes)
		return 0;
	return protocol == NW_PROTOCOL_TCP                                   ? NW_TCP_MIN_BYTES
	       : protocol == NW_PROTOCOL_UDP || protocol == NW_PROTOCOL_ICMP ? NW_UDP_BYTES
									     : 4;
}

std::uint16_t PacketText::visible_bytes() const
{
	return std::min<std::uint16_t>(quoted_bytes, header_bytes() + payload_bytes);
}

Result<PacketText> read_packet(std::string_view line)
{
	PacketText packet;
	std::istringstream words{std::string(line)};
	std::string source, destination;
	words >> source >> destination;
	for (auto outcome : {read_end(source, packet.source, packet.source_port),
			     read_end(destination, packet.destination, packet.destination_port),
			     read_protocol(words, packet), read_options(words, packet)})
		if (!outcome)
			return fail(ErrorKind::invalid_argument,
				    outcome.error().what + " in: " + std::string(line));
	return packet;
}

std::string line_of(const PacketText &packet, const Names &names)
{
	const auto known = [&](const std::string &value) {
		const auto bound = names.find(value);
		return bound == names.end() ? value : std::to_string(bound->second);
	};
	const auto end = [&](std::uint32_t address, const std::string &port) {
		return dotted(address) + (known(port) == "0" || packet.offset_bytes ? "" : ":" + known(port));
	};
	std::string line = end(packet.source, packet.source_port) + " " +
			   end(packet.destination, packet.destination_port) + protocol_of(packet) +
			   options_of(packet, known(packet.identification));
	for (const PacketText &quoted : packet.quoted) {
		line += " about " + line_of(quoted, names);
		const int whole = quoted.header_bytes() + quoted.payload_bytes;
		if (quoted.visible_bytes() != std::min<int>(whole, PacketText::quoted_bytes_limit))
			line += " quoted " + std::to_string(quoted.visible_bytes());
	}
	return line;
}

} // namespace neuwerk::packets
