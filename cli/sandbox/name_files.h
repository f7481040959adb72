// Gives the command its own /etc/resolv.conf and /etc/hosts, which follow those of the machine, and hides
// the files of secrets from it.
#pragma once

#include "base/result.h"
#include "relay/machine.h"
#include "sandbox/namespaces.h"

namespace neuwerk::cli {

// Returns where the command's version of /etc/resolv.conf or /etc/hosts is kept.
[[nodiscard]] std::string copy_of(const std::string &path);

// Creates or updates the files. `proxy_host` is a name that leads to the appliance, or empty.
[[nodiscard]] Result<> write_name_files(const relay::NameSettings &names, const std::string &proxy_host);

struct HiddenFile {
	std::string path;
	std::string content; // that the command reads instead
};

// Mounts the files in this mount namespace. Linux removes such a mount when the machine replaces the file
// below it, so this also starts a process that mounts them again. It also repeats `cover_more`.
[[nodiscard]] Result<> mount_name_files(const std::vector<HiddenFile> &hidden, const Step &cover_more);

} // namespace neuwerk::cli
