// Collects the entries of the support archive, and a manifest with the outcome of each.
#pragma once

#include "controller/diagnosis/sysdump.h"
#include "telemetry/findings/archive.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

class SysdumpCollector {
public:
	explicit SysdumpCollector(const SysdumpSources &sources) : sources_(sources) {}

	// Adds a file under its path without the leading slash. A missing file appears only in the manifest.
	void file(const std::string &path);
	void tree(const std::string &directory);
	void command(const std::string &archive_path, const std::vector<std::string> &words);
	void answer(const SupportFile &answer);
	// Returns why a requested response is not in the archive, or "" if it is.
	[[nodiscard]] std::string fault_of(const SupportFile &answer) const;
	void summary(std::string_view name, std::string json);

	// Appends summary/manifest.json as the last entry.
	[[nodiscard]] Result<std::string> finish();

private:
	struct Line { // of the manifest
		std::string_view kind;
		std::string source, archive_path;
		std::string_view status;
		std::string note;
	};
	void add(Line line, std::string content);
	void tree_entry(const std::string &path);

	const SysdumpSources &sources_;
	std::vector<observe::ArchiveEntry> entries_;
	std::vector<Line> manifest_;
	std::size_t bytes_ = 0;
};

} // namespace neuwerk::daemon
