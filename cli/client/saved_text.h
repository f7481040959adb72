// Reads text and tokens from files as editors, spreadsheets and Windows save them.
#pragma once

#include "base/result.h"

#include <string>
#include <string_view>

namespace neuwerk::cli {

// UTF-8 without a byte-order mark and with \n at the ends of lines, from UTF-8 and UTF-16. `origin` is the
// file, for errors.
[[nodiscard]] Result<std::string> decoded(std::string_view bytes, const std::string &origin);

// Extracts a token, ignoring quotes, "Bearer", NAME=, comments and line breaks. It also accepts the output of
// `-o json`. Fails with the cause for an empty file, several tokens, a certificate or a whole document. Other
// malformed tokens are left for the appliance to reject.
[[nodiscard]] Result<std::string> token_in(std::string_view bytes, const std::string &origin);

} // namespace neuwerk::cli
