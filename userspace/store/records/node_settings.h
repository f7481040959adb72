// The settings that every node obeys: one of a few words each, for good or for a while.
//
// A row here is the record, its three routes and its verb of neuwerkctl. What a node does about it stands in
// controller/policy/followed_settings.cpp.
#pragma once

#include "store/records/records.h"

#include <string_view>
#include <vector>

namespace neuwerk::records {

struct NodeSetting {
	std::string_view name;  // in its routes, and its verb
	std::string_view key;   // of its record; that of a new one lies below key::node_settings
	std::string_view field; // that has the word, in the record and in bodies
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
