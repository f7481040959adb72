// Manages node identities, certificates and the cluster's encrypted secrets.
//
//   node_identity ─► this machine's identity     bootstrap_tokens ─► credentials of joining nodes
//   node_records ─► the record of each node      cluster_ca ─► issuing of certificates
//   sealed_records ─► secrets in the Store       revocations ─► revoked certificates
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
