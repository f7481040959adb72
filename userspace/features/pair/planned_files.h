// Edits and writes the files of a pair. A replaced file is kept as NAME.before-pair.
#pragma once

#include "base/files.h"

#include <vector>

namespace neuwerk::daemon {

struct PlannedFile {
	std::string path, content;
	mode_t mode = 0644; // of a new file
};

[[nodiscard]] Result<std::string> read_saved_text(Files &files, const std::string &path);
// Puts `section` in the place of the section `pair`, or at the end. All other lines stay as they are.
[[nodiscard]] std::string replace_pair_section(std::string_view yaml, std::string section);
// Writes those that differ, in their order. Returns one line for each.
[[nodiscard]] Result<std::string> write_files(Files &files, const std::vector<PlannedFile> &plan);

} // namespace neuwerk::daemon
