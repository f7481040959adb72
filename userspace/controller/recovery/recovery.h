// Includes the recovery helpers: self-restart, the node id, the summary of user records, and atomic file
// replacement. The rest of the module is in:
//
//   backup.h, restore.h      export and import the store
//   joining.h, take_over.h   choose the store when a node joins a cluster
//   offline.h                serves the neuwerkctl commands that need no neuwerkd
#pragma once

#include "controller/recovery/restart_process.h"
#include "controller/recovery/own_node_id.h"
#include "controller/recovery/own_records.h"
#include "controller/recovery/replacement.h"
