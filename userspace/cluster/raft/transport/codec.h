// Converts a consensus::Message to and from a serialised RaftMessage.
#pragma once

#include "store/consensus/message.h"

#include <string>
#include <string_view>

namespace neuwerk::cluster {

[[nodiscard]] std::string encode_message(consensus::Message message);

// Fails with invalid_argument, naming the field, if the bytes are no RaftMessage or do not fit a Message.
// consensus::validate checks the semantics.
[[nodiscard]] Result<consensus::Message> decode_message(std::string_view bytes);

} // namespace neuwerk::cluster
