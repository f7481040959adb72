// Wraps real files for tests, and fails one change, or all changes after a simulated power loss.
#pragma once

#include "base/files.h"

namespace neuwerk::daemon {

class DyingFiles final : public Files {
public:
	int changes = 0;           // so far, from 0
	int refused_at = -1;       // only this change fails
	int dead_from = 1'000'000; // this change and all later ones fail

	[[nodiscard]] Result<std::string> read(const std::string &path) override
	{
		return system_.read(path);
	}
	[[nodiscard]] Result<> write_synced(const std::string &path, std::string_view content) override
	{
		const bool is_refused = refuses();
		auto written = system_.write_synced(path, is_refused ? content.substr(0, content.size() / 2)
								     : content);
		return is_refused ? refusal(path) : written;
	}
	[[nodiscard]] Result<> rename(const std::string &from, const std::string &to) override
	{
		return refuses() ? refusal(from) : system_.rename(from, to);
	}
	[[nodiscard]] Result<> remove(const std::string &path) override
	{
		return refuses() ? refusal(path) : system_.remove(path);
	}
	[[nodiscard]] Result<> sync_directory(const std::string &path) override
	{
		return refuses() ? refusal(path) : system_.sync_directory(path);
	}

private:
	bool refuses()
	{
		const int number = changes++;
		return number == refused_at || number >= dead_from;
	}
	static Result<> refusal(const std::string &path)
	{
		return fail(ErrorKind::internal, path + ": Input/output error");
	}
	SystemFiles system_;
};

} // namespace neuwerk::daemon
