// Renders feeds, their versions and threat findings.
#pragma once

#include "client/output.h"

namespace neuwerk::cli {

// These three return text for people.
[[nodiscard]] std::string render_feed_preview(const Json &preview, const Style &style); // of a local file
[[nodiscard]] std::string render_feed_version(const Json &version, const Style &style);
[[nodiscard]] std::string render_feed(const Json &feed, const Style &style);

[[nodiscard]] std::string render_feeds(const Json &feeds, const Style &style);
[[nodiscard]] std::string render_threats(const Json &answer, const Style &style);

} // namespace neuwerk::cli
