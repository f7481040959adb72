// What is remembered of a migration: in a file for the operator, in the Store for a start after a crash.
// Inside this room only.
#pragma once

#include "controller/migration/migration.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::migration {

struct Marker {
	std::string timestamp; // RFC 3339
	std::string node_id;
	bool forced = false;
	Report report;
};

[[nodiscard]] std::string to_json(const Marker &marker);
// nullopt: something else.
[[nodiscard]] std::optional<Marker> marker_of(std::string_view json);

// nullopt: no such file.
[[nodiscard]] Result<std::optional<Marker>> load_marker(Files &files, const std::string &path);
[[nodiscard]] Result<> save_marker(Files &files, const std::string &path, const Marker &marker);

} // namespace neuwerk::migration
