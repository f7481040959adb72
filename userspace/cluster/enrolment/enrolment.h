// Implements both sides of the protocol by which a machine joins a cluster.
//
//   joiner: join_seeds ─► join_attempt ─► join_client ──►  listener: join_listener ─► join_server ─► a ticket
#pragma once

#include "cluster/enrolment/join_attempt.h"
#include "cluster/enrolment/join_client.h"
#include "cluster/enrolment/join_protocol.h"
#include "cluster/enrolment/join_seeds.h"
#include "cluster/enrolment/join_server.h"
#include "cluster/enrolment/seed_listeners.h"
