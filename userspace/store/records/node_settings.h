// Lists the settings that apply to every node. Each has a fixed set of values, and is set permanently or
// temporarily.
//
// A row defines the record, its three routes and its neuwerkctl command.
// controller/policy/followed_settings.cpp applies the settings on a node.
#pragma once

#include "store/records/records.h"

#include <string_view>
#include <vector>

namespace neuwerk::records {

struct NodeSetting {
	std::string_view name;  // in its routes and its command
	std::string_view key;   // of its record; that of a new one lies below key::node_settings
	std::string_view field; // that holds the value, in the record and in bodies
	std::vector<std::string_view> choices;
	std::string_view what; // for help texts, behind "Show" and "Change"
};

[[nodiscard]] inline const std::vector<NodeSetting> &node_settings()
{
	// clang-format off
	static const std::vector<NodeSetting> all{
		{"log-level", key::log_level, "level", {"debug", "info", "warning", "error"}, "the log level of every member"},
		{"log-format", "settings/node/log_format", "format", {"plain", "json"}, "the log format of every member"},
	};
	// clang-format on
	return all;
}

} // namespace neuwerk::records
