// Finds the directory of the running program, from which the paths of other installed files are derived.
#pragma once

#include <filesystem>

namespace neuwerk {

// It is empty if /proc is not mounted. It stays correct after an upgrade has replaced the program.
[[nodiscard]] inline std::filesystem::path own_directory()
{
	std::error_code ignored;
	return std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
}

} // namespace neuwerk
