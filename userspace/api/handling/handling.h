// Front door of api/handling/: what a handler has at hand, from the fields of a body to the records.
#pragma once

#include "api/handling/body.h"
#include "api/handling/outbound.h"
#include "api/handling/records.h"
#include "api/handling/services.h"
#include "api/handling/written_uuid.h"
