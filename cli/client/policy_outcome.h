// What a write of the policy answers, for people and for programs.
#pragma once

#include "client/json.h"
#include "client/transport.h"

namespace neuwerk::cli {

// The API answers the document, for Terraform; the rest stands in headers.
[[nodiscard]] Json outcome_of(const Response &response);
[[nodiscard]] std::string outcome_text(const Json &outcome);

// One line each; one that was said is not said again.
[[nodiscard]] std::string warnings_text(const Json &warnings);

} // namespace neuwerk::cli
