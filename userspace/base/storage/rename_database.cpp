// Renames an unusable database, so that a new one can be created.
#include "base/storage/storage.h"

#include "base/delegated_files.h"
#include "base/files.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <unistd.h>

namespace neuwerk::storage {

// The database file is renamed last. After a crash the renaming is therefore repeated, and a new database
// never finds the old WAL.
Result<std::string> set_aside(const std::string &path, std::int64_t now_ms)
{
	SystemFiles files;
	const std::string first = text(path, ".aside-", format_basic_time(now_ms / 1000));
	std::string aside = first;
	for (int number = 2; file_exists(aside); number++)
		aside = text(first, '-', number);
	for (const char *part : {"-wal", "-shm", ""})
		if (auto moved = files.rename(path + part, aside + part);
		    !moved && moved.error().kind != ErrorKind::not_found)
			return std::unexpected(moved.error());
	NW_TRY(files.sync_directory(directory_of(path)));
	return aside;
}

} // namespace neuwerk::storage
