// Front door of distribution/: signed policy from control planes to data planes. No sockets and no threads:
// stream/ carries the messages, or the simulator does.
//
//   sign_bundle ─► Distributor ══ stream ══► Subscriber ─► in force ─► BundleCache
//                  admission, fleet              └─► a relay's Distributor ══► …
//   rollout: who gets a revision when, and when it is taken back
#pragma once

#include "distribution/bundle.h"
#include "distribution/bundle_cache.h"
#include "distribution/distributor.h"
#include "distribution/rollout.h"
#include "distribution/subscriber.h"
