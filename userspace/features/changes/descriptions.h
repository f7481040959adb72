// Describes a change in the words of an administrator.
#pragma once

#include "features/changes/changed_object.h"
#include "telemetry/events/admin_events.h"

namespace neuwerk::daemon {

using NameOf = std::function<std::string(const std::string &id)>;

// Returns a sentence such as "Deleted the feed ads", or nothing if the request failed or has no sentence.
[[nodiscard]] std::string describe_change(const telemetry::AdminRequest &request, const ChangedObject &object,
					  const NameOf &name_of);

} // namespace neuwerk::daemon
