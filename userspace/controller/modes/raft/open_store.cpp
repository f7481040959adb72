// Checks the disk and the key, and opens the store.
#include "controller/modes/raft/open_store.h"

#include "base/delegated_files.h"
#include "base/disk_space.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/new_epoch.h"
#include "controller/recovery/joining.h"
#include "controller/recovery/offline.h"
#include "base/storage/storage.h"

#include <sys/stat.h>
#include <filesystem>
#include <future>

namespace neuwerk::daemon {

namespace {

constexpr Duration join_poll_period = std::chrono::milliseconds(10);
// Opening the store writes a term, a vote and an entry to two WALs.
constexpr std::uint64_t start_space_bytes = 1 << 20;

// A failed Raft write ends the process, so the store is not opened on a full disk. The WALs of a killed node
// have preallocated space (docs/internals/decisions/0014-preallocated-wal.md).
Result<> check_space(const std::string &directory)
{
	constexpr std::uint64_t block_bytes = 512; // of st_blocks
	const auto free_bytes = free_bytes_of(directory_of(directory));
	const auto has_space = [&](const char *wal) {
		struct stat file {};
		return stat((directory + wal).c_str(), &file) == 0 &&
		       static_cast<std::uint64_t>(file.st_blocks) * block_bytes >= start_space_bytes;
	};
	const bool has_reserve = has_space("/raft.db-wal") && has_space("/state.db-wal");
	if (!free_bytes || *free_bytes >= start_space_bytes || has_reserve)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text(directory, ": ", *free_bytes, " bytes are free: free up space on this disk"));
}

// A power cut can leave empty database files. The node then starts with a new store and imports the cached
// policy.
Result<> rename_empty_databases(const std::string &directory)
{
	const std::string log = directory + "/raft.db", records = directory + "/state.db";
	struct stat file {};
	if (stat(log.c_str(), &file) != 0)
		return {}; // The store handles a missing log.
	for (const std::string &path : {log, records, log + "-wal", records + "-wal"})
		if (stat(path.c_str(), &file) == 0 && file.st_size != 0)
			return {};
	for (const std::string &path : {log, records}) {
		const auto aside = NW_TRY(storage::set_aside(path, unix_ms()));
		log::warning(text(path, " is empty: set aside as ", aside, "; starting with an empty store"));
	}
	return {};
}

Result<state::Options> store_options(const Context &context)
{
	state::Options options{.directory = context.config.paths.state + "/store", .now_ms = context.now_ms};
	options.limits.free_bytes_min = std::uint64_t{context.config.free_space_min_mib} << 20;
	options.limits.wal_reserve_bytes = options.limits.free_bytes_min / 8; // for each of two WALs
	return check_space(options.directory).transform([&] { return options; });
}

// A control plane on loopback is a cluster of one, so it creates its own bootstrap token.
Result<> provide_token(const Config &config, Files &files)
{
	const ClusterConfig &cluster = *config.cluster;
	std::error_code unused;
	if (!config.publication || !cluster.bind.address.is_loopback() || !cluster.join_seeds.empty() ||
	    file_exists(cluster.token_path) ||
	    std::filesystem::exists(cluster.data_directory + "/tls/node.crt", unused))
		return {};
	return add_bootstrap_token(files, cluster.token_path, "first", unix_ms()).transform([&] {
		log::info(text("bootstrap token: ", cluster.token_path,
			       ": created; keep a copy, because restoring a backup requires it"));
	});
}

} // namespace

Result<> check_key(const state::Store &store, const crypto::SealingKey &sealing)
{
	const auto cluster_id = store.get(cluster::key::cluster_id);
	const auto sealed = store.get(cluster::key::ca_key);
	if (!cluster_id || !sealed)
		return std::unexpected(cluster_id ? sealed.error() : cluster_id.error());
	const auto root = cluster::RootKey::of(sealing.secrets().front());
	if (!*cluster_id || !*sealed || (root && cluster::open_record(*root, **sealed)))
		return {};
	return fail(ErrorKind::invalid_argument,
		    text("records: they belong to cluster ", (*cluster_id)->value,
			 ", and secret.key cannot decrypt their secrets: put the section `cluster` back into "
			 "the configuration"));
}

Result<std::unique_ptr<state::Store>> open_standalone_store(Context &context)
{
	const auto options = NW_TRY(store_options(context));
	NW_TRY(rename_empty_databases(options.directory));
	Result<std::unique_ptr<state::Store>> store;
	run_blocking(context.loop, [&] { store = state::Store::open(options); });
	if (!store && store.error().kind == ErrorKind::corrupt)
		return fail(ErrorKind::corrupt, text(store.error().what, "; ", cluster::way_out));
	return store;
}

Result<std::unique_ptr<Membership>> open_membership(Context &context, const crypto::SealingKey &sealing,
						    const std::function<void(const Error &)> &on_damage)
{
	const auto options = NW_TRY(store_options(context));
	NW_TRY(provide_token(context.config, context.files));
	std::promise<void> stop;
	const auto sleep = [stopped = stop.get_future().share()](std::chrono::milliseconds time) {
		return stopped.wait_for(time) == std::future_status::timeout;
	};
	// A member may contact the seeds later too, and that is not a startup task.
	const auto is_opening = std::make_shared<std::atomic<bool>>(true);
	const auto on_waiting = [&context, is_opening](std::string_view line) {
		if (*is_opening)
			(void)context.startup.pending.failed("cluster", std::string(line));
		else
			log::warning(line);
	};
	auto opening = std::async(std::launch::async, [&]() -> Result<std::unique_ptr<Membership>> {
		Joining joining({.files = context.files,
				 .config = context.config,
				 .store = options,
				 .now_ms = unix_ms,
				 .wait = sleep,
				 .on_waiting = on_waiting});
		const auto cluster = NW_TRY(joining.settle());
		const auto wait = [&](std::chrono::milliseconds time) {
			joining.check_reachability(context.clock.now());
			return sleep(time);
		};
		auto membership = Membership::open(
			{context.files, cluster, options, sealing, unix_ms, wait, on_damage, on_waiting});
		if (membership)
			joining.finish();
		return membership;
	});
	while (opening.wait_for(Duration::zero()) != std::future_status::ready)
		if (!context.startup.wait(join_poll_period)) {
			stop.set_value();
			break;
		}
	auto membership = opening.get();
	*is_opening = false;
	if (membership)
		context.startup.pending.done("cluster");
	return membership;
}

} // namespace neuwerk::daemon
