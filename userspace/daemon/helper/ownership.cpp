// Changes owners through descriptors, because a process of the daemon's user may rename files meanwhile.
#include "daemon/helper/ownership.h"

#include "api/certificates/tls_material.h"
#include "base/log.h"
#include "base/own_directory.h"
#include "base/text.h"
#include "daemon/helper/trusted_path.h"
#include "dataplane/maps/maps.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <filesystem>
#include <set>

namespace neuwerk::daemon {

namespace {

constexpr int depth_limit_count = 16;

// The owner of one of these could replace the files of other programs, or what root reads and runs.
std::vector<std::filesystem::path> shared_directories(const std::string &config_path)
{
	std::vector<std::filesystem::path> all{"/",          "/dev/shm", "/etc",           "/etc/neuwerk",
					       "/etc/pki",   "/etc/ssl", "/etc/ssl/certs", "/etc/ssl/private",
					       "/home",      "/mnt",     "/opt",           "/root",
					       "/run",       "/srv",     "/tmp",           "/usr",
					       "/usr/local", "/var",     "/var/cache",     "/var/lib",
					       "/var/log",   "/var/tmp"};
	std::error_code code;
	for (auto path : {std::filesystem::absolute(config_path, code),
			  std::filesystem::canonical(config_path, code), own_directory() / "neuwerkd"})
		while (path.has_relative_path())
			all.push_back(path = path.parent_path());
	return all;
}

class OwnerChange {
public:
	explicit OwnerChange(uid_t new_owner) : uid(new_owner) {}

	const uid_t uid;
	std::vector<std::string> tops; // the directories at which a change has begun
	std::vector<std::filesystem::path> shared;

	[[nodiscard]] bool is_shared(const Fd &directory) const
	{
		std::error_code code;
		return std::ranges::any_of(shared, [&](const auto &path) {
			return equivalent(path, text("/proc/self/fd/", directory.get()), code);
		});
	}
	// A directory changes last, so only one that belongs to the user can contain that user's hard links.
	Result<> change(const Fd &file, const std::string &path, bool is_exposed = false, int depth = 0)
	{
		struct stat status {};
		if (fstat(file.get(), &status) != 0 || depth == depth_limit_count)
			return {};
		if (S_ISLNK(status.st_mode))
			return change_linked_directory(path, depth);
		if (S_ISDIR(status.st_mode))
			NW_TRY(change_entries(file, path, status.st_uid == uid, depth));
		else if (is_exposed && status.st_nlink > 1)
			return {};
		if (status.st_uid == uid || is_on_bpffs(file) ||
		    fchownat(file.get(), "", uid, -1, AT_EMPTY_PATH) == 0 || errno == EROFS)
			return {};
		return std::unexpected(system_error("change the owner", path, errno));
	}

private:
	static bool is_on_bpffs(const Fd &file)
	{
		struct statfs system {};
		return fstatfs(file.get(), &system) == 0 && system.f_type == BPF_FS_MAGIC;
	}
	Result<> change_entries(const Fd &directory, const std::string &path, bool is_exposed, int depth)
	{
		std::error_code code;
		for (std::filesystem::directory_iterator entry(text("/proc/self/fd/", directory.get()), code),
		     end;
		     !code && entry != end; entry.increment(code))
			NW_TRY(change(Fd(open(entry->path().c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)),
				      text(path, '/', entry->path().filename().string()), is_exposed,
				      depth + 1));
		return {};
	}
	// Root may have moved a part of the state to another disk.
	Result<> change_linked_directory(const std::string &path, int depth)
	{
		const Fd target = open_trusted(path, uid);
		struct stat status {};
		if (fstat(target.get(), &status) != 0 || !S_ISDIR(status.st_mode) || is_shared(target) ||
		    !visited_.emplace(status.st_dev, status.st_ino).second)
			return {};
		tops.push_back(path);
		return change(target, path, false, depth + 1);
	}

