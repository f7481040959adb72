// Implements compression.h with libzstd.
#include "base/compression.h"

#include "base/text.h"

#include <zstd.h>

#include <memory>
#include <new>

namespace neuwerk::zstd {

std::string compress(std::string_view bytes, Level level)
{
	// Uninitialised, so that the part which zstd does not write takes no memory.
	const std::size_t bound_bytes = ZSTD_compressBound(bytes.size());
	const auto frame = std::make_unique_for_overwrite<char[]>(bound_bytes);
	const std::size_t count =
		ZSTD_compress(frame.get(), bound_bytes, bytes.data(), bytes.size(), static_cast<int>(level));
	if (ZSTD_isError(count))
		throw std::bad_alloc(); // The buffer fits the worst case, so only an allocation can fail.
	return {frame.get(), count};
}

Result<std::string> decompress(std::string_view frame, std::size_t size_bytes)
{
	std::string bytes(size_bytes, '\0');
	const std::size_t count = ZSTD_decompress(bytes.data(), bytes.size(), frame.data(), frame.size());
	if (ZSTD_isError(count))
		return fail(ErrorKind::corrupt, text("zstd: ", ZSTD_getErrorName(count)));
	if (count != size_bytes)
		return fail(ErrorKind::corrupt, text("zstd: ", count, " bytes instead of ", size_bytes));
	return bytes;
}

Result<std::string> decompress_at_most(std::string_view frame, std::size_t limit_bytes)
{
	const auto size_bytes = ZSTD_getFrameContentSize(frame.data(), frame.size());
	if (size_bytes > limit_bytes) // The error values are the two largest numbers.
		return fail(ErrorKind::corrupt, text("zstd: not a frame of at most ", limit_bytes, " bytes"));
	return decompress(frame, size_bytes);
}

} // namespace neuwerk::zstd
