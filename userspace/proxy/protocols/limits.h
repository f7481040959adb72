// Lists the bounds and timeouts of the proxy's connections. docs/reference/limits.md explains them.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace neuwerk::proxy {

inline constexpr std::size_t head_limit_bytes = 64 << 10;  // Each field counts 32 bytes more, as in HTTP/2.
inline constexpr std::size_t queue_limit_bytes = 64 << 10; // With so much unsent, the other side is not read.

inline constexpr std::uint32_t first_stream_limit_count = 100; // until the server has sent its own limit
inline constexpr std::uint32_t stream_limit_count = 1000;
inline constexpr std::int32_t stream_window_bytes = 1 << 20; // beyond what the stream's reader accepts
inline constexpr std::int32_t reader_window_limit_bytes = 32
							  << 20; // The sender gets at most this much of that.
inline constexpr std::int32_t connection_window_bytes = 16 << 20, wide_connection_window_bytes = 64 << 20;
inline constexpr unsigned forwarded_ping_limit_count = 16; // without an answer; the proxy answers the others
inline constexpr std::size_t all_heads_limit_bytes = 8 << 20; // of the open streams of one connection
inline constexpr std::size_t unsent_frame_limit_count = 4096;
inline constexpr std::size_t continuation_limit_count = 8;
inline constexpr unsigned reset_burst_count = 1000, resets_per_second = 100;

inline constexpr auto silence_delay = std::chrono::milliseconds(200); // Then the server may speak first.
inline constexpr auto head_timeout = std::chrono::seconds(30);        // also of the client's first bytes
inline constexpr auto handshake_timeout = std::chrono::seconds(30);
inline constexpr auto connect_timeout = std::chrono::seconds(30);
inline constexpr auto next_address_delay = std::chrono::seconds(5);
inline constexpr auto resolve_timeout = std::chrono::seconds(15);
inline constexpr auto idle_timeout = std::chrono::minutes(15);  // of HTTP without a running request
inline constexpr auto stall_timeout = std::chrono::minutes(15); // with unsent bytes, or after a half-close
inline constexpr auto linger_timeout = std::chrono::seconds(5); // for a peer's close after ours
inline constexpr auto upload_linger_timeout =
	std::chrono::seconds(30); // the same while the client still sends

} // namespace neuwerk::proxy
