// Works on the lines of config.yaml, so that comments and layout survive.
#include "features/pair/planned_files.h"

#include "base/saved_text.h"
#include "base/spelling.h"

#include <sys/stat.h>

#include <sstream>
#include <utility>

namespace neuwerk::daemon {

namespace {

Result<std::string> write_planned(Files &files, const PlannedFile &file)
{
	const auto old = files.read(file.path);
	if (old == file.content)
		return file.path + " is up to date\n";
	struct stat before = {};
	const mode_t mode = stat(file.path.c_str(), &before) == 0 ? before.st_mode & file.mode : file.mode;
	NW_TRY(old ? write_whole(files, file.path + ".before-pair", *old)
		   : make_directories(directory_of(file.path)));
	NW_TRY(write_whole(files, file.path, file.content, mode));
	return file.path + " is written\n";
}

} // namespace

Result<std::string> read_saved_text(Files &files, const std::string &path)
{
	const auto bytes = NW_TRY(files.read(path));
	std::string converted;
	return utf8_of(bytes, converted).transform([](std::string_view content) {
		return std::string(content);
	});
}

std::string replace_pair_section(std::string_view yaml, std::string section)
{
	std::string out;
	std::istringstream lines{std::string(yaml)};
	bool is_in_section = false;
	for (std::string line; std::getline(lines, line);) {
		const bool is_remark = is_blank(line) || line.starts_with('#');
		if (!is_remark && !line.starts_with(' '))
			is_in_section = line.starts_with("pair:");
		out += is_in_section && !is_remark ? std::exchange(section, "") : line + '\n';
	}
	return out + section;
}

Result<std::string> write_files(Files &files, const std::vector<PlannedFile> &plan)
{
	std::string report;
	for (const PlannedFile &file : plan) {
		const auto line = write_planned(files, file);
		if (!line)
			return fail(line.error().kind,
				    line.error().what + "; repeat the command to write the remaining files");
		report += *line;
	}
	return report;
}

} // namespace neuwerk::daemon
