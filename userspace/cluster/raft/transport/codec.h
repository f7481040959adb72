// consensus::Message to the bytes of a RaftMessage and back.
#pragma once

#include "store/consensus/message.h"

#include <string>
#include <string_view>

namespace neuwerk::cluster {

[[nodiscard]] std::string encode_message(consensus::Message message);

// Fails with invalid_argument, naming the field, for what is no RaftMessage or does not fit into a Message.
// Whether the message makes sense is for consensus::validate.
[[nodiscard]] Result<consensus::Message> decode_message(std::string_view bytes);

} // namespace neuwerk::cluster
