// Keeps the injected secrets of a host out of one of its responses.
#pragma once

#include "policy/inspection/reason.h"
#include "proxy/protocols/content_decoder.h"
#include "proxy/protocols/echo_search.h"
#include "proxy/protocols/message.h"

#include <deque>

namespace neuwerk::proxy {

class EchoGuard {
public:
	static constexpr std::size_t withheld_limit_bytes = 256 << 10; // twice a block of Zstandard
	// A body may expand to the first limit, and beyond it by a little more than deflate can.
	static constexpr std::uint64_t expansion_limit_bytes = 64 << 20, expansion_limit_factor = 1100;

	struct Problem {
		inspection::Reason reason;
		std::string detail;
	};

	explicit EchoGuard(std::vector<SecretForm> forms) : search_(std::move(forms)) {}

	// Puts the placeholders back. The fields keep their order.
	void mask(Fields &fields) const;
	// Also learns how the body is encoded. The last call before the body counts.
	void mask(Head &response);

	// Takes the next part of the body, as the server has sent it. After a problem, the body must end.
	void add(std::string_view part);
	// Returns how many bytes at the end of the added ones the client must not get yet. Without a problem,
	// it gets them when the body is complete.
	[[nodiscard]] std::size_t withheld_bytes() const
	{
		return added_bytes_ - released_bytes_;
	}
	[[nodiscard]] const std::optional<Problem> &problem() const
	{
		return problem_;
	}
	[[nodiscard]] std::size_t memory_bytes() const; // of the decoder

private:
	struct Mark {
		std::uint64_t encoded_bytes, decoded_bytes;
	};

	void search(std::string_view text);
	void decode(std::string_view part);

	EchoSearch search_;
	std::unique_ptr<ContentDecoder> decoder_;
	std::string unreadable_coding_;
	std::deque<Mark> marks_; // of the withheld parts
	std::uint64_t added_bytes_ = 0, released_bytes_ = 0, decoded_bytes_ = 0;
	std::optional<Problem> problem_;
};

} // namespace neuwerk::proxy
