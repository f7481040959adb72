// Declares the helpers that the commands of several nouns share.
#pragma once

#include "parser/command.h"
#include "session/session.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cli {

// Whether --ttl is a duration, and how neuwerkd is told of it.
[[nodiscard]] Result<> check_ttl(const Words &words);
[[nodiscard]] std::string ttl_of(const Words &words);

// Of `fabric emit`, `auth token revoke`, `block` and `unblock`.
[[nodiscard]] Result<> emit_event(const Session &session, const std::string &topic,
				  const std::string &subject, const std::string &payload);
[[nodiscard]] Result<std::string> read_secret(const Session &session); // of FILE, however that was saved
[[nodiscard]] Result<> check_for(const Words &words);

// Of `history`, `changes` and `client show`.
[[nodiscard]] Result<> add_period(const Session &session, Query &query);
// Names the nodes that an answer lacks.
[[nodiscard]] std::vector<std::string> node_warnings(const Json &answer);

// What the tests look at: answers in, text out. The shapes are those of proto/neuwerk/v1/.
[[nodiscard]] std::string render_status(const Json &status, const Style &style);
[[nodiscard]] std::string pair_lines(const Json &pair); // without the warnings; empty for null
[[nodiscard]] std::string render_flows(const Json &flows, const Style &style);
// Without `all`, only what counted something.
[[nodiscard]] std::string render_counters(const Json &counters, bool all, const Style &style);

// The completion script of a shell (bash, zsh, fish), made from the table of commands.
[[nodiscard]] std::string completion_of(const std::string &shell);

} // namespace neuwerk::cli
