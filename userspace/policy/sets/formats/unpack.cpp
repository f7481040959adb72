// Reads gzip, xz, zstd and bzip2 files, and ZIP or tar archives, with libarchive.
#include "policy/sets/formats/unpack.h"

#include "base/text.h"

#include <archive.h>
#include <archive_entry.h>

#include <algorithm>
#include <memory>

namespace neuwerk::feeds {

namespace {

constexpr std::string_view packed_marks[] = {"\x1f\x8b", "PK\x03\x04", "\xfd\x37zXZ", "\x28\xb5\x2f\xfd",
					     "BZh9"};
constexpr std::size_t block_bytes = 1 << 16, header_limit_count = 64;

std::unexpected<Error> refuse_archive(std::string why)
{
	return fail(ErrorKind::invalid_argument, std::move(why));
}

} // namespace

bool is_packed(std::string_view bytes)
{
	return std::ranges::any_of(packed_marks,
				   [&](std::string_view mark) { return bytes.starts_with(mark); });
}

Result<std::string> unpack(std::string_view bytes, std::size_t limit_bytes)
{
	const auto damaged = refuse_archive("it is an archive that is damaged, cut off or encrypted");
	const std::unique_ptr<archive, int (*)(archive *)> reader(archive_read_new(), archive_read_free);
	for (const auto support : {archive_read_support_filter_gzip, archive_read_support_filter_xz,
				   archive_read_support_filter_zstd, archive_read_support_filter_bzip2,
				   archive_read_support_format_zip_seekable, archive_read_support_format_tar,
				   archive_read_support_format_raw})
		support(reader.get());
	if (archive_read_open_memory(reader.get(), bytes.data(), bytes.size()) != ARCHIVE_OK)
		return damaged;
	std::string content, block(block_bytes, '\0');
	archive_entry *entry = nullptr;
	std::size_t file_count = 0, header_count = 0;
	for (int status; (status = archive_read_next_header(reader.get(), &entry)) != ARCHIVE_EOF;) {
		if (status < ARCHIVE_WARN)
			return damaged;
		file_count += archive_entry_filetype(entry) == AE_IFREG ? 1 : 0;
		if (file_count > 1 || ++header_count > header_limit_count)
			return refuse_archive("it is a spreadsheet or an archive with several files: unpack "
					      "it, or save it as CSV");
		for (la_ssize_t size;
		     (size = archive_read_data(reader.get(), block.data(), block.size())) != 0;) {
			if (size < 0)
				return damaged;
			if (content.append(block, 0, static_cast<std::size_t>(size)).size() > limit_bytes)
				return refuse_archive(
					text("it unpacks to more than ", limit_bytes >> 20, " MiB"));
		}
	}
	return is_packed(content) ? Result<std::string>(damaged) : content;
}

} // namespace neuwerk::feeds
