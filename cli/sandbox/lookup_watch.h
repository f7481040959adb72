// Records the command line of each program that resolves a name.
//
// A resolver opens /etc/resolv.conf first. fanotify holds the program there until its line has been read, so
// the record also has the programs that end at once.
#pragma once

#include "base/fd.h"
#include "denials/denials.h"

namespace neuwerk::cli {

struct ResolvingProgram {
	std::string directory;
	CommandLine line;
};

class LookupWatch {
public:
	static constexpr std::size_t program_limit_count = 1024, line_limit_bytes = 4096;

	// `path` is the command's resolv.conf. Nothing is recorded if the kernel does not permit fanotify.
	void start(const std::string &path);
	// Equal lines in one directory count once.
	[[nodiscard]] std::vector<ResolvingProgram> programs() const;

private:
	Fd records_;
};

} // namespace neuwerk::cli
