// Renders the JSON values that the routes of this module share.
#pragma once

#include "api/http/http.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

// Zero and the empty string become null.
template <typename Value>
[[nodiscard]] boost::json::value null_if_unset(const Value &value)
{
	return value == Value() ? boost::json::value() : boost::json::value(value);
}

[[nodiscard]] inline api::Response json_response(const Result<boost::json::object> &body)
{
	return body ? api::Response{.body = boost::json::serialize(*body)}
		    : api::error_response(body.error());
}

} // namespace neuwerk::daemon
