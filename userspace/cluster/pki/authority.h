// Loads the CA's signing material from the Store for one signature.
#pragma once

#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/leader_records.h"

#include <functional>

namespace neuwerk::cluster {

// The destructor wipes the CA's private key.
struct Authority {
	RootKey root;
	crypto::Issued ca;
	std::uint64_t epoch; // of the cluster: certificates name it
	// A precondition for the transaction that records a certificate: this CA is still the signer.
	state::Operation unchanged;

	~Authority();
};
// Fails with unavailable before the cluster has a CA, with the errors of root_key, and of open_cluster_ca().
[[nodiscard]] Result<Authority> open_authority(LeaderRecords &records,
					       const std::function<Result<RootKey>()> &root_key);

} // namespace neuwerk::cluster
