// Stages a copy of the store next to the node's files, and then replaces them.
#include "controller/recovery/restore.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/raft/new_epoch.h"
#include "base/crypto/pki.h"
#include "controller/recovery/later_revocations.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/replacement.h"
#include "controller/recovery/restore_check.h"
#include "store/identity/identity.h"
#include "store/state/copy.h"

#include <algorithm>
#include <filesystem>
#include <optional>

namespace neuwerk::daemon {

namespace {

// It is in the store's directory, so that one rename installs both.
constexpr const char *blocks_file = "/restored-blocks.json";
constexpr const char *readmission_warning =
	"warning: a data plane that was revoked after these records were saved is admitted until another "
	"data plane returns its revocation: check `neuwerkctl nodes list`, and repeat `neuwerkctl nodes "
	"revoke` where needed\n";

// Runs the steps of one restore.
class Restorer {
public:
	Restorer(Files &files, const Config &config, const Restoration &wanted, std::int64_t now_ms)
	    : files_(files), config_(config), wanted_(wanted), now_ms_(now_ms),
	      paths_(identity_paths_of(config)), secret_path_(config.paths.state + "/secret.key"),
	      staging_(successor_of(paths_.store_directory))
	{
	}

	Result<std::string> from_archive()
	{
		auto opened = NW_TRY(open_archive(files_, wanted_.archive, token_path_of(config_)));
		const BackupMetadata &facts = opened.backup.facts;
		const bool is_cluster = !facts.cluster_id.empty();
		if (is_cluster && !config_.cluster)
			return fail(ErrorKind::conflict,
				    text("restore: this is a backup of cluster ", facts.cluster_id,
					 ", but this node is configured as standalone: add the section "
					 "`cluster` with its `bind`"));
		NW_TRY(check_vacant(!is_cluster));
		NW_TRY(make_private_directory(staging_));
		NW_TRY(files_.write_synced(staging_ + "/state.db", opened.backup.records));
		if (!facts.blocks.empty())
			NW_TRY(files_.write_synced(staging_ + blocks_file, facts.blocks));
		const std::string revocations = keep_revocations();
		const Result<std::string> done =
			is_cluster ? as_cluster(opened.tokens, std::move(opened.root),
						crypto::generate_private_key(crypto::KeyType::p256))
				   : as_appliance(opened.root);
		return done ? Result<std::string>(text("restored ", opened.description, revocations, *done))
			    : done;
	}

	Result<std::string> from_own_records()
	{
		auto key_pem = NW_TRY(key_of_own_records(files_, config_));
		auto tokens = cluster::load_bootstrap_tokens(files_, token_path_of(config_));
		if (!tokens && tokens.error().kind != ErrorKind::not_found)
			return std::unexpected(tokens.error());
		const auto end = NW_TRY(state::salvage(paths_.store_directory, staging_));
		const std::string found = describe(end);
		if (!wanted_.set_aside)
			return fail(ErrorKind::conflict,
				    text("restore: nothing was changed; ", found,
					 "a restore loses later writes that other nodes committed, and "
					 "applies entries that only this node logged: run --check on every "
					 "remaining node, then add --set-aside on the node with the highest "
					 "term, then the highest index"));
		const auto done = as_cluster(tokens ? *tokens : cluster::BootstrapTokens{}, std::nullopt,
					     std::move(key_pem));
		return done ? Result<std::string>(found + *done) : done;
	}

	// Removes the leftovers of this or an earlier incomplete attempt.
	void sweep() const
	{
		std::error_code unimportant;
		for (const std::string &path : {paths_.store_directory, paths_.incarnation,
						paths_.tls_directory, secret_path_, replaced_copy()})
			std::filesystem::remove_all(successor_of(path), unimportant);
	}

private:
	static std::string successor_of(const std::string &path)
	{
		return text(path, successor_suffix);
	}

	[[nodiscard]] std::string replaced_copy() const
	{
		return paths_.store_directory + "-replaced";
	}

	// Returns a line for the operator. A damaged store is a reason for a restore, so it must not prevent
	// one.
	[[nodiscard]] std::string keep_revocations() const
	{
		if (!is_there(paths_.store_directory + "/state.db"))
			return {};
		const auto kept = [&]() -> Result<std::size_t> {
			state::Options copy = store_options();
			copy.directory = successor_of(replaced_copy());
			NW_TRY(state::salvage(paths_.store_directory, copy.directory));
			const auto replaced = NW_TRY(state::Store::open(copy));
			const auto restored = NW_TRY(state::Store::open(store_options()));
			return keep_later_revocations(*replaced, *restored);
		}();
		if (!kept)
			return text("warning: repeat the revocations that were made after the backup: ",
				    kept.error().what, '\n');
		return *kept == 0 ? "" : text("kept this host's later revocations: ", *kept, '\n');
	}

