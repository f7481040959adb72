// Provides the files of the web console, which the build bundles from console/ and embeds in the program.
#pragma once

#include <span>
#include <string_view>

namespace neuwerk::console {

struct File {
	std::string_view path; // in the URL
	std::string_view content_type;
	std::string_view plain, gzip;
};

// The name of each file below this path contains a hash of its content.
inline constexpr std::string_view assets_path = "/assets/";
inline constexpr std::string_view page_path = "/index.html";

// scripts/lib/bundle_console.py generates the definition.
[[nodiscard]] std::span<const File> files();

} // namespace neuwerk::console
