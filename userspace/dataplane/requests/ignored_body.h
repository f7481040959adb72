// Finds the requests that a server reads if it ignores the body of a request such as GET.
//
// Such a server takes the body for the next request. If the body ends within a line or a head, the server
// joins it with the request that follows. The caller therefore passes the bytes from the start of the body to
// the end of the next request line. A host counts only in a request line, or in a Host header below one.
#pragma once

#include "dataplane/requests/line_words.h"
#include "dataplane/requests/requested_host.h"

namespace neuwerk::dataplane {

class IgnoredBody {
public:
	// Reads up to the next CR or LF, and returns the number of bytes.
	std::size_t read(std::string_view bytes, RequestedHosts &hosts);
	void finish(RequestedHosts &hosts); // at the end of the stream

	// A request in the body has a body of its own, so the server may begin its next request at any byte.
	[[nodiscard]] bool has_own_framing() const
	{
		return has_own_framing_;
	}
	// These three describe the head that the server is reading, after the next request line.
	[[nodiscard]] bool follows_host() const
	{
		return follows_host_;
	}
	[[nodiscard]] bool lacks_host() const
	{
		return lacks_host_;
	}
	[[nodiscard]] bool may_ignore_next_body() const
	{
		return may_ignore_next_body_;
	}
	[[nodiscard]] std::size_t memory_bytes() const;

private:
	void end_part(RequestedHosts &hosts);
	void end_line(RequestedHosts &hosts);
	void read_header(const std::string &line, RequestedHosts &hosts);
	void read_request_line(const LineWords &words, RequestedHosts &hosts);

	// Some servers end a line at a bare CR, and others take it for white space.
	LineWords part_; // since the last CR or LF
	LineWords line_; // since the last LF; empty until a bare CR
	bool follows_cr_ = false, has_bare_cr_ = false, had_crlf_ = true;
	bool is_in_head_ = false;
	bool head_needs_crlf_ = false; // A server that knows no other line break may be reading the head.
	bool follows_host_ = false, follows_preface_ = false;
	bool lacks_host_ = false, has_own_framing_ = false, may_ignore_next_body_ = false;
};

} // namespace neuwerk::dataplane
