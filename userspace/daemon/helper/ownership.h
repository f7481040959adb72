// Gives the daemon's user its directories, and access to the pinned maps.
#pragma once

#include "base/accounts/accounts.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

// Returns the directories in which the daemon creates files. One may be below another.
[[nodiscard]] std::vector<std::string> daemon_directories(const Config &config);

// Creates these directories, and changes the owner of everything in them. Returns the daemon's account.
// Fails with forbidden if one of them is shared, or holds the configuration file or the programs.
[[nodiscard]] Result<Account> hand_over_files(const Config &config, const std::string &config_path);

// Lets the account's group open the pinned maps. Programs, links and socket maps remain root's alone.
[[nodiscard]] Result<> share_maps(const std::string &bpffs, const Account &account);

} // namespace neuwerk::daemon