	std::set<std::pair<dev_t, ino_t>> visited_; // targets of links
};

Result<> hand_over_directory(const Config &config, const std::string &path, OwnerChange &owner)
{
	if (std::ranges::any_of(daemon_directories(config), std::bind_front(is_below, path)))
		return {};
	(void)make_directories(path); // The component that needs it reports a failure.
	const Fd directory = open_trusted(path, owner.uid);
	if (directory && !owner.is_shared(directory)) {
		owner.tops.push_back(path);
		return owner.change(directory, path);
	}
	if (!directory || path == config.http.tls_directory) // The helper then opens its files.
		return {};
	return fail(ErrorKind::forbidden,
		    text(path, " holds programs, configuration or other shared files, so it cannot belong to "
			       "the user of neuwerkd: configure a directory below it"));
}

// The daemon renews a certificate that it has made, also at a configured path.
void hand_over_own_certificate(const HttpConfig &http, uid_t uid)
{
	const api::TlsMaterial paths = api::tls_material_of(
		{http.tls_directory, http.certificate_path, http.key_path, http.ca_path, {}, 0});
	const Fd leaf = open_trusted(paths.certificate_path, uid);
	struct stat status {};
	if (fstat(leaf.get(), &status) != 0 || status.st_uid == uid || !S_ISREG(status.st_mode) ||
	    !api::is_own_leaf(SystemFiles().read(text("/proc/self/fd/", leaf.get())).value_or("")))
		return;
	for (const std::string &path : {paths.ca_path, paths.key_path, paths.certificate_path})
		(void)OwnerChange(uid).change(open_trusted(path, uid), path);
}

bool is_shared_map(const std::string &name)
{
	return name.starts_with("flow_table_") || name == "proxy_listeners" || name == "geneve_counters" ||
	       std::ranges::any_of(dataplane::map_table(), [&](const auto &row) { return row.name == name; });
}

} // namespace

std::vector<std::string> daemon_directories(const Config &config)
{
	std::vector<std::string> all{config.paths.state, config.paths.run, config.http.tls_directory};
	if (config.cluster)
		all.push_back(config.cluster->data_directory);
	if (config.subscription)
		all.push_back(config.subscription->cache_directory);
	return all;
}

Result<Account> hand_over_files(const Config &config, const std::string &config_path)
{
	Account account = daemon_account();
	if (geteuid() != 0)
		return account;
	hand_over_own_certificate(config.http, account.uid);
	OwnerChange owner(account.uid);
	owner.shared = shared_directories(config_path);
	for (const std::string &path : daemon_directories(config))
		NW_TRY(hand_over_directory(config, path, owner));
	const auto hidden = std::ranges::find_if_not(owner.tops, std::bind_front(can_reach, account));
	account.needs_search = hidden != owner.tops.end();
	if (account.needs_search)
		log::warning(text("neuwerkd can read every file of this host, because only root can search a "
				  "directory above ",
				  *hidden));
	return account;
}

// Root stays the owner, because under systemd it may not override permissions.
Result<> share_maps(const std::string &bpffs, const Account &account)
{
	const auto share = [&](const std::string &path, mode_t access) -> Result<> {
		struct stat status {};
		if (stat(path.c_str(), &status) != 0 ||
		    (status.st_gid == account.gid && (status.st_mode & access) == access))
			return {};
		if (chown(path.c_str(), -1, account.gid) != 0 ||
		    chmod(path.c_str(), status.st_mode | access) != 0)
			return std::unexpected(system_error("change the group", path, errno));
		return {};
	};
	std::error_code code;
	for (const auto &entry : std::filesystem::directory_iterator(bpffs, code))
		if (is_shared_map(entry.path().filename()))
			NW_TRY(share(entry.path(), S_IRGRP | S_IWGRP));
	return share(bpffs, S_IXGRP);
}

} // namespace neuwerk::daemon
