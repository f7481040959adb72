// Describes why a login was refused.
#pragma once

#include "base/result.h"

#include <string_view>

namespace neuwerk::sso {

struct Refusal {
	int status;              // HTTP
	std::string_view reason; // a literal, used as a metric label
	std::string message;
	std::string claims = {}; // a JSON object, or empty if the provider has sent none
};

template <typename Value>
using Outcome = std::expected<Value, Refusal>;

[[nodiscard]] inline std::unexpected<Refusal> refuse(int status, std::string_view reason, std::string message,
						     std::string claims = {})
{
	return std::unexpected(Refusal{status, reason, std::move(message), std::move(claims)});
}

} // namespace neuwerk::sso
