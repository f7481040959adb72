// Reads and checks a request that uploads a CA.
#pragma once

#include "features/interception_ca/authority.h"

namespace neuwerk::interception {

struct Upload {
	std::string certificates_pem; // trimmed
	Authority authority;
};
[[nodiscard]] Result<Upload> read_upload(std::string_view body);

// Adds the documented prefix of errors in an uploaded CA.
[[nodiscard]] Error as_bad_pair(const Error &error);

} // namespace neuwerk::interception
