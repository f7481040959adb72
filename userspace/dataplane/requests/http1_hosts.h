// Finds the hosts in a stream of HTTP/1 requests.
//
// While all servers agree on the framing, bodies are skipped. After the first ambiguity, the reader searches
// every later line for a host. So an irregular request is not refused, and it cannot hide another request.
// Some servers ignore the body of a request such as GET. IgnoredBody reads such a body as they do.
#pragma once

#include "dataplane/requests/http1_lines.h"
#include "dataplane/requests/ignored_body.h"

#include <memory>

namespace neuwerk::dataplane {

struct ReadProgress {
	std::size_t read_bytes;
	std::int64_t body_bytes = 0; // These follow the bytes that were read, and the caller must skip them.
};

// How the first request asks to leave HTTP.
enum class Switch { none, upgrade, connect };

class Http1Hosts {
public:
	static constexpr std::size_t line_limit_bytes = 64 << 10;

	// Continues a stream of which another node has read an unknown part.
	void resume()
	{
		state_ = State::searching;
		is_line_cut_ = true;
	}
	// Reads up to the next line break.
	[[nodiscard]] ReadProgress read(std::string_view bytes, RequestedHosts &hosts);
	// Some servers take the end of the stream for the end of a request.
	void finish(RequestedHosts &hosts);

	[[nodiscard]] bool has_http2_preface() const // only its first line was read
	{
		return state_ == State::http2;
	}
	[[nodiscard]] Switch first_switch() const
	{
		return first_switch_;
	}
	[[nodiscard]] std::size_t memory_bytes() const
	{
		return line_.capacity() + (ignored_body_ ? ignored_body_->memory_bytes() : 0);
	}

private:
	enum class State { request_line, headers, chunk_size, chunk_end, trailers, searching, http2 };
	struct Head {
		std::optional<std::int64_t> body_bytes = {};
		Switch wanted_switch = Switch::none;
		bool is_http10 = false, is_chunked = false, offers_http2 = false;
		bool lacks_host = false;
		bool is_framing_certain = false; // Some servers ignore a header after a bare LF.
		bool may_ignore_body = false;
	};

	[[nodiscard]] ReadProgress read_line(std::string_view bytes, RequestedHosts &hosts);
	[[nodiscard]] std::size_t read_ignored_body(std::string_view bytes, RequestedHosts &hosts);
	void join_readings(RequestedHosts &hosts);
	void find_host_header(RequestedHosts &hosts);
	void search(std::string_view line, RequestedHosts &hosts);
	void shorten_line(RequestedHosts &hosts);
	// These two return the length of the body or chunk that follows.
	std::int64_t end_line(RequestedHosts &hosts);
	[[nodiscard]] std::int64_t end_head();
	void begin_head(std::string_view line, RequestedHosts &hosts);
	[[nodiscard]] bool read_header(const HeaderLine &header); // false: it is ambiguous

	State state_ = State::request_line;
	std::string line_;          // since the last LF, in lower case
	std::size_t after_cr_ = 0;  // Some servers also end a line at a bare CR.
	bool follows_host_ = false; // The previous line was a Host header.
	bool is_line_cut_ = false;  // The current line may have begun earlier.
	Head head_;
	std::unique_ptr<IgnoredBody> ignored_body_; // from such a body to the end of the next request line
	std::int64_t unread_body_bytes_ = 0;        // of that body or its current chunk
	bool is_first_ = true;
	Switch first_switch_ = Switch::none;
};

} // namespace neuwerk::dataplane
