// Renders the result of a policy write as text or JSON.
#pragma once

#include "client/json.h"
#include "client/transport.h"

namespace neuwerk::cli {

// The response body is the document, which Terraform needs. The result is in the headers.
[[nodiscard]] Json outcome_of(const Response &response);
[[nodiscard]] std::string outcome_text(const Json &outcome);

// Returns one line per warning, without duplicates.
[[nodiscard]] std::string warnings_text(const Json &warnings);

} // namespace neuwerk::cli
