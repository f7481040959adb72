// Records the host's original settings, so that `neuwerkd uninstall` can restore them. <state>/host-before
// has one line "KEY VALUE" for each.
//
// The first recorded value is kept across restarts, upgrades and crashes. It is on disk before the setting
// changes.
#pragma once

#include "base/files.h"

#include <functional>
#include <map>
#include <string>

namespace neuwerk::daemon {

// Writes atomically: temporary file, fsync, rename, directory fsync. After an error `path` is unchanged.
[[nodiscard]] Result<> write_note(Files &files, const std::string &path, const std::string &content);

// Writes to a file in /proc/sys or /sys, which supports neither truncation nor fsync.
using WriteSetting = std::function<Result<>(const std::string &path, const std::string &content)>;
[[nodiscard]] Result<> write_setting(const std::string &path, const std::string &content);

class HostBefore {
public:
	// `is_late`: an earlier version has changed this host without recording it. A setting that already
	// has the wanted value may then be its work, and is not recorded as the original.
	HostBefore(Files &files, const std::string &state_directory, bool is_late,
		   WriteSetting write = write_setting);

	// Records the old value, writes `content`, and returns whether they differ. Fails if the setting
	// cannot be read or written. A full disk causes only a warning, so that the host is still protected.
	[[nodiscard]] Result<bool> change(const std::string &path, const std::string &content);

	// Records a value that is not a kernel setting. Later calls for the same key change nothing.
	void remember(const std::string &key, const std::string &value);
	[[nodiscard]] std::string recall(const std::string &key) const; // empty: nothing
	[[nodiscard]] Result<> forget(const std::string &key);

	[[nodiscard]] const std::map<std::string, std::string> &all() const
	{
		return values_;
	}

	// Restores every file that still exists, clears the record, and returns whether it had entries. Fails
	// at the first file that cannot be written, and then keeps all entries.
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
