// Opens and changes files, through a privileged process if this one lacks the permission.
//
// The functions behave like the system calls: after a failure, errno has the cause.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <sys/stat.h>

#include <cstdint>
#include <string>

namespace neuwerk {

enum class FilePurpose : std::uint8_t {
	inspect, // only for fstat
	read,
	replace, // creates it with mode 0600, or truncates it
	append,  // creates it with mode 0640, and follows no symbolic link
};
enum class FileChange : std::uint8_t { remove, rename, make_directory, sync_directory, make_private };

struct FileDelegate {
	Fd (*open)(const std::string &path, FilePurpose purpose);
	bool (*change)(FileChange change, const std::string &path, const std::string &new_path);
	Result<> (*bind)(int socket, const std::string &path);
};
void set_file_delegate(const FileDelegate &delegate); // Call it while the process has one thread.

[[nodiscard]] Fd open_file(const std::string &path, FilePurpose purpose);
[[nodiscard]] bool change_file(FileChange change, const std::string &path, const std::string &new_path = {});
[[nodiscard]] bool stat_file(const std::string &path, struct stat &status);
[[nodiscard]] bool file_exists(const std::string &path);

// These two never delegate. A relative path starts at the descriptor `directory`.
[[nodiscard]] int open_flags_of(FilePurpose purpose);
[[nodiscard]] bool change_file_at(int directory, FileChange change, const std::string &path,
				  const std::string &new_path);

// Binds a Unix stream socket with mode 0600, in place of one that no process serves any more.
[[nodiscard]] Result<> bind_private_socket(int socket, const std::string &path);

// Gives a library that opens files by itself a path that it can read, for the lifetime of this object.
class ReadablePath {
public:
	explicit ReadablePath(const std::string &path);
	[[nodiscard]] const char *c_str() const
	{
		return path_.c_str();
	}

private:
	std::string path_;
	Fd copy_;
};

} // namespace neuwerk
