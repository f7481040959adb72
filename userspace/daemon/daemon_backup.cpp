// The records of this daemon as an archive: what seals them, and under which tokens that travels along.
#include "daemon/daemon.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/pki.h"
#include "daemon/daemon_clock.h"
#include "daemon/recovery/offline.h"

namespace neuwerk::daemon {

// A cluster keeps them in its records. An appliance that stands alone seals its secret.key in the same way.
Result<RootKeyCopies> Daemon::root_key_copies(const cluster::RootKey &root)
{
	RootKeyCopies copies;
	if (membership_) {
		const auto records = store_->list(cluster::key::token_root_keys);
		if (!records)
			return tl::unexpected(records.error());
		for (const state::Record &record : *records)
			copies[record.key.substr(cluster::key::token_root_keys.size())] = record.value;
	} else {
		const auto tokens = cluster::load_bootstrap_tokens(files_, token_path_of(config_));
		if (!tokens && tokens.error().kind != ErrorKind::not_found)
			return tl::unexpected(tokens.error());
		if (tokens)
			for (const cluster::BootstrapToken &token : tokens->tokens)
				copies[token.kid] = cluster::root_key_for_token(root, token);
	}
	if (!copies.empty())
		return copies;
	return fail(ErrorKind::conflict,
		    text("backup: a restore needs a bootstrap token, but there is no token in ",
			 token_path_of(config_), ": run `neuwerkctl cluster token create --kid backup`, ",
			 membership_ ? "`neuwerkctl cluster token reseal`, " : "",
			 "keep a copy of that file in another place, then try again"));
}

// On a worker of the API.
Result<api::Download> Daemon::backup(bool as_it_is)
{
	if (!as_it_is)
		if (const auto current = store_->read_barrier(); !current)
			return fail(current.error().kind,
				    text(current.error().what, ": `neuwerkctl cluster backup --local` backs "
							       "up this node's copy of the records"));
	const auto root = cluster::RootKey::of(sealing_.secret);
	if (!root)
		return tl::unexpected(root.error());
	const auto copies = root_key_copies(*root);
	if (!copies)
		return tl::unexpected(copies.error());
	const std::int64_t now_ms = unix_ms();
	BackupFacts facts{.created = format_time(now_ms), .version = NW_VERSION, .node_id = node_id_};
	if (membership_) {
		facts.cluster_id = membership_->identity().cluster_id;
		facts.epoch = membership_->identity().epoch;
	}
	return backups_.take(*store_, std::move(facts), *root, *copies, now_ms);
}

} // namespace neuwerk::daemon
