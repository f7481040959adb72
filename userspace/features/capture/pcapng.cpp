// Writes numbers in the byte order of this host, which the section header declares.
#include "features/capture/pcapng.h"

#include "base/printable.h"

#include <array>
#include <cstring>

namespace neuwerk::capture::pcapng {

namespace {

constexpr std::uint32_t section_type = 0x0a0d0d0a, interface_type = 1, statistics_type = 5, packet_type = 6;
constexpr std::uint16_t opt_comment = 1, shb_userappl = 4, if_name = 2, if_tsresol = 9, epb_flags = 2,
			epb_dropcount = 4, isb_starttime = 2, isb_endtime = 3, isb_ifrecv = 4, isb_ifdrop = 5;
constexpr std::size_t text_limit_bytes = 4096, usual_block_bytes = 256;

class Block {
public:
	explicit Block(std::uint32_t type, std::size_t data_bytes = 0)
	{
		bytes_.reserve(usual_block_bytes + data_bytes);
		fields(type, std::uint32_t{0});
	}
	Block &fields(const auto &...values)
	{
		(bytes_.append(reinterpret_cast<const char *>(&values), sizeof(values)), ...);
		return *this;
	}
	Block &padded(std::string_view data)
	{
		bytes_ += data;
		bytes_.append(-bytes_.size() % 4, '\0');
		return *this;
	}
	Block &option(std::uint16_t code, const auto &value)
	{
		return fields(code, std::uint16_t{sizeof(value)}, value).padded("");
	}
	Block &text_option(std::uint16_t code, std::string_view value)
	{
		std::string line = printable(value);
		if (line.size() > text_limit_bytes) // The second pass repairs a character that was cut.
			line = printable(line.substr(0, text_limit_bytes));
		return line.empty() ? *this
				    : fields(code, static_cast<std::uint16_t>(line.size())).padded(line);
	}
	std::string finish()
	{
		const auto total_bytes = static_cast<std::uint32_t>(bytes_.size() + 8);
		fields(std::uint32_t{0}, total_bytes); // 0 ends the options.
		std::memcpy(&bytes_[4], &total_bytes, sizeof(total_bytes));
		return std::move(bytes_);
	}

private:
	std::string bytes_;
};

std::array<std::uint32_t, 2> timestamp(std::uint64_t time_ns)
{
	return {static_cast<std::uint32_t>(time_ns >> 32), static_cast<std::uint32_t>(time_ns)};
}

} // namespace

std::string section_block(std::string_view application, std::string_view comment)
{
	constexpr std::uint32_t byte_order_magic = 0x1a2b3c4d;
	constexpr std::array<std::uint16_t, 2> version{1, 0};
	constexpr std::int64_t unknown_length = -1;
	return Block(section_type)
		.fields(byte_order_magic, version, unknown_length)
		.text_option(shb_userappl, application)
		.text_option(opt_comment, comment)
		.finish();
}

std::string interface_block(std::string_view name, std::uint32_t snap_bytes)
{
	constexpr std::uint16_t ethernet = 1, reserved = 0;
	constexpr std::uint8_t nanoseconds = 9;
	return Block(interface_type)
		.fields(ethernet, reserved, snap_bytes)
		.text_option(if_name, name)
		.option(if_tsresol, nanoseconds)
		.finish();
}

std::string packet_block(const Packet &packet)
{
	constexpr std::uint32_t inbound = 1, outbound = 2;
	Block block(packet_type, packet.data.size());
	block.fields(packet.interface, timestamp(packet.time_ns),
		     static_cast<std::uint32_t>(packet.data.size()), packet.frame_bytes)
		.padded(packet.data)
		.text_option(opt_comment, packet.comment)
		.option(epb_flags, packet.is_outbound ? outbound : inbound);
	if (packet.lost_packets != 0)
		block.option(epb_dropcount, packet.lost_packets);
	return block.finish();
}

std::string statistics_block(const Statistics &statistics)
{
	return Block(statistics_type)
		.fields(statistics.interface, timestamp(statistics.end_ns))
		.text_option(opt_comment, statistics.comment)
		.option(isb_starttime, timestamp(statistics.start_ns))
		.option(isb_endtime, timestamp(statistics.end_ns))
		.option(isb_ifrecv, statistics.written_packets + statistics.lost_packets)
		.option(isb_ifdrop, statistics.lost_packets)
		.finish();
}

} // namespace neuwerk::capture::pcapng
