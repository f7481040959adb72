// Serves POST /api/v1/cluster/backup, on a cluster member and on a standalone node.
#pragma once

#include "api/http/routes.h"
#include "controller/recovery/backup.h"

namespace neuwerk::daemon {

// With `is_local`, the backup has this node's copy of the store and needs no quorum.
using TakeBackup = std::function<Result<Download>(bool is_local)>;
void add_backup_route(api::Routes &routes, TakeBackup take);

} // namespace neuwerk::daemon
