// Front door of daemon/fleet/: this node's role in the Distribution plane.
//
//   control plane   records ─► publisher ─► stream_listener      rollout_driver: on the leader
//   data plane      subscription ─► the policy controller        enrolled_certificate: from the cluster's CA
#pragma once

#include "daemon/fleet/control_plane.h"
#include "daemon/fleet/subscription.h"
