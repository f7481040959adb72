// Front door of cluster/pki/: who a node is, who certifies it, and what is sealed to whom.
//
//   node_identity ─► who this machine is            bootstrap_tokens ─► what a newcomer proves itself with
//   node_records ─► what the cluster knows of it    cluster_ca ─► who is certified, for how long
//   sealed_records ─► secrets that the Store holds  revocations ─► whose certificate counts no more
#pragma once

#include "cluster/pki/bootstrap_tokens.h"
#include "cluster/pki/certificate_names.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/framing.h"
#include "cluster/pki/node_identity.h"
#include "cluster/pki/node_records.h"
#include "cluster/pki/revocations.h"
#include "cluster/pki/roles.h"
#include "cluster/pki/sealed_records.h"
