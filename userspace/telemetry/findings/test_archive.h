// Reads a tar.gz for tests.
#pragma once

#include "telemetry/findings/archive.h"

#include <archive.h>
#include <archive_entry.h>

#include <memory>

namespace neuwerk::observe {

// Fails with corrupt.
[[nodiscard]] inline Result<std::vector<ArchiveEntry>> read_tar_gz(std::string_view bytes)
{
	const std::unique_ptr<archive, int (*)(archive *)> reader(archive_read_new(), archive_read_free);
	archive *raw = reader.get();
	archive_read_support_format_tar(raw);
	archive_read_support_filter_gzip(raw);
	if (archive_read_open_memory(raw, bytes.data(), bytes.size()) != ARCHIVE_OK)
		return fail(ErrorKind::corrupt, "not a tar.gz");
	std::vector<ArchiveEntry> entries;
	for (;;) {
		archive_entry *head = nullptr;
		const int step = archive_read_next_header(raw, &head);
		if (step == ARCHIVE_EOF)
			return entries;
		if (step != ARCHIVE_OK)
			return fail(ErrorKind::corrupt, "the header of an entry is damaged");
		ArchiveEntry &entry = entries.emplace_back(ArchiveEntry{archive_entry_pathname(head), {}});
		entry.content.resize(static_cast<std::size_t>(archive_entry_size(head)));
		if (archive_read_data(raw, entry.content.data(), entry.content.size()) !=
		    archive_entry_size(head))
			return fail(ErrorKind::corrupt, entry.path + " is incomplete");
	}
}

} // namespace neuwerk::observe
