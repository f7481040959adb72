// Simulates the disk of a data plane.
#pragma once

#include "base/files.h"

#include <map>
#include <optional>

namespace neuwerk::distribution {

struct MemoryDisk final : Files {
	std::map<std::string, std::string> files;
	std::optional<int> changes_left; // then it is full, or the power is gone

	Result<std::string> read(const std::string &path) override
	{
		if (!files.contains(path))
			return fail(ErrorKind::not_found, path);
		return files[path];
	}
	Result<> write_synced(const std::string &path, std::string_view content) override
	{
		return change().transform([&] { files[path] = content; });
	}
	Result<> rename(const std::string &from, const std::string &to) override
	{
		return read(from)
			.and_then([&](const std::string &content) { return write_synced(to, content); })
			.and_then([&] { return remove(from); });
	}
	Result<> remove(const std::string &path) override
	{
		files.erase(path);
		return {};
	}
	Result<> sync_directory(const std::string &) override
	{
		return change();
	}

private:
	Result<> change()
	{
		if (changes_left && (*changes_left)-- <= 0)
			return fail(ErrorKind::resource_exhausted, "No space left on device");
		return {};
	}
};

} // namespace neuwerk::distribution
