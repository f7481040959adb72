// Includes the helpers for route handlers, such as body parsing and access to records.
#pragma once

#include "api/handling/outbound.h"
#include "api/handling/records.h"
#include "api/handling/services.h"
#include "api/handling/written_uuid.h"
#include "base/json_body/json_body.h"

namespace neuwerk::api {

using json_body::Body, json_body::Fields;

} // namespace neuwerk::api
