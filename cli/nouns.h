// What each noun adds to the table of commands; one .cpp per line.
#pragma once

#include "command.h"
#include "session.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cli {

// clang-format off
[[nodiscard]] std::vector<Command> status_commands();          // status, ready
[[nodiscard]] std::vector<Command> policy_commands();          // policy …: what changes it
[[nodiscard]] std::vector<Command> policy_rule_commands();     // policy rule …
[[nodiscard]] std::vector<Command> policy_review_commands();   // policy …: what does not
[[nodiscard]] std::vector<Command> explain_commands();         // explain, policy explain
[[nodiscard]] std::vector<Command> dns_commands();             // dns …
[[nodiscard]] std::vector<Command> flow_commands();            // flow …, nat show
[[nodiscard]] std::vector<Command> counters_commands();        // counters
[[nodiscard]] std::vector<Command> events_commands();          // events
[[nodiscard]] std::vector<Command> audit_commands();           // audit list, wiretap
[[nodiscard]] std::vector<Command> auth_commands();            // auth …: keys and tokens of people
[[nodiscard]] std::vector<Command> service_account_commands(); // service-account …, token …
[[nodiscard]] std::vector<Command> settings_commands();        // settings …
[[nodiscard]] std::vector<Command> integration_commands();     // integration …
[[nodiscard]] std::vector<Command> sso_commands();             // sso provider …
[[nodiscard]] std::vector<Command> cluster_commands();         // cluster …
[[nodiscard]] std::vector<Command> cluster_info_commands();    // cluster info, preflight
[[nodiscard]] std::vector<Command> cluster_token_commands();   // cluster token …, cert …
[[nodiscard]] std::vector<Command> backup_commands();          // cluster backup, restore
[[nodiscard]] std::vector<Command> cluster_ca_commands();      // cluster ca …, plan clear
[[nodiscard]] std::vector<Command> nodes_commands();           // nodes …
[[nodiscard]] std::vector<Command> config_push_commands();     // config push, progress, hash, rollback
[[nodiscard]] std::vector<Command> fabric_commands();          // fabric …, genkey
[[nodiscard]] std::vector<Command> block_commands();           // block, unblock, blocks
[[nodiscard]] std::vector<Command> cache_commands();           // cache …
[[nodiscard]] std::vector<Command> secret_commands();          // secret …
[[nodiscard]] std::vector<Command> neuwerkd_commands();        // config …, node …
[[nodiscard]] std::vector<Command> setup_commands();           // setup
[[nodiscard]] std::vector<Command> take_over_commands();       // node take-over
[[nodiscard]] std::vector<Command> sysdump_commands();         // sysdump, debug limits
[[nodiscard]] std::vector<Command> context_commands();         // context …
[[nodiscard]] std::vector<Command> completion_commands();      // completion …
// clang-format on

// Whether --ttl is a duration, and how neuwerkd is told of it.
[[nodiscard]] Result<> check_ttl(const Words &words);
[[nodiscard]] std::string ttl_of(const Words &words);

// Of `fabric emit`, `auth token revoke`, `block` and `unblock`.
[[nodiscard]] Result<> emit_event(const Session &session, const std::string &topic,
				  const std::string &subject, const std::string &payload);
[[nodiscard]] Result<std::string> read_secret(const Session &session); // of FILE, however that was saved
[[nodiscard]] Option fabric_option(const char *help);
[[nodiscard]] Result<> check_for(const Words &words);

// What the tests look at: answers in, text out. The shapes are those of proto/neuwerk/v1/.
[[nodiscard]] std::string render_status(const Json &status, const Style &style);
[[nodiscard]] std::string render_flows(const Json &flows, const Style &style);
// Without `all`, only what counted something.
[[nodiscard]] std::string render_counters(const Json &counters, bool all, const Style &style);
// nullopt: not JSON. For people, an event without a time of day has that of its arrival.
[[nodiscard]] std::optional<Json> read_event(const StreamEvent &event, const Session &session);
// --from, --name and --port
[[nodiscard]] std::vector<Option> with_traffic_filters(std::vector<Option> options);

// The completion script of a shell (bash, zsh, fish), made from the table of commands.
[[nodiscard]] std::string completion_of(const std::string &shell);

} // namespace neuwerk::cli
