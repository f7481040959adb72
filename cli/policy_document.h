// A policy document on its way to the API.
#pragma once

#include "nouns.h"

#include <chrono>
#include <string>
#include <string_view>

namespace neuwerk::cli {

inline constexpr auto policy_patience = std::chrono::minutes(5); // 32 MiB compile that long at worst
inline const std::string policy_path = "/api/v1/policy";

struct Document {
	std::string name; // for messages: the file as it was typed, or "standard input"; empty: there is none
	std::string text;
	std::string content_type;
};
// What FILE holds, as it stands, JSON or YAML; without FILE, nothing.
// For a saved revision, it returns the policy in it.
[[nodiscard]] Result<Document> read_document(const Session &session, const std::string &option = "FILE");

// An error about the document starts with its name.
[[nodiscard]] Result<Answer> send_document(const Session &session, const Document &document,
					   const char *method, const std::string &path, Headers headers = {});

void print_outcome(const Session &session, const Json &outcome); // of outcome_of()

} // namespace neuwerk::cli
