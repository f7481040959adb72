// What this host was like before neuwerkd changed it, so that `neuwerkd uninstall` can put it back:
// <state>/host-before, a line "KEY VALUE" each.
//
// The first value counts, over restarts, upgrades and starts that were killed: it is on disk before the
// change.
#pragma once

#include "base/files.h"

#include <functional>
#include <map>
#include <string>

namespace neuwerk::daemon {

// Temporary file, fsync, rename, fsync of the directory: after an error `path` is what it was.
[[nodiscard]] Result<> write_note(Files &files, const std::string &path, const std::string &content);

// Writes to a file of /proc/sys or /sys, which knows neither truncation nor fsync.
using WriteSetting = std::function<Result<>(const std::string &path, const std::string &content)>;
[[nodiscard]] Result<> write_setting(const std::string &path, const std::string &content);

class HostBefore {
public:
	// `is_late`: an earlier version, which wrote nothing down, has changed this host already. What is as
	// we want it may then be its work, and is not remembered as the host's own.
	HostBefore(Files &files, const std::string &state_directory, bool is_late,
		   WriteSetting write = write_setting);

	// Gives a setting this content, after remembering what it had; whether it had another one. Fails when
	// it cannot be read or written. A full disk is a warning: a host that cannot remember is protected
	// too.
	[[nodiscard]] Result<bool> change(const std::string &path, const std::string &content);

	// Remembers a fact that is no setting; later calls for the same key change nothing.
	void remember(const std::string &key, const std::string &value);
	[[nodiscard]] std::string recall(const std::string &key) const; // empty: nothing
	[[nodiscard]] Result<> forget(const std::string &key);

	[[nodiscard]] const std::map<std::string, std::string> &all() const
	{
		return values_;
	}

	// Puts every file back that still exists and forgets everything. Whether there was anything; fails
	// with the first file that cannot be written, and remembers all then.
	[[nodiscard]] Result<bool> restore();
	// Puts one setting back and forgets it. Returns whether it was remembered.
	[[nodiscard]] Result<bool> restore(const std::string &path);

private:
	[[nodiscard]] Result<> save() const;

	Files &files_;
	std::string path_;
	bool is_late_;
	WriteSetting write_;
	std::map<std::string, std::string> values_;
};

} // namespace neuwerk::daemon
