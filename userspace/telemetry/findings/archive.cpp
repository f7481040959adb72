// tar.gz over libarchive, whose header is seen here only.
#include "telemetry/findings/archive.h"

#include "base/text.h"

#include <archive.h>
#include <archive_entry.h>

#include <memory>

namespace neuwerk::observe {

namespace {

struct FreeWriter {
	void operator()(archive *writer) const
	{
		archive_write_free(writer);
	}
};
struct FreeEntry {
	void operator()(archive_entry *entry) const
	{
		archive_entry_free(entry);
	}
};

la_ssize_t append(archive *, void *out, const void *bytes, size_t count)
{
	static_cast<std::string *>(out)->append(static_cast<const char *>(bytes), count);
	return static_cast<la_ssize_t>(count);
}

Error failure(archive *handle, std::string_view what)
{
	const char *words = archive_error_string(handle);
	return {ErrorKind::internal, text("archive: ", what, ": ", words ? words : "no reason given")};
}

} // namespace

Result<std::string> tar_gz(const std::vector<ArchiveEntry> &entries, std::int64_t time_s)
{
	std::string out;
	const std::unique_ptr<archive, FreeWriter> writer(archive_write_new());
	archive *raw = writer.get();
	if (archive_write_set_format_pax_restricted(raw) != ARCHIVE_OK ||
	    archive_write_add_filter_gzip(raw) != ARCHIVE_OK ||
	    archive_write_set_bytes_in_last_block(raw, 1) != ARCHIVE_OK ||
	    archive_write_open(raw, &out, nullptr, append, nullptr) != ARCHIVE_OK)
		return std::unexpected(failure(raw, "begin"));
	for (const ArchiveEntry &entry : entries) {
		const std::unique_ptr<archive_entry, FreeEntry> head(archive_entry_new());
		archive_entry_set_pathname(head.get(), entry.path.c_str());
		archive_entry_set_size(head.get(), static_cast<la_int64_t>(entry.content.size()));
		archive_entry_set_filetype(head.get(), AE_IFREG);
		archive_entry_set_perm(head.get(), 0600);
		archive_entry_set_mtime(head.get(), time_s, 0);
		if (archive_write_header(raw, head.get()) != ARCHIVE_OK ||
		    archive_write_data(raw, entry.content.data(), entry.content.size()) !=
			    static_cast<la_ssize_t>(entry.content.size()))
			return std::unexpected(failure(raw, entry.path));
	}
	if (archive_write_close(raw) != ARCHIVE_OK)
		return std::unexpected(failure(raw, "end"));
	return out;
}

} // namespace neuwerk::observe
