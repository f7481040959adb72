// Inspects a backup, or a store that another process may be writing.
//
// A copy of a live SQLite database is consistent if the WAL was copied after the database and was not reset
// meanwhile. Every page that a checkpoint moves during the copy is then also in the WAL.
#include "controller/recovery/restore_check.h"

#include "base/printable.h"
#include "base/disk_space.h"
#include "base/error_codes.h"
#include "base/fd.h"
#include "base/text.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/replacement.h"
#include "controller/recovery/restore.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <optional>

namespace neuwerk::daemon {

namespace {

// A checkpoint runs every few thousand writes. It rarely overlaps a copy, so three attempts are enough.
constexpr int copy_limit_count = 3;
constexpr std::size_t wal_header_bytes = 32; // with its salts, which are new in each WAL

// A temporary directory for one copy. It first removes the leftovers of an interrupted check.
class CopyPlace {
public:
	[[nodiscard]] static Result<CopyPlace> take(const std::string &path)
	{
		NW_TRY(make_private_directory(path));
		Fd lock(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
		if (!lock)
			return std::unexpected(system_error("open", path, errno));
		if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
			return fail(
				ErrorKind::conflict,
				text("restore: another process is already checking the records, in ", path));
		return CopyPlace(path, std::move(lock));
	}
	CopyPlace(CopyPlace &&) = default;
	CopyPlace &operator=(CopyPlace &&) = delete;
	~CopyPlace()
	{
		std::error_code unimportant;
		if (lock_)
			std::filesystem::remove_all(path_, unimportant);
	}
	// Returns a path that does not exist yet.
	[[nodiscard]] std::string fresh() const
	{
		std::error_code unimportant;
		std::filesystem::remove_all(path_ + "/copy", unimportant);
		return path_ + "/copy";
	}

private:
	CopyPlace(std::string path, Fd lock) : path_(std::move(path)), lock_(std::move(lock)) {}
	std::string path_;
	Fd lock_;
};

std::uint64_t bytes_in(const std::string &directory)
{
	std::uint64_t bytes = 0;
	std::error_code failed;
	for (const auto &entry : std::filesystem::directory_iterator(directory, failed)) {
		const std::uintmax_t size = entry.file_size(failed);
		bytes += failed ? 0 : size;
	}
	return bytes;
}

Result<std::string> place_for(std::uint64_t bytes, const Config &config)
{
	const std::uint64_t spare_bytes = std::uint64_t{config.free_space_min_mib} << 20;
	for (const std::string &directory : {config.paths.state, config.paths.run})
		if (const auto free_bytes = free_bytes_of(directory);
		    free_bytes && *free_bytes >= bytes + spare_bytes)
			return directory + "/restore-check";
	return fail(ErrorKind::resource_exhausted,
		    text("restore: checking the records needs a temporary copy of ", bytes >> 20,
			 " MiB, plus a reserve of ", config.free_space_min_mib,
			 " MiB (storage.free_space_min_mib): neither ", config.paths.state, " nor ",
			 config.paths.run, " has enough free space"));
}

// The result changes when a WAL is reset.
std::string wal_headers_of(const std::string &store)
{
	std::string headers;
	for (const char *name : {"/state.db-wal", "/raft.db-wal"}) {
		std::array<char, wal_header_bytes> header{};
		const Fd file(open((store + name).c_str(), O_RDONLY | O_CLOEXEC));
		if (file)
			(void)!pread(file.get(), header.data(), header.size(), 0);
		headers.append(header.data(), header.size());
	}
	return headers;
}

// The other process may also compact its log between the two files. That copy looks damaged, so it is
// retried.
Result<state::CopyEnd> end_of(const std::string &store, const CopyPlace &place)
{
	for (int copies = 1;; copies++) {
		const std::string before = wal_headers_of(store);
		auto end = state::salvage(store, place.fresh());
		const bool is_whole = wal_headers_of(store) == before;
		if (is_whole && (end || copies == copy_limit_count))
			return end;
		if (copies == copy_limit_count)
			return fail(ErrorKind::unavailable,
				    "restore: the records change faster than they can be copied: the cluster "
				    "still accepts writes, so nothing is lost");
	}
}

int refuse(const Error &error, int exit_code)
{
	std::fprintf(stderr, "%s: %s\n", program_invocation_short_name,
		     printable(error.what, Escape::controls_but_layout).c_str());
	return error.kind == ErrorKind::forbidden ? exit_privilege : exit_code;
}

} // namespace

Result<OpenedBackup> open_archive(Files &files, const std::string &archive, const std::string &token_path)
{
	auto file = NW_TRY(Mapping::of(archive));
	auto backup = NW_TRY(read_backup(file.view()));
	auto tokens = NW_TRY(cluster::load_bootstrap_tokens(files, token_path));
	auto root = NW_TRY(open_backup(backup, tokens));
	const BackupMetadata &facts = backup.facts;
	std::string description =
		text(facts.cluster_id.empty() ? text("the appliance ", facts.node_id)
					      : text("cluster ", facts.cluster_id, " in epoch ", facts.epoch),
		     " as of ", facts.created, ", index ", facts.index, " of term ", facts.term,
		     ", by neuwerkd ", facts.version, '\n');
	return OpenedBackup{std::move(file), std::move(backup), std::move(tokens), std::move(root),
			    std::move(description)};
}

Result<std::string> check_archive(Files &files, const std::string &archive, const std::string &token_path)
{
	const auto opened = NW_TRY(open_archive(files, archive, token_path));
	return text("the backup is intact, and the token file decrypts it: ", opened.description);
}

Result<std::string> key_of_own_records(Files &files, const Config &config)
{
	const cluster::IdentityPaths paths = identity_paths_of(config);
	if (!config.cluster || !is_there(paths.store_directory))
		return fail(ErrorKind::conflict, text("restore: this node holds no records of a cluster (",
						      paths.store_directory, "): restore a backup"));
	auto key_pem = files.read(paths.tls_directory + "/node.key");
	if (!key_pem && key_pem.error().kind == ErrorKind::not_found)
		return fail(ErrorKind::conflict,
			    text("restore: ", paths.tls_directory,
				 " lacks the key that decrypts this node's secrets: restore a backup"));
	return key_pem;
}

std::string describe(const state::CopyEnd &end)
{
	return text("the last entry of this node is of term ", end.term, ", index ", end.index, '\n');
}

Result<std::string> check_own_records(Files &files, const Config &config)
{
	if (is_there(restoring_path_of(config)))
		return fail(ErrorKind::conflict, "restore: an earlier restore was interrupted: to finish it, "
						 "start neuwerkd or repeat that command with --set-aside");
	NW_TRY(key_of_own_records(files, config));
	const std::string store = identity_paths_of(config).store_directory;
	auto path = NW_TRY(place_for(bytes_in(store), config));
	const auto place = NW_TRY(CopyPlace::take(path));
	const auto end = NW_TRY(end_of(store, place));
	return text(describe(end),
		    "restore on the node with the highest term; if terms are equal, the highest index\n");
}

int check_restoration(const std::string &config_path, const ClusterFlags &flags, ConfigSections sections,
		      const Restoration &wanted)
{
	SystemFiles files;
	const bool needs_config = wanted.archive.empty() || !flags.token_path;
	const auto config =
		needs_config ? read_config(files, config_path, flags, sections) : Result<Config>();
	if (!config && config.error().kind == ErrorKind::not_found && !wanted.archive.empty())
		return refuse({config.error().kind,
			       text(config.error().what, ": without a configuration file, specify the token "
							 "file: --bootstrap-token-path FILE")},
			      exit_config);
	if (!config)
		return refuse(config.error(), exit_config);
	const auto seen = wanted.archive.empty()
				  ? check_own_records(files, *config)
				  : check_archive(files, wanted.archive,
						  needs_config ? token_path_of(*config) : *flags.token_path);
	if (!seen)
		return refuse(seen.error(), exit_failed);
	return std::fputs(seen->c_str(), stdout) >= 0 && std::fflush(stdout) == 0 ? exit_ok : exit_failed;
}

} // namespace neuwerk::daemon
