// Reads from a file descriptor until its end or the limit.
#include "base/read_limit.h"

#include "base/files.h"
#include "base/text.h"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

namespace neuwerk {

Result<std::string> read_to_end(int fd, std::string_view name, std::size_t limit_bytes)
{
	const auto too_large = [&] {
		return fail(ErrorKind::invalid_argument, text("read: ", name, ": larger than ", limit_bytes,
							      " bytes: is this the right file?"));
	};
	struct stat status {};
	const bool is_regular = fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
	if (is_regular && std::cmp_greater(status.st_size, limit_bytes))
		return too_large();
	std::string content;
	content.reserve(is_regular ? static_cast<std::size_t>(status.st_size) : 0);
	std::array<char, 65536> chunk;
	for (;;) {
		const ssize_t count = read(fd, chunk.data(), chunk.size());
		if (count == 0)
			return content;
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return std::unexpected(system_error("read", name, errno));
		if (content.size() + static_cast<std::size_t>(count) > limit_bytes)
			return too_large();
		content.append(chunk.data(), static_cast<std::size_t>(count));
	}
}

} // namespace neuwerk
