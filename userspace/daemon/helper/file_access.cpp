// Checks the text of a path against the configuration, and then resolves it without the daemon's links.
#include "daemon/helper/file_access.h"

#include "api/certificates/tls_material.h"
#include "base/own_directory.h"
#include "base/text.h"
#include "controller/config/named_paths.h"
#include "controller/host/floating_addresses.h"
#include "daemon/helper/ownership.h"
#include "daemon/helper/trusted_path.h"
#include "features/logs/logs_config.h"

#include <fcntl.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

bool deny()
{
	errno = EACCES;
	return false;
}

std::string name_in_directory(const std::string &path)
{
	return path.substr(path.rfind('/') + 1);
}

// Opening a device or a FIFO could have an effect, or block.
bool is_regular(const Fd &file, struct stat &status)
{
	return file && ((fstat(file.get(), &status) == 0 && S_ISREG(status.st_mode)) || deny());
}

std::string path_of_descriptor(const Fd &file)
{
	return text("/proc/self/fd/", file.get());
}

} // namespace

FileAccess::FileAccess(std::string config_path, const Config &config, const Account &account)
    : config_path_(std::move(config_path)), config_(config), account_(account),
      readable_directories_(daemon_directories(config))
{
	const HttpConfig &http = config.http;
	const api::TlsMaterial tls = api::tls_material_of(
		{http.tls_directory, http.certificate_path, http.key_path, http.ca_path, {}, 0});
	writable_ = {{config.paths.socket},
		     {tls.certificate_path, true},
		     {tls.key_path, true},
		     {tls.ca_path, true},
		     {tls.ca_key_path, true}};
	if (const auto &cluster = config.cluster)
		writable_.insert(
			writable_.end(),
			{{cluster->node_id_path}, {cluster->token_path, true}, {cluster->data_directory}});
	for (const FabricConfig &fabric : config.gossip.fabrics)
		writable_.push_back({fabric.node_key_path, true});
	for (const logs::OutputSettings &output : config.of<LogsConfig>().outputs)
		if (output.type == logs::OutputType::file)
			writable_.push_back({output.path});
	// Below its own directories, the daemon needs help only with a file that root has put there.
	std::erase_if(readable_directories_, [&](const std::string &path) {
		struct stat status {};
		return fstat(open_trusted(path, account.uid).get(), &status) != 0 ||
		       status.st_uid != account.uid;
	});
	const char *credentials = secure_getenv("CREDENTIALS_DIRECTORY");
	readable_directories_.insert(readable_directories_.end(),
				     {config.gossip.secrets_directory, credentials ? credentials : "",
				      own_directory().parent_path() / "share/neuwerk/manual"});
}

// The file is read again, because a reload may name another policy file.
bool FileAccess::is_named(const std::string &path)
{
	const std::scoped_lock lock(mutex_);
	if (named_.contains(path))
		return true;
	if (auto content = SystemFiles().read(config_path_); content && *content != config_text_) {
		config_text_ = std::move(*content);
		named_.merge(paths_named_in(config_text_));
	}
	return named_.contains(path);
}

const FileAccess::Writable *FileAccess::writable_of(const std::string &path)
{
	auto found = std::ranges::find(writable_, path, &Writable::path);
	if (found == writable_.end() && path != config_path_ && !is_named(path))
		found = std::ranges::find_if(writable_, [&](const Writable &each) {
			return path.starts_with(each.path + '.') &&
			       !path.substr(each.path.size()).contains('/');
		});
	if (found == writable_.end() || found->path.empty() || path.contains('\0'))
		return nullptr;
	struct stat status {};
	const bool is_foreign =
		found->may_be_foreign && lstat(path.c_str(), &status) == 0 && status.st_uid != account_.uid;
	return is_foreign ? nullptr : &*found;
}

bool FileAccess::may_read(const std::string &path)
{
	return !path.contains('\0') &&
	       (path == config_path_ || path == keepalived_config_path ||
		std::ranges::any_of(readable_directories_, std::bind_front(is_below, path)) ||
		std::ranges::contains(writable_, path, &Writable::path) || is_named(path) ||
		writable_of(path));
}

Fd FileAccess::open_for_reading(const helper::OpenFile &request)
{
	Fd file = may_read(request.path) || deny() ? open_trusted(request.path, account_.uid) : Fd();
	if (struct stat status{}; !is_regular(file, status))
		return {};
	if (request.purpose == FilePurpose::inspect)
		return file;
	return Fd(::open(path_of_descriptor(file).c_str(), O_RDONLY | O_CLOEXEC));
}

