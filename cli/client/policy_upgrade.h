// Rewrites the dns_hostname rules of a policy to hosts. Comments and layout stay as they are.
#pragma once

#include "base/files.h"

#include <string>
#include <vector>

namespace neuwerk::cli {

struct UpgradedPolicy {
	std::string document; // UTF-8
	std::string difference;
	std::vector<std::string> warnings;
	std::size_t rule_count = 0;
};
[[nodiscard]] Result<UpgradedPolicy> upgrade_policy(std::string_view bytes); // YAML or JSON

// Replaces the content atomically. It follows a symbolic link, and keeps the permissions and the owner.
[[nodiscard]] Result<> replace_file(Files &files, const std::string &path, std::string_view content);

} // namespace neuwerk::cli
