// Adapts zlib, Brotli and Zstandard.
#include "proxy/protocols/content_decoder.h"

#include <brotli/decode.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <cstdint>

namespace neuwerk::proxy {

namespace {

class ZlibDecoder final : public ContentDecoder {
public:
	ZlibDecoder() = default;
	ZlibDecoder(const ZlibDecoder &) = delete;
	~ZlibDecoder() override
	{
		inflateEnd(&stream_);
	}

	Step decode(std::string_view &input, std::span<char> output) override
	{
		if (stream_.state == nullptr && inflateInit2(&stream_, format_of(input.front())) != Z_OK)
			return {.is_valid = false};
		stream_.next_in = reinterpret_cast<Bytef *>(const_cast<char *>(input.data()));
		stream_.avail_in = static_cast<uInt>(input.size());
		stream_.next_out = reinterpret_cast<Bytef *>(output.data());
		stream_.avail_out = static_cast<uInt>(output.size());
		int status = inflate(&stream_, Z_SYNC_FLUSH);
		input.remove_prefix(input.size() - stream_.avail_in);
		if (status == Z_STREAM_END) // Another gzip member may follow.
			status = inflateReset(&stream_);
		return {output.size() - stream_.avail_out, status == Z_OK || status == Z_BUF_ERROR};
	}
	[[nodiscard]] std::size_t window_limit_bytes() const override
	{
		return std::size_t{1} << MAX_WBITS;
	}

private:
	// Some servers send `deflate` without the wrapper of zlib, and browsers accept that.
	static int format_of(char first)
	{
		constexpr int any_wrapper = 32;
		return first == '\x1f' || (first & 0xf) == Z_DEFLATED ? MAX_WBITS + any_wrapper : -MAX_WBITS;
	}

	z_stream stream_{};
};

class BrotliDecoder final : public ContentDecoder {
public:
	Step decode(std::string_view &input, std::span<char> output) override
	{
		if (!state_)
			return {.is_valid = false};
		std::size_t input_left = input.size(), output_left = output.size();
		const auto *from = reinterpret_cast<const std::uint8_t *>(input.data());
		auto *to = reinterpret_cast<std::uint8_t *>(output.data());
		const auto status = BrotliDecoderDecompressStream(state_.get(), &input_left, &from,
								  &output_left, &to, nullptr);
		input.remove_prefix(input.size() - input_left);
		return {output.size() - output_left,
			status != BROTLI_DECODER_RESULT_ERROR &&
				(status != BROTLI_DECODER_RESULT_SUCCESS || input.empty())};
	}
	[[nodiscard]] std::size_t window_limit_bytes() const override
	{
		return std::size_t{16} << 20;
	}

private:
	std::unique_ptr<BrotliDecoderState, decltype(&BrotliDecoderDestroyInstance)> state_{
		BrotliDecoderCreateInstance(nullptr, nullptr, nullptr), BrotliDecoderDestroyInstance};
};

// A block gives output only when it is complete, but its literals can be read before that. So each step ends
// with a block, at the latest.
class ZstdDecoder final : public ContentDecoder {
public:
	ZstdDecoder()
	{
		if (state_)
			ZSTD_DCtx_setParameter(state_.get(), ZSTD_d_windowLogMax, window_bits);
	}

	Step decode(std::string_view &input, std::span<char> output) override
	{
		if (!state_)
			return {.is_valid = false};
		const std::string_view wanted = input.substr(0, wanted_bytes_);
		ZSTD_inBuffer from{wanted.data(), wanted.size(), 0};
		ZSTD_outBuffer to{output.data(), output.size(), 0};
		const std::size_t status = ZSTD_decompressStream(state_.get(), &to, &from);
		input.remove_prefix(from.pos);
		wanted_bytes_ = std::max<std::size_t>(status, 1);
		if (from.pos != 0 || to.pos != 0)
			is_settled_ = to.pos != 0 || status == 0;
		return {to.pos, ZSTD_isError(status) == 0, is_settled_};
	}
	[[nodiscard]] std::size_t window_limit_bytes() const override
	{
		return std::size_t{1} << window_bits;
	}

private:
	static constexpr int window_bits = 23; // RFC 9659

	std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> state_{ZSTD_createDCtx(), ZSTD_freeDCtx};
	std::size_t wanted_bytes_ = 1;
	bool is_settled_ = false;
};

} // namespace

std::unique_ptr<ContentDecoder> make_content_decoder(std::string_view coding)
{
	if (coding == "gzip" || coding == "x-gzip" || coding == "deflate")
		return std::make_unique<ZlibDecoder>();
	if (coding == "br")
		return std::make_unique<BrotliDecoder>();
	return coding == "zstd" ? std::make_unique<ZstdDecoder>() : nullptr;
}

} // namespace neuwerk::proxy
