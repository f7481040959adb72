// Converts between IP protocol names and numbers for input and output.
#pragma once

#include "client/json.h"

#include <string>

namespace neuwerk::cli {

// "tcp" for 6, "6" and "tcp"; numbers without a common name stay numbers.
[[nodiscard]] std::string protocol_name(const Json &protocol);
// Converts a name for the API, which accepts tcp, udp, icmp and numbers: "gre" becomes "47". An unknown name
// is returned unchanged.
[[nodiscard]] std::string protocol_for_api(const std::string &words);

} // namespace neuwerk::cli
