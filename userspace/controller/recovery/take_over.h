// Whose records count where a node with records of its own is to join a cluster: a person chooses, once.
//
// The choice lies in <state>/take-over from `neuwerkctl node take-over`, or a start with --take-over, until a
// start has carried it out.
#pragma once

#include "base/files.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

struct Config;

enum class TakeOver {
	cluster, // join; what this node has is set aside
	mine,    // keep it, and found a cluster with it, whatever seeds are configured
};
[[nodiscard]] std::string_view name_of(TakeOver choice);
[[nodiscard]] std::optional<TakeOver> take_over_of(std::string_view name);

[[nodiscard]] std::string take_over_path_of(const Config &config);
// nullopt: nobody chose. Fails with invalid_argument for other content.
[[nodiscard]] Result<std::optional<TakeOver>> read_take_over(Files &files, const Config &config);
[[nodiscard]] Result<> choose_take_over(Files &files, const Config &config, TakeOver choice);
// It is carried out, or there was nothing to choose.
[[nodiscard]] Result<> forget_take_over(Files &files, const Config &config);

} // namespace neuwerk::daemon
