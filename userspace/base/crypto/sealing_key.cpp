// secret.key: the file that opens every sealed record of this node.
#include "base/crypto/crypto.h"

#include "base/delegated_files.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"

#include <sys/stat.h>

#include <cerrno>

namespace neuwerk::crypto {

namespace {

constexpr std::size_t secret_bytes = 32;
constexpr const char *local_kid = "local-v1";

Result<> refuse_readable_by_others(const std::string &path)
{
	struct stat found;
	if (!stat_file(path, found))
		return std::unexpected(system_error("stat", path, errno));
	if ((found.st_mode & 077) != 0)
		return fail(ErrorKind::forbidden,
			    text("secret key: ", path, ": others than its owner may read it: chmod 600"));
	return {};
}

Result<SealingKey> create_sealing_key(const std::string &path)
{
	SystemFiles files;
	const SealingKey made{local_kid, random_bytes(secret_bytes)};
	if (auto written = write_whole(files, path, made.secret, 0600); !written)
		return std::unexpected(std::move(written.error()));
	log::info(text("secret key: ", path,
		       ": created; a file copy of the store needs this key, but `cluster backup` does not"));
	return made;
}

} // namespace

Result<SealingKey> load_or_create_sealing_key(const std::string &path)
{
	SystemFiles files;
	auto secret = files.read(path);
	if (!secret && secret.error().kind == ErrorKind::not_found)
		return create_sealing_key(path);
	if (!secret)
		return std::unexpected(std::move(secret.error()));
	if (auto closed = refuse_readable_by_others(path); !closed)
		return std::unexpected(std::move(closed.error()));
	if (secret->size() != secret_bytes || holds_nothing(*secret))
		return fail(
			ErrorKind::corrupt,
			text("secret key: ", path, ": ",
			     holds_nothing(*secret) ? "empty, as after a crash"
						    : text(secret->size(), " bytes, not ", secret_bytes),
			     ": it opens the private keys in the records: copy it back, or restore a backup "
			     "(`neuwerkctl cluster restore FILE --set-aside`)"));
	return SealingKey{local_kid, std::move(*secret)};
}

} // namespace neuwerk::crypto
