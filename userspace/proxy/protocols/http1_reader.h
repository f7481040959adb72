// Reads the HTTP/1 messages of one direction, and refuses those whose length is ambiguous.
#pragma once

#include "proxy/protocols/bridge.h"

namespace neuwerk::proxy {

// The functions take what they have read off the front of `input`. Pass the rest again, with more behind it.
class Http1Reader {
public:
	enum class Step { needs_more, done, failed };

	explicit Http1Reader(Side from);
	~Http1Reader();

	// `answers_head`: the message is the response to a HEAD request, and has no body.
	[[nodiscard]] Step read_head(std::string_view &input, Head &head, bool answers_head = false);
	// Writes the body of that message. Chunks and trailers are written from their parsed form.
	// With a guard, it writes only what that has released, and fails at its problem.
	[[nodiscard]] Step read_body(std::string_view &input, Sink &output, EchoGuard *guard = nullptr);
	// Writes bytes that have no framing, as those after a 101.
	void relay(std::string_view bytes, Sink &output, EchoGuard *guard);
	// Writes what the guard has withheld. Call it when the end of the connection completes the body.
	void release(Sink &output);
	[[nodiscard]] bool ends_with_connection() const; // of the message whose head was read

	[[nodiscard]] bool keeps_alive() const; // after the message whose head was read
	[[nodiscard]] const std::string &problem() const
	{
		return problem_;
	}

	class Parser;

private:
	[[nodiscard]] Step find_head(std::string_view input);
	[[nodiscard]] Step parse_head(std::string_view whole, Head &head, bool answers_head);
	[[nodiscard]] Step parse_untidy_head(std::string_view whole, Head &head, bool answers_head);
	[[nodiscard]] Step fail_with(std::string problem);

	std::unique_ptr<Parser> parser_;
	std::size_t searched_bytes_ = 0; // whole lines of the head
	bool is_sloppy_ = false;         // One of them needs repair.
	Side from_;
	std::string problem_;
};

} // namespace neuwerk::proxy
