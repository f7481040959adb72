// Stores the operator's choice of store for a node that has its own records and is configured to join a
// cluster. `neuwerkctl node take-over` or --take-over writes <state>/take-over. The start that applies the
// choice deletes the file.
#pragma once

#include "base/files.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

struct Config;

enum class TakeOver {
	cluster, // join, and rename this node's store
	mine,    // keep the store and create a cluster with it, regardless of the seeds
};
[[nodiscard]] std::string_view name_of(TakeOver choice);
[[nodiscard]] std::optional<TakeOver> take_over_of(std::string_view name);

[[nodiscard]] std::string take_over_path_of(const Config &config);
// Returns nullopt if there is no choice. Fails with invalid_argument for invalid content.
[[nodiscard]] Result<std::optional<TakeOver>> read_take_over(Files &files, const Config &config);
[[nodiscard]] Result<> choose_take_over(Files &files, const Config &config, TakeOver choice);
// Deletes the choice, after it was applied or turned out to be unnecessary.
[[nodiscard]] Result<> forget_take_over(Files &files, const Config &config);

} // namespace neuwerk::daemon
