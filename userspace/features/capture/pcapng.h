// Encodes the blocks of a pcapng file (draft-ietf-opsawg-pcapng), which libpcap can read but not write.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::capture::pcapng {

// Times are Unix time. An interface is the position of its block in the file.
struct Packet {
	std::uint32_t interface;
	std::uint64_t time_ns;
	std::string_view data;
	std::uint32_t frame_bytes;
	bool is_outbound;
	std::uint64_t lost_packets; // since the previous packet
	std::string_view comment;
};

struct Statistics {
	std::uint32_t interface;
	std::uint64_t start_ns, end_ns, written_packets, lost_packets;
	std::string_view comment;
};

[[nodiscard]] std::string section_block(std::string_view application, std::string_view comment);
[[nodiscard]] std::string interface_block(std::string_view name, std::uint32_t snap_bytes);
[[nodiscard]] std::string packet_block(const Packet &packet);
[[nodiscard]] std::string statistics_block(const Statistics &statistics);

} // namespace neuwerk::capture::pcapng
