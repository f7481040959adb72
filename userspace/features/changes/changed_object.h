// Reads the object of a write before and after it, and says which fields differ.
#pragma once

#include "api/http/routes.h"

#include <boost/json/value.hpp>

namespace neuwerk::daemon {

// `before` is what a read of the API has shown, and `after` is the response to the write. An unknown state is
// null. A response can hold a new token, so only chosen fields may be recorded.
struct ChangedObject {
	boost::json::value before = {}, after = {};
	std::vector<std::string> replaced_secrets = {}; // the names of fields that no read shows
};

// Returns the current state of the object that a call of `write` changes. It is empty for a route whose path
// and response say enough.
using ObjectReader = std::function<boost::json::value(const api::Call &)>;
[[nodiscard]] ObjectReader reader_for(const api::Route &write, const api::Routes &routes);

// Returns the keys of a request body that hold a secret.
[[nodiscard]] std::vector<std::string> secret_fields_in(std::string_view body);

// Writes a switch as on or off, a list with commas, and an empty value as none.
[[nodiscard]] std::string shown_value(const boost::json::value &value);

// Returns a text such as "role from admin to readonly", or "nothing changed".
[[nodiscard]] std::string describe_difference(const ChangedObject &object);

} // namespace neuwerk::daemon
