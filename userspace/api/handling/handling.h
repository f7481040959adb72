// Includes the helpers for route handlers, such as body parsing and access to records.
#pragma once

#include "api/handling/body.h"
#include "api/handling/outbound.h"
#include "api/handling/records.h"
#include "api/handling/services.h"
#include "api/handling/written_uuid.h"
