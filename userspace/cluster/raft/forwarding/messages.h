// Heads of passed requests and of their replies as gRPC carries them; for the adapters of this room only.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include "neuwerk/v1/hop.pb.h"

#include <algorithm>
#include <string_view>

namespace neuwerk::cluster {

// Initial metadata of the peer: it has begun to take the request. The caller does not send the last piece of
// one before that, so a call that fails without it did nothing.
inline constexpr std::string_view forwarding_taken_mark = "neuwerk-taken";

[[nodiscard]] v1::HopRequestHead head_of(const ForwardedRequest &request);
[[nodiscard]] ForwardedRequest request_of(const v1::HopRequestHead &head); // without body and sender
[[nodiscard]] v1::HopReplyHead head_of(const ForwardedReply &reply);
[[nodiscard]] ForwardedReply reply_of(const v1::HopReplyHead &head); // without body and stream

// Appends a piece to a body that is to be `announced` bytes long. Fails with invalid_argument: a piece that
// is too large, or one too many.
[[nodiscard]] Result<> append_piece(std::string &body, std::string_view piece, std::size_t announced);

// Calls `send` with each piece of `bytes`, until one returns false: then it does, too.
template <typename Send>
[[nodiscard]] bool for_each_piece(std::string_view bytes, const Send &send)
{
	for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), forwarding_piece_bytes)))
		if (!send(bytes.substr(0, forwarding_piece_bytes)))
			return false;
	return true;
}

} // namespace neuwerk::cluster
