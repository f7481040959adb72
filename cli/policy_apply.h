// Previews, confirms and writes a policy for `neuwerkctl policy apply`.
#pragma once

#include "policy_document.h"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cli {

// Returns the user's answer, or nullopt without a terminal.
using Ask = std::function<std::optional<std::string>(std::string_view question)>;
// Uses the controlling terminal, so it also works if standard input is the document.
[[nodiscard]] std::optional<std::string> ask_terminal(std::string_view question);
[[nodiscard]] bool is_yes(std::string_view answer);
[[nodiscard]] bool is_at_terminal(const Session &session);

// Shows the changes, and asks for confirmation if they are drastic. Returns the revision that the write must
// replace, or "" for any.
[[nodiscard]] Result<std::string> settle(const Session &session, const Document &document, const Ask &ask);
[[nodiscard]] Result<> apply_policy(const Session &session, const Ask &ask);
// At a terminal, asks before a rollback or an edit of one rule if the policy follows policy.url.
[[nodiscard]] Result<> confirm_edit(const Session &session, const Ask &ask);

// Whether --confirm is a duration that leaves time to confirm.
[[nodiscard]] Result<> check_confirm(const Words &words);

// Applies --confirm, --message, --if-revision and --wait. If `revision` is not empty, it must be the current
// one.
[[nodiscard]] Result<> write_policy(const Session &session, const Document &document, const char *method,
				    Query query, std::string revision = {});

} // namespace neuwerk::cli
