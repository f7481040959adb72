// Encodes query strings and form bodies.
#pragma once

#include "base/percent_encoding.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace neuwerk::sso {

using Form = std::vector<std::pair<std::string_view, std::string>>;

[[nodiscard]] std::string form_encoded(const Form &form);
// Keeps the parameters that `url` already has.
[[nodiscard]] std::string with_query(std::string_view url, const Form &form);
// Trims the items and omits blank ones.
[[nodiscard]] std::vector<std::string> split_list(std::string_view list, char separator);

} // namespace neuwerk::sso
