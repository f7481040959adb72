// neuwerkctl policy apply: look, ask, act.
#pragma once

#include "policy_document.h"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cli {

// The line that a person answers; nullopt: nobody is there.
using Ask = std::function<std::optional<std::string>(std::string_view question)>;
// Of the terminal of this process, also where standard input is a document.
[[nodiscard]] std::optional<std::string> ask_terminal(std::string_view question);

// Shows what changes, and asks where that is drastic. The revision that the write has to find; empty: any.
[[nodiscard]] Result<std::string> settle(const Session &session, const Document &document, const Ask &ask);
[[nodiscard]] Result<> apply_policy(const Session &session, const Ask &ask);

// Whether --confirm is a duration that leaves time to confirm.
[[nodiscard]] Result<> check_confirm(const Words &words);

// With the options of write_options(). `revision`: only on top of that one, unless it is empty.
[[nodiscard]] Result<> write_policy(const Session &session, const Document &document, const char *method,
				    Query query, std::string revision = {});

} // namespace neuwerk::cli
