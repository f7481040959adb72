// Converts the heads of forwarded requests and replies to and from gRPC. This header is private to the
// module.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include "neuwerk/v1/hop.pb.h"

#include <algorithm>
#include <string_view>

namespace neuwerk::cluster {

// The peer acknowledges a call with this initial metadata. The caller waits for it before sending the last
// chunk, so a call that fails without it was not executed.
inline constexpr std::string_view forwarding_taken_mark = "neuwerk-taken";

[[nodiscard]] v1::HopRequestHead head_of(const ForwardedRequest &request);
[[nodiscard]] ForwardedRequest request_of(const v1::HopRequestHead &head); // without body and sender
[[nodiscard]] v1::HopReplyHead head_of(const ForwardedReply &reply);
[[nodiscard]] ForwardedReply reply_of(const v1::HopReplyHead &head); // without body and stream

// Appends a chunk to a body of `announced` bytes. Fails with invalid_argument if the chunk is too large or
// exceeds that size.
[[nodiscard]] Result<> append_chunk(std::string &body, std::string_view piece, std::size_t announced);

// Calls `send` with each chunk of `bytes`. Returns false as soon as a call does.
template <typename Send>
[[nodiscard]] bool for_each_chunk(std::string_view bytes, const Send &send)
{
	for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), forwarding_chunk_bytes)))
		if (!send(bytes.substr(0, forwarding_chunk_bytes)))
			return false;
	return true;
}

} // namespace neuwerk::cluster
