// After a disaster: a copy of a cluster's records begins its next epoch, with this node as the only voter.
//
// Cluster id, CA and root key stay, so that secrets open and signatures count. Everybody else who voted is
// removed, and every certificate names its epoch: members of another one are refused by all services of the
// cluster listener, on either side, until they are reset and join anew.
#pragma once

#include "cluster/pki/pki.h"
#include "store/state/state.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

// What helps where a Store is damaged and nobody else has its records (F11).
inline constexpr std::string_view way_out =
	"neuwerkd does not replace it with an empty store: stop neuwerkd and restore a backup with "
	"`neuwerkctl cluster restore --set-aside FILE`";

struct NewEpoch {
	std::string cluster_id;
	std::uint64_t epoch;   // the Unix time at which it began, in seconds
	std::uint64_t raft_id; // of `founder` in it
	TlsFiles tls;
};
// `store`: where the copy lies (state/copy.h), and how it is opened. Without `founder.root_key` the node's
// own copy in the records opens under `founder.key_pem`. The root key is sealed under `tokens`, too. Fails
// with conflict for the records of a standalone node, with corrupt where the root key is another one.
[[nodiscard]] Result<NewEpoch> begin_epoch(state::Options store, const Founder &founder,
					   const BootstrapTokens &tokens, std::int64_t now_ms);

} // namespace neuwerk::cluster
