// Finds the hosts in the frames of a client that speaks HTTP/2 without TLS.
#pragma once

#include "dataplane/requests/http1_hosts.h"

#include <memory>

struct nghttp2_hd_inflater;

namespace neuwerk::dataplane {

// It begins after the first line of the connection preface.
class Http2Hosts {
public:
	static constexpr std::size_t frame_limit_bytes = 64 << 10; // of HEADERS and CONTINUATION
	static constexpr std::size_t table_limit_bytes = 64 << 10; // of HPACK's dynamic table

	Http2Hosts();

	[[nodiscard]] ReadProgress read(std::string_view bytes, RequestedHosts &hosts);
	[[nodiscard]] std::size_t memory_bytes() const;

private:
	enum class Part { preface, frame_header, fields, broken };

	[[nodiscard]] std::int64_t begin_frame(); // returns the bytes to skip
	[[nodiscard]] bool decode(std::string_view block, RequestedHosts &hosts);
	void read_field(std::string_view name, std::string_view value, RequestedHosts &hosts);

	std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater *)> inflater_;
	Part part_ = Part::preface;
	std::string bytes_; // of the part
	std::size_t part_bytes_;
	std::uint8_t flags_ = 0;
	bool is_in_block_ = false, has_method_ = false, has_host_ = false;
};

} // namespace neuwerk::dataplane
