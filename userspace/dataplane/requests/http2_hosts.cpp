// Decodes field blocks with nghttp2, and skips all other frames (RFC 9113 §4).
#include "dataplane/requests/http2_hosts.h"

#include <nghttp2/nghttp2.h>

namespace neuwerk::dataplane {

namespace {

constexpr std::string_view preface_rest = "\r\nSM\r\n\r\n";
constexpr std::size_t frame_header_bytes = 9, priority_bytes = 5;
// Estimates of what nghttp2 allocates: always, for each byte of its table, and for an incomplete field.
constexpr std::size_t inflater_bytes = 2 << 10, table_overhead = 8, field_limit_bytes = 256 << 10;

std::optional<std::string_view> field_block_of(std::string_view payload, std::uint8_t flags)
{
	const bool is_padded = flags & NGHTTP2_FLAG_PADDED;
	const std::size_t before = (is_padded ? 1 : 0) + (flags & NGHTTP2_FLAG_PRIORITY ? priority_bytes : 0);
	const std::size_t after = is_padded && !payload.empty() ? static_cast<std::uint8_t>(payload[0]) : 0;
	if (before + after > payload.size())
		return std::nullopt;
	return payload.substr(before, payload.size() - before - after);
}

} // namespace

Http2Hosts::Http2Hosts() : inflater_(nullptr, nghttp2_hd_inflate_del), part_bytes_(preface_rest.size())
{
	nghttp2_hd_inflater *inflater = nullptr;
	if (nghttp2_hd_inflate_new(&inflater) == 0)
		inflater_.reset(inflater);
	// The server's SETTINGS are not read, so the client may choose any size up to the limit.
	if (!inflater_ || nghttp2_hd_inflate_change_table_size(inflater, table_limit_bytes) != 0)
		part_ = Part::broken;
}

ReadProgress Http2Hosts::read(std::string_view bytes, RequestedHosts &hosts)
{
	ReadProgress progress{std::min(bytes.size(), part_bytes_ - bytes_.size())};
	bytes_ += bytes.substr(0, progress.read_bytes);
	for (; part_ != Part::broken && bytes_.size() == part_bytes_; bytes_.clear()) {
		if (part_ == Part::frame_header) {
			progress.body_bytes = begin_frame();
			continue;
		}
		const auto block = field_block_of(bytes_, flags_);
		const bool is_valid =
			part_ == Part::preface ? bytes_ == preface_rest : block && decode(*block, hosts);
		part_ = is_valid ? Part::frame_header : Part::broken;
		part_bytes_ = frame_header_bytes;
	}
	if (part_ != Part::broken)
		return progress;
	add_host(hosts, RequestedHost::unreadable());
	return {bytes.size()};
}

std::int64_t Http2Hosts::begin_frame()
{
	const auto byte = [&](std::size_t at) { return static_cast<std::uint8_t>(bytes_[at]); };
	const std::uint32_t length = byte(0) << 16 | byte(1) << 8 | byte(2);
	const bool continues = byte(3) == NGHTTP2_CONTINUATION,
		   has_fields = continues || byte(3) == NGHTTP2_HEADERS;
	if (continues != is_in_block_ || byte(3) == NGHTTP2_PUSH_PROMISE ||
	    (has_fields && length > frame_limit_bytes)) {
		part_ = Part::broken;
		return 0;
	}
	if (!has_fields)
		return length;
	flags_ = continues ? byte(4) & NGHTTP2_FLAG_END_HEADERS : byte(4);
	part_ = Part::fields;
	part_bytes_ = length;
	return 0;
}

bool Http2Hosts::decode(std::string_view block, RequestedHosts &hosts)
{
	is_in_block_ = !(flags_ & NGHTTP2_FLAG_END_HEADERS);
	for (int result = NGHTTP2_HD_INFLATE_EMIT; result & NGHTTP2_HD_INFLATE_EMIT;) {
		nghttp2_nv field{};
		const ssize_t used = nghttp2_hd_inflate_hd2(
			inflater_.get(), &field, &result,
			reinterpret_cast<const std::uint8_t *>(block.data()), block.size(), !is_in_block_);
		if (used < 0)
			return false;
		block.remove_prefix(static_cast<std::size_t>(used));
		if (result & NGHTTP2_HD_INFLATE_EMIT)
			read_field({reinterpret_cast<const char *>(field.name), field.namelen},
				   {reinterpret_cast<const char *>(field.value), field.valuelen}, hosts);
	}
	if (is_in_block_)
		return true;
	if (has_method_ && !has_host_)
		add_host(hosts, {});
	has_method_ = has_host_ = false;
	return nghttp2_hd_inflate_end_headers(inflater_.get()) == 0;
}

// One byte can repeat a long field of the table, so the work here must not grow with the field.
void Http2Hosts::read_field(std::string_view name, std::string_view value, RequestedHosts &hosts)
{
	has_method_ |= name == ":method";
	if (name == ":path" && !value.starts_with('/') && value != "*")
		add_host(hosts, RequestedHost::unreadable());
	if (name == ":authority" || name == "host") {
		has_host_ = true;
		add_host(hosts, RequestedHost::of(value));
	}
}

std::size_t Http2Hosts::memory_bytes() const
{
	const std::size_t table_bytes =
		inflater_ ? nghttp2_hd_inflate_get_dynamic_table_size(inflater_.get()) : 0;
	return inflater_bytes + table_overhead * table_bytes + bytes_.capacity() +
	       (is_in_block_ ? field_limit_bytes : 0);
}

} // namespace neuwerk::dataplane
