// Lists the presets: named lists of the hosts that a package manager or a code host needs.
//
// The hosts of a released name never change, so a document means the same in every release that accepts it.
// Other hosts get a new name, such as pypi-2, which becomes `replaced_by` of all earlier ones.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace neuwerk::hosts {

struct Preset {
	std::string_view name; // without '@'
	std::string_view description;
	std::vector<std::string_view> hosts;   // entries of match.hosts, as parse_entry() returns them
	std::vector<std::uint16_t> ports;      // the TCP ports that the clients use by default
	std::vector<std::string_view> sources; // URLs of the documents that name the hosts
	std::string_view note;                 // what the preset leaves out, and where it lets data out
	// A host of the preset that serves unrelated customers too, or empty. A connection to it is no reason
	// to offer the preset.
	std::string_view shared_host = {};
	// The hosts of the preset on which anyone with an account can receive data.
	std::vector<std::string_view> upload_hosts = {};
	std::string_view replaced_by = {}; // the name of its newest successor, or empty
};

// Sorted by name. Two presets share a hostname only if one of them is replaced.
[[nodiscard]] std::span<const Preset> presets();
// `name` has no '@'. The error lists the known names.
[[nodiscard]] Result<const Preset *> find_preset(std::string_view name);
// Returns the preset that covers a parsed hostname and is not replaced, or null.
[[nodiscard]] const Preset *preset_with(std::string_view hostname);

// Returns a sentence that names the upload hosts among `entries` with their presets, or nothing.
[[nodiscard]] std::string upload_notice(std::span<const std::string> entries);

// Returns whether an entry, as a person wrote it, starts with '@'.
[[nodiscard]] bool looks_like_preset(std::string_view written);
// Reads such an entry. Blanks and letter case do not matter.
[[nodiscard]] Result<const Preset *> parse_preset(std::string_view written);

} // namespace neuwerk::hosts
