// Collects the parts of a backup, and passes the blocks of a restored backup to the event log.
#include "features/backup/backup_component.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "features/blocklist/blocklist.h"
#include "controller/modes/raft/cluster_node.h"
#include "features/backup/backup_route.h"
#include "features/backup/saved_blocks.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/restore.h"
#include "controller/modes/fabric/fabric_node.h"

namespace neuwerk::daemon {

BackupComponent::BackupComponent(Context &context, ClusterNode &cluster, FabricNode &fabric,
				 Blocklist &blocklist)
    : context_(context), cluster_(cluster), fabric_(fabric), blocklist_(blocklist),
      backups_(context.config.paths.state, std::uint64_t{context.config.free_space_min_mib} << 20)
{
}

Result<> BackupComponent::start(Phase phase)
{
	// After an interrupted restore, the file appears only in the phase `records`.
	if (phase == Phase::restore || phase == Phase::records)
		import_blocks();
	if (phase == Phase::serve)
		share_blocks();
	has_store_ = phase >= Phase::connect;
	return {};
}

void BackupComponent::add_routes(api::Routes &routes, api::Services &)
{
	add_backup_route(routes, std::bind_front(&BackupComponent::take, this));
}

void BackupComponent::import_blocks()
{
	const std::string path = restored_blocks_path(context_.config);
	auto blocks = context_.files.read(path).and_then(
		[&](const std::string &saved) { return load_blocks(saved, context_.now_ms()); });
	if (!blocks) {
		if (blocks.error().kind != ErrorKind::not_found)
			log::warning(text("cannot import ", path, ": ", blocks.error().what));
		return;
	}
	restored_ = std::move(*blocks);
	for (const Restriction &block : restored_)
		fabric_.event_log().append(
			"", {block.topic, block.subject, to_payload(block), "", block.since_ms, block.stamp});
	(void)fabric_.event_log().flush(); // The event log reports its own faults.
}

// Members that join the restored node learn of blocks only from events. A backup does not record the fabric
// of a block, so a node with several fabrics keeps the blocks to itself.
void BackupComponent::share_blocks()
{
	EventLog &event_log = fabric_.event_log();
	for (const Restriction &block : restored_) {
		const bool is_current = event_log.read([&](const Restrictions &all) {
			const Restriction *active =
				all.find_active(block.topic, block.subject, context_.now_ms());
			return active && active->stamp == block.stamp;
		});
		if (is_current && fabric_.links().all().size() == 1)
			if (const auto sent = fabric_.events().broadcast({block}); !sent)
				log::warning(text("cannot share the block of ", block.subject, ": ",
						  sent.error().what));
	}
	if (std::exchange(restored_, {}).empty() || event_log.flush().empty())
		(void)context_.files.remove(
			restored_blocks_path(context_.config)); // A second import is harmless.
}

// A cluster keeps the copies in its store. A standalone node encrypts its secret.key in the same way.
Result<RootKeyCopies> BackupComponent::root_key_copies(const cluster::RootKey &root) const
{
	RootKeyCopies copies;
	if (cluster_.membership()) {
		const auto records = NW_TRY(cluster_.store().list(cluster::key::token_root_keys));
		for (const state::Record &record : records)
			copies[record.key.substr(cluster::key::token_root_keys.size())] = record.value;
	} else {
		const auto tokens =
			cluster::load_bootstrap_tokens(context_.files, token_path_of(context_.config));
		if (!tokens && tokens.error().kind != ErrorKind::not_found)
			return std::unexpected(tokens.error());
		if (tokens)
			for (const cluster::BootstrapToken &token : tokens->tokens)
				if (token.may_enrol(cluster::Role::voter))
					copies[token.kid] = cluster::root_key_for_token(root, token);
	}
	if (!copies.empty())
		return copies;
	return fail(ErrorKind::conflict,
		    text("backup: a restore needs a bootstrap token, but there is no token in ",
			 token_path_of(context_.config),
			 ": run `neuwerkctl cluster token create --kid backup`, ",
			 cluster_.membership() ? "`neuwerkctl cluster token reseal`, " : "",
			 "keep a copy of that file in another place, then try again"));
}

Result<Download> BackupComponent::take(bool is_local)
{
	if (!has_store_)
		return fail(ErrorKind::unavailable, "backup: the store is not open yet");
	if (!is_local)
		if (const auto current = cluster_.store().read_barrier(); !current)
			return fail(current.error().kind,
				    text(current.error().what, ": `neuwerkctl cluster backup --local` backs "
							       "up this node's copy of the records"));
	const auto root = NW_TRY(cluster::RootKey::of(cluster_.sealing().secrets().front()));
	const auto copies = NW_TRY(root_key_copies(root));
	const std::int64_t now_ms = unix_ms();
	BackupMetadata facts{.created = format_time(now_ms),
			     .version = context_.version,
			     .node_id = cluster_.node_id(),
			     .blocks = save_blocks(blocklist_.active_blocks())};
	if (cluster_.membership()) {
		facts.cluster_id = cluster_.membership()->identity().cluster_id;
		facts.epoch = cluster_.membership()->identity().epoch;
	}
	auto download = backups_.take(cluster_.store(), std::move(facts), root, copies, now_ms);
	if (cluster_.sealing().secrets().front() != root.bytes())
		return fail(ErrorKind::unavailable, "backup: the root key was replaced meanwhile: try again");
	return download;
}

} // namespace neuwerk::daemon
