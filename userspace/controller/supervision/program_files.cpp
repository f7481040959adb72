// Asks the dynamic loader for a program's libraries. The unit's sandbox hides the maps of other processes.
#include "controller/supervision/program_files.h"

#include "base/helper/helper.h"
#include "base/own_directory.h"
#include "base/text.h"
#include "controller/supervision/run_command.h"

#include <dlfcn.h>
#include <sys/auxv.h>
#include <sys/stat.h>

#include <bit>
#include <sstream>

namespace neuwerk::daemon {

std::string program_path(const std::string &configured, const char *name)
{
	return configured.empty() ? (own_directory() / name).string() : configured;
}

std::string file_identity(const std::string &path)
{
	struct stat file {};
	if (stat(path.c_str(), &file) != 0)
		return "";
	return text(file.st_ino, ':', file.st_mtim.tv_sec, '.', file.st_mtim.tv_nsec);
}

std::string libraries_identity(const std::string &program)
{
	Dl_info loader{};
	if (dladdr(std::bit_cast<const void *>(getauxval(AT_BASE)), &loader) == 0)
		return "";
	std::istringstream listing(run_command({loader.dli_fname, "--list", program}).output);
	std::string identities;
	for (std::string line; std::getline(listing, line);) // libssl.so.3 => /lib/libssl.so.3 (0x7f0000)
		if (const std::size_t start = line.find('/'); start != std::string::npos)
			identities += file_identity(line.substr(start, line.rfind(" (") - start)) + ' ';
	return text(std::hash<std::string>()(identities));
}

std::string binary_identity(helper::Program program, const std::string &path)
{
	return helper::is_connected() ? helper::call(helper::IdentifyBinary{program}).value_or("")
				      : file_identity(path);
}

std::string libraries_identity(helper::Program program, const std::string &path)
{
	return helper::is_connected() ? helper::call(helper::IdentifyLibraries{program}).value_or("")
				      : libraries_identity(path);
}

} // namespace neuwerk::daemon
