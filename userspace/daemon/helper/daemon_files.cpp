// Changes the file system user for each operation, or for a whole command.
#include "daemon/helper/daemon_files.h"

#include "base/delegated_files.h"
#include "daemon/helper/ownership.h"
#include "daemon/helper/trusted_path.h"

#include <fcntl.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

template <typename Method, typename... Arguments>
auto as_account(const Account &account, Method method, const Arguments &...arguments)
{
	const ActingAs acting(account);
	return (SystemFiles().*method)(arguments...);
}

struct {
	std::vector<std::string> directories;
	uid_t owner = 0;
} offline;

bool is_daemons(const std::string &path)
{
	return std::ranges::any_of(offline.directories, std::bind_front(is_below, path));
}

Fd open_as_root(const std::string &path, FilePurpose purpose)
{
	if (is_daemons(path))
		return {};
	const ActingAs root({});
	return Fd(open(path.c_str(), open_flags_of(purpose), 0600));
}

// The command goes on to fill a new directory beside one of the daemon's, such as DATA_DIR.restoring.
bool change_as_root(FileChange change, const std::string &path, const std::string &new_path)
{
	if (is_daemons(path) || is_daemons(new_path))
		return false;
	const ActingAs root({});
	if (!change_file_at(AT_FDCWD, change, path, new_path))
		return false;
	const auto is_beside = [&](const std::string &each) { return (path + '.').starts_with(each + '.'); };
	return change != FileChange::make_directory || std::ranges::none_of(offline.directories, is_beside) ||
	       lchown(path.c_str(), offline.owner, -1) == 0;
}

} // namespace

Result<std::string> DaemonFiles::read(const std::string &path)
{
	return as_account(account_, &SystemFiles::read, path);
}

Result<> DaemonFiles::write_synced(const std::string &path, std::string_view content)
{
	return as_account(account_, &SystemFiles::write_synced, path, content);
}

Result<> DaemonFiles::rename(const std::string &from, const std::string &to)
{
	return as_account(account_, &SystemFiles::rename, from, to);
}

Result<> DaemonFiles::remove(const std::string &path)
{
	return as_account(account_, &SystemFiles::remove, path);
}

Result<> DaemonFiles::sync_directory(const std::string &path)
{
	return as_account(account_, &SystemFiles::sync_directory, path);
}

WritingAsDaemon::WritingAsDaemon(const Config &config)
{
	const Account owner = owner_of_directory(config.paths.state);
	if (owner.uid == geteuid())
		return;
	offline = {daemon_directories(config), owner.uid};
	if (owner_of_directory(config.http.tls_directory).uid == 0) // It may be a shared one.
		std::erase(offline.directories, config.http.tls_directory);
	set_file_delegate({open_as_root, change_as_root, nullptr});
	acting_.emplace(Account{owner.uid, owner.gid, true});
}

WritingAsDaemon::~WritingAsDaemon()
{
	set_file_delegate({});
}

} // namespace neuwerk::daemon
