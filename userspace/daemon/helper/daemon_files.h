// Lets root work in the daemon's directories, where any name may be a link to one of root's files.
#pragma once

#include "base/accounts/accounts.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

// Reads and writes the daemon's directories with the daemon's permissions.
class DaemonFiles final : public Files {
public:
	explicit DaemonFiles(const Account &account) : account_(account) {}
	Result<std::string> read(const std::string &path) override;
	Result<> write_synced(const std::string &path, std::string_view content) override;
	Result<> rename(const std::string &from, const std::string &to) override;
	Result<> remove(const std::string &path) override;
	Result<> sync_directory(const std::string &path) override;

private:
	Account account_;
};

// While it exists, an offline command writes below the daemon's directories with the permissions of their
// owner, and elsewhere as root. Only one may exist, and only in a process without a helper.
class WritingAsDaemon {
public:
	explicit WritingAsDaemon(const Config &config);
	~WritingAsDaemon();
	WritingAsDaemon(const WritingAsDaemon &) = delete;
	WritingAsDaemon &operator=(const WritingAsDaemon &) = delete;

private:
	std::optional<ActingAs> acting_;
};

} // namespace neuwerk::daemon
