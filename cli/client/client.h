// Includes the API client of neuwerkctl, with its input parsers and output formats.
//
//   questions ─► transport: curl (HTTPS, local socket) or the cluster listener ─► json ─► output
#pragma once

#include "client/advice.h"
#include "client/archive_name.h"
#include "client/audit_table.h"
#include "client/backup_sink.h"
#include "client/contexts.h"
#include "client/event_lines.h"
#include "client/explanation.h"
#include "client/policy_upgrade.h"
#include "client/fabric_tables.h"
#include "client/feed_tables.h"
#include "client/json.h"
#include "client/output.h"
#include "client/policy_outcome.h"
#include "client/policy_schema.h"
#include "client/protocols.h"
#include "client/requests.h"
#include "client/replica_count.h"
#include "client/saved_text.h"
#include "client/similar_words.h"
#include "client/suggestions.h"
#include "client/times.h"
#include "client/token_claims.h"
#include "client/transport.h"