// The file then belongs to the daemon. It is truncated only after the checks.
Fd FileAccess::open_for_writing(const helper::OpenFile &request)
{
	const Fd parent = writable_of(request.path) || deny()
				  ? open_trusted(directory_of(request.path), account_.uid)
				  : Fd();
	if (!parent)
		return {};
	const bool is_log = request.purpose == FilePurpose::append;
	const int flags = (open_flags_of(request.purpose) & ~O_TRUNC) | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	const std::string name = name_in_directory(request.path);
	Fd file(openat(parent.get(), name.c_str(), flags, is_log ? 0640 : 0600));
	if (!file &&
	    errno == EACCES) { // Under systemd, root may not override the permissions of the daemon's file.
		const ActingAs owner({account_.uid, account_.gid, true});
		file = Fd(openat(parent.get(), name.c_str(), flags & ~O_CREAT));
	}
	struct stat status {};
	if (!is_regular(file, status) || (status.st_nlink > 1 && status.st_uid != account_.uid && !deny()))
		return {};
	// A log stays root's, so that logrotate and its readers see no change.
	if (!is_log && (ftruncate(file.get(), 0) != 0 || fchown(file.get(), account_.uid, -1) != 0))
		return {};
	return file;
}

helper::OpenedFile FileAccess::open(const helper::OpenFile &request)
{
	const bool is_write =
		request.purpose == FilePurpose::replace || request.purpose == FilePurpose::append;
	Fd file = is_write ? open_for_writing(request) : open_for_reading(request);
	const int error = file ? 0 : errno;
	return {std::move(file), error};
}

bool FileAccess::may_change(const helper::ChangeFile &request)
{
	const std::string &path = request.path;
	const auto leads_to_writable = [&] {
		return std::ranges::any_of(writable_,
					   [&](const Writable &each) { return is_below(each.path, path); });
	};
	switch (request.change) {
	case FileChange::remove:
		return writable_of(path) != nullptr;
	case FileChange::rename:
		return writable_of(path) && writable_of(path) == writable_of(request.new_path);
	case FileChange::make_directory:
	case FileChange::sync_directory:
		return leads_to_writable() || writable_of(path);
	case FileChange::make_private:
		return path == config_.http.key_path || path == config_.http.tls_directory + "/node.key";
	}
	return false;
}

int FileAccess::change(const helper::ChangeFile &request)
{
	if (!may_change(request))
		return EACCES;
	const FileChange change = request.change;
	if (change == FileChange::sync_directory || change == FileChange::make_private) {
		const Fd file = open_trusted(request.path, account_.uid);
		struct stat status {};
		if (!file || (change == FileChange::make_private && !is_regular(file, status)))
			return errno;
		const bool is_done = (status.st_mode & 0777) == 0600 ||
				     change_file_at(AT_FDCWD, change, path_of_descriptor(file), "");
		return is_done ? 0 : errno;
	}
	const Fd parent = open_trusted(directory_of(request.path), account_.uid);
	const std::string name = name_in_directory(request.path);
	if (!parent || !change_file_at(parent.get(), change, name, name_in_directory(request.new_path)))
		return errno;
	if (change == FileChange::make_directory && writable_of(request.path)) {
		const Fd made(
			openat(parent.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
		return fchown(made.get(), account_.uid, -1) == 0 ? 0 : errno;
	}
	return 0;
}

// The socket belongs to root, so that root's commands connect without CAP_DAC_OVERRIDE.
Result<> FileAccess::bind_api_socket(int socket) const
{
	const std::string &path = config_.paths.socket;
	const Fd parent = open_trusted(directory_of(path), account_.uid);
	struct stat status {};
	const bool is_daemons = !parent || fstat(parent.get(), &status) != 0 || status.st_uid == account_.uid;
	{
		const ActingAs owner(is_daemons ? account_ : Account{geteuid(), getegid()});
		NW_TRY(bind_private_socket(socket, path));
	}
	const Fd file = open_trusted(path, account_.uid);
	if (fstat(file.get(), &status) == 0 && S_ISSOCK(status.st_mode) && status.st_uid == account_.uid)
		(void)!fchownat(file.get(), "", geteuid(), getegid(), AT_EMPTY_PATH);
	return {};
}

} // namespace neuwerk::daemon
