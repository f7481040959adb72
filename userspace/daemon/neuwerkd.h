// What the program neuwerkd does, verb by verb, for its main.
#pragma once

#include "controller/config/config.h"
#include "controller/recovery/restore.h"
#include "daemon/setup/setup.h"
#include "features/pair/pair_setup.h"

#include <string>

namespace neuwerk::daemon {

// `flags` win over the file. Serves until SIGTERM or SIGINT. Returns an exit code (base/error_codes.h); a
// failed start writes one line.
[[nodiscard]] int run(const std::string &config_path, const ClusterFlags &flags);

// Detaches the programs, removes every pin and the SNAT address: packets flow as if we had never been here.
[[nodiscard]] int uninstall(const std::string &config_path, const ClusterFlags &flags);

// Neither needs a privilege. The first checks the configuration, the data ports and policy.file. The second
// prints the canonical form with the origin of each value.
[[nodiscard]] int check_configuration(const std::string &config_path, const ClusterFlags &flags);
[[nodiscard]] int explain_configuration(const std::string &config_path, const ClusterFlags &flags);

// See setup.h. Asks when standard input is a terminal.
[[nodiscard]] int set_up_host(const std::string &config_path, const SetupWish &wish);
[[nodiscard]] int change_pair(const std::string &config_path, const PairSetup &options, bool ends);

// Adds a bootstrap token to the file of this node, see offline.h. Needs no neuwerkd; one that runs sees it.
[[nodiscard]] int create_token(const std::string &config_path, const ClusterFlags &flags,
			       const std::string &kid, const std::string &data_plane_path);
[[nodiscard]] int remove_token(const std::string &config_path, const ClusterFlags &flags,
			       const std::string &kid);

// Makes a cloned machine a new node: forgets id and certificates and sets the records aside. Refuses
// (exit_running) while neuwerkd runs.
[[nodiscard]] int reset_identity(const std::string &config_path, const ClusterFlags &flags);

// Whose records count where this node has some of its own and is to join a cluster, see take_over.h: `choice`
// is "cluster" or "mine", and the next start carries it out. A neuwerkd that runs is not disturbed.
[[nodiscard]] int take_over(const std::string &config_path, const ClusterFlags &flags,
			    const std::string &choice);

// See restore.h. Refuses (exit_running) while neuwerkd runs.
[[nodiscard]] int restore_records(const std::string &config_path, const ClusterFlags &flags,
				  const Restoration &wanted);

} // namespace neuwerk::daemon
