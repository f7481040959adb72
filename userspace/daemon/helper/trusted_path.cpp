// Opens one component at a time, so that no name can change between its check and its use.
#include "daemon/helper/trusted_path.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>

namespace neuwerk::daemon {

namespace {

constexpr int link_limit_count = 16;

Fd refuse_path(int error)
{
	errno = error;
	return {};
}

} // namespace

Fd open_trusted(const std::string &path, uid_t untrusted)
{
	Fd current(open(".", O_PATH | O_CLOEXEC));
	int links_left = link_limit_count;
	for (std::string rest = path; !rest.empty();) {
		const std::size_t end = rest.starts_with('/') ? 1 : std::min(rest.find('/'), rest.size());
		Fd next(openat(current.get(), rest.substr(0, end).c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
		struct stat found {
		}, parent{};
		if (!next || fstat(next.get(), &found) != 0)
			return {};
		rest.erase(0, rest.find_first_not_of('/', end));
		const bool is_exposed = fstat(current.get(), &parent) != 0 || parent.st_uid == untrusted ||
					(parent.st_mode & S_IWOTH) != 0;
		if (!S_ISDIR(found.st_mode) && found.st_nlink > 1 && found.st_uid != untrusted && is_exposed)
			return refuse_path(EACCES);
		if (!S_ISLNK(found.st_mode)) {
			current = std::move(next);
			continue;
		}
		std::array<char, PATH_MAX> target{};
		if (found.st_uid == untrusted || links_left-- == 0 ||
		    readlinkat(next.get(), "", target.data(), target.size() - 1) <= 0)
			return refuse_path(ELOOP);
		rest.insert(0, std::string(target.data()) + '/');
	}
	return current;
}

bool is_below(const std::string &path, const std::string &directory)
{
	return !directory.empty() && path.starts_with(directory + '/') && !(path + '/').contains("/../");
}

} // namespace neuwerk::daemon
