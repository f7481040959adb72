// Delivers signed policy from control planes to data planes. This module has no sockets or threads: stream/
// or the simulator carries the messages.
//
//   sign_bundle ─► Distributor ══ stream ══► Subscriber ─► enforce ─► BundleCache
//                  admission, fleet              └─► a relay's Distributor ══► …
//   rollout: decides when each node gets a revision, and when to roll it back
#pragma once

#include "cluster/distribution/bundle.h"
#include "cluster/distribution/bundle_cache.h"
#include "cluster/distribution/distributor.h"
#include "cluster/distribution/key_changes.h"
#include "cluster/distribution/rollout.h"
#include "cluster/distribution/subscriber.h"
