// Front door of distribution/: signed policy from control planes to data planes. No sockets and no threads:
// stream/ carries the messages, or the simulator does.
//
//   sign_bundle ─► Distributor ══ stream ══► Subscriber ─► in force ─► BundleCache
//                  admission, fleet              └─► a relay's Distributor ══► …
//   rollout: who gets a revision when, and when it is taken back
#pragma once

#include "cluster/distribution/bundle.h"
#include "cluster/distribution/bundle_cache.h"
#include "cluster/distribution/distributor.h"
#include "cluster/distribution/rollout.h"
#include "cluster/distribution/subscriber.h"
