// Provides a temporary directory for tests, and files with injected failures.
#pragma once

#include "base/files.h"
#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace neuwerk::cluster {

struct TestDirectory : TemporaryDirectory {
	// Mode 0600; the path of the file.
	std::string write(const std::string &name, std::string_view content) const
	{
		const std::string file = *this / name;
		std::ofstream(file, std::ios::binary) << content;
		chmod(file.c_str(), 0600);
		return file;
	}
};

inline unsigned mode_of(const std::string &path)
{
	struct stat found {};
	REQUIRE(stat(path.c_str(), &found) == 0);
	return found.st_mode & 07777;
}

// The n-th change fails (from 1), nothing else does.
class FailingFiles final : public Files {
public:
	explicit FailingFiles(int failing_step) : left_(failing_step) {}

	bool has_renamed = false;

	[[nodiscard]] Result<std::string> read(const std::string &path) override
	{
		return system_.read(path);
	}
	[[nodiscard]] Result<> write_synced(const std::string &path, std::string_view content) override
	{
		if (fails()) // half of it is there
			(void)system_.write_synced(path, content.substr(0, content.size() / 2));
		return left_ == 0 ? refusal() : system_.write_synced(path, content);
	}
	[[nodiscard]] Result<> rename(const std::string &from, const std::string &to) override
	{
		if (fails())
			return refusal();
		has_renamed = true;
		return system_.rename(from, to);
	}
	[[nodiscard]] Result<> remove(const std::string &path) override
	{
		return fails() ? refusal() : system_.remove(path);
	}
	[[nodiscard]] Result<> sync_directory(const std::string &path) override
	{
		return fails() ? refusal() : system_.sync_directory(path);
	}

private:
	bool fails()
	{
		return --left_ == 0;
	}
	static std::unexpected<Error> refusal()
	{
		return fail(ErrorKind::resource_exhausted, "the disk is full");
	}

	SystemFiles system_;
	int left_;
};

} // namespace neuwerk::cluster
