// Hides the sockets and files through which a command could start programs outside the run.
#pragma once

#include "sandbox/caller.h"

namespace neuwerk::cli {

class Exits {
public:
	Exits() = default;
	// Creates a stand-in for each exit whose name is not in `exposed`. The private files must be mounted.
	[[nodiscard]] static Result<Exits> create(const Caller &caller,
						  const std::vector<std::string> &exposed);

	// Mounts the stand-ins in this mount namespace. A call after the first covers new sockets.
	[[nodiscard]] Result<> cover() const;
	// Call it after the command has ended. It puts back the files that the command has replaced, and
	// returns a warning for each exit that it has used. A socket counts only if the command has failed.
	[[nodiscard]] std::vector<std::string> finish(const Caller &caller, bool has_failed) const;

private:
	struct Exit {
		std::string name, path, stand_in;
		Fd descriptor; // of the bound stand-in of a socket, or of the original file
		bool is_socket = true;
	};

	[[nodiscard]] Result<> add_socket(const std::string &name, const std::string &path);
	[[nodiscard]] Result<> add_file(const Caller &caller, const std::string &name,
					const std::string &path);

	std::vector<Exit> exits_;
};

} // namespace neuwerk::cli
