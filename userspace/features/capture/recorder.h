// Turns capture records into a pcapng file within the limits of a request. It does no I/O.
#pragma once

#include "features/capture/request.h"

#include <deque>

namespace neuwerk::capture {

struct Summary {
	std::uint64_t packets = 0, lost_packets = 0, file_bytes = 0;
	std::string reason; // why the capture has ended; empty: it has not
};

class Recorder {
public:
	static constexpr std::size_t chunk_bytes = 256 << 10;
	static constexpr std::size_t trailer_bytes = 256; // reserved for the statistics of each interface

	struct Origin {
		std::string version, host;
		std::uint64_t start_ns;      // CLOCK_MONOTONIC, as all other times
		std::uint64_t start_unix_ns; // the same moment
	};
	Recorder(Request request, Origin origin);

	// `rule` is "group/rule", "group" or empty. The file ends here if it reaches a limit.
	void add(const nw_capture_record &record, std::string_view frame, std::string_view rule);
	void add_losses(std::uint64_t packets);
	// Appends the statistics. After that, nothing changes the file.
	void finish(std::string_view reason, std::uint64_t now_ns);

	// Returns whole blocks from `offset`, or nothing yet. The offset is that of the previous call, or the
	// end of that call's result, which is then released.
	[[nodiscard]] Result<std::string> read(std::uint64_t offset);
	[[nodiscard]] std::uint64_t unread_bytes() const
	{
		return summary_.file_bytes - offset_;
	}
	[[nodiscard]] bool has_ended() const
	{
		return !summary_.reason.empty();
	}
	[[nodiscard]] const Summary &summary() const
	{
		return summary_;
	}

private:
	void add_view(const nw_capture_record &record, nw_capture_view view, std::string_view frame,
		      std::string_view comment);
	[[nodiscard]] std::string comment_of(const nw_capture_record &record, std::string_view rule) const;
	[[nodiscard]] std::uint64_t unix_ns(std::uint64_t time_ns) const;
	void append(std::string_view block);

	const Request request_;
	const Origin origin_;
	Summary summary_;
	std::array<std::uint64_t, NW_PORT_LIMIT> port_packets_{};
	std::uint64_t reported_losses_ = 0;
	std::string offered_; // the result of the last read(), which starts at offset_
	std::uint64_t offset_ = 0;
	std::deque<std::string> chunks_;
};

} // namespace neuwerk::capture