	[[nodiscard]] Result<> check_vacant(bool with_secret) const
	{
		if (wanted_.set_aside)
			return {};
		for (const std::string &path : {paths_.store_directory, paths_.tls_directory, secret_path_})
			if (is_there(path) && (with_secret || path != secret_path_))
				return fail(ErrorKind::conflict,
					    text("restore: this node already has state: ", path,
						 ": nothing was changed; add --set-aside to rename it and "
						 "continue"));
		return {};
	}

	// Also renames the membership files that have no replacement. The migration marker stays, because a
	// second migration would overwrite the restored records.
	[[nodiscard]] Result<> take_places(std::vector<std::string> replaced)
	{
		NW_TRY(files_.sync_directory(staging_));
		Replacement replacement{.aside = text(".before-restore-", format_basic_time(now_ms_ / 1000)),
					.replaced = std::move(replaced),
					.dropped = {}};
		std::vector<std::string> others = paths_.other_files;
		others.insert(others.end(), {paths_.incarnation, paths_.tls_directory});
		for (std::string &path : others)
			if (path != restoring_path_of(config_) &&
			    std::ranges::find(replacement.replaced, path) == replacement.replaced.end())
				replacement.dropped.push_back(std::move(path));
		auto done = replace_together(files_, restoring_path_of(config_), replacement);
		return done ? done : fail(done.error().kind, text("restore: ", done.error().what));
	}

	[[nodiscard]] state::Options store_options() const
	{
		state::Options options{.directory = staging_};
		options.limits.free_bytes_min = std::uint64_t{config_.free_space_min_mib} << 20;
		return options;
	}

	Result<std::string> as_cluster(const cluster::BootstrapTokens &tokens,
				       std::optional<cluster::RootKey> root, std::string key_pem)
	{
		auto node_id = NW_TRY(cluster::load_or_create_node_id(files_, paths_.node_id));
		const auto incarnation =
			NW_TRY(cluster::begin_incarnation(files_, successor_of(paths_.incarnation)));
		const auto epoch = NW_TRY(cluster::begin_epoch(store_options(),
							       {.node_id = node_id,
								.incarnation = incarnation,
								.instance_id = crypto::random_uuid(),
								.endpoint = config_.cluster->advertise,
								.key_pem = std::move(key_pem),
								.root_key = std::move(root)},
							       tokens, now_ms_));
		NW_TRY(cluster::save_tls(files_, successor_of(paths_.tls_directory), epoch.tls));
		NW_TRY(take_places({paths_.store_directory, paths_.incarnation, paths_.tls_directory}));
		const std::string &advertise = config_.cluster->advertise;
		return text("this node is the only voter of epoch ", epoch.epoch, " of cluster ",
			    epoch.cluster_id,
			    "\nstart neuwerkd here; nodes of the older epoch are refused: on each, run "
			    "`neuwerkctl node reset-identity`, then start it with cluster.join_seed ",
			    advertise.substr(0, advertise.rfind(':') + 1),
			    join_bind_of(*config_.cluster).port, '\n',
			    config_.publication ? readmission_warning : "");
	}

	Result<std::string> as_appliance(const cluster::RootKey &root)
	{
		NW_TRY(state::Store::open(store_options()));
		NW_TRY(write_whole(files_, successor_of(secret_path_), root.bytes()));
		NW_TRY(take_places({secret_path_, paths_.store_directory}));
		return text("start neuwerkd here",
			    config_.cluster ? "; it creates a cluster from these records" : "",
			    "; do not start a second appliance from this backup: both would use the same "
			    "token signing key\n");
	}

	Files &files_;
	const Config &config_;
	const Restoration &wanted_;
	const std::int64_t now_ms_;
	const cluster::IdentityPaths paths_;
	const std::string secret_path_;
	const std::string staging_; // holds the new store until it is installed
};

} // namespace

std::string restored_blocks_path(const Config &config)
{
	return identity_paths_of(config).store_directory + blocks_file;
}

Result<> check_restored(const Config &config)
{
	SystemFiles files;
	const std::string path = restoring_path_of(config);
	const auto finished = finish_replacement(files, path);
	if (!finished)
		return fail(ErrorKind::corrupt,
			    text("records: a restore was interrupted (", path, "): ", finished.error().what,
				 ": stop neuwerkd and repeat it with --set-aside"));
	if (*finished)
		log::info("records: an interrupted restore is now complete");
	return {};
}

Result<std::string> restore(Files &files, const Config &config, const Restoration &wanted,
			    std::int64_t now_ms)
{
	if (wanted.only_check)
		return wanted.archive.empty() ? check_own_records(files, config)
					      : check_archive(files, wanted.archive, token_path_of(config));
	// `set_aside` also overrides an interrupted restore that cannot be completed.
	if (const auto before = check_restored(config); !before && !wanted.set_aside)
		return std::unexpected(before.error());
	Restorer restorer(files, config, wanted, now_ms);
	restorer.sweep();
	auto done = wanted.archive.empty() ? restorer.from_own_records() : restorer.from_archive();
	if (!is_there(restoring_path_of(config))) // otherwise the next start needs them
		restorer.sweep();
	return done;
}

} // namespace neuwerk::daemon
