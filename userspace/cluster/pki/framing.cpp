// Encodes and decodes length-prefixed fields.
#include "cluster/pki/framing.h"

namespace neuwerk::cluster {

std::string big_endian(std::uint64_t number)
{
	std::string bytes;
	for (int shift = 56; shift >= 0; shift -= 8)
		bytes += static_cast<char>(number >> shift);
	return bytes;
}

std::string framed(std::string_view field)
{
	return big_endian(field.size()).append(field);
}

std::string uuid_bytes_of(std::string_view canonical)
{
	std::string bytes;
	int high = -1;
	for (const char c : canonical) {
		if (c == '-')
			continue;
		const int digit = c <= '9' ? c - '0' : c - 'a' + 10;
		if (high < 0) {
			high = digit;
			continue;
		}
		bytes += static_cast<char>(high << 4 | digit);
		high = -1;
	}
	return bytes;
}

std::optional<std::uint64_t> number_of(std::string_view bytes)
{
	if (bytes.size() != sizeof(std::uint64_t))
		return std::nullopt;
	std::uint64_t number = 0;
	for (const char byte : bytes)
		number = number << 8 | static_cast<std::uint8_t>(byte);
	return number;
}

std::optional<std::string_view> FrameReader::next()
{
	constexpr std::size_t length_bytes = sizeof(std::uint64_t);
	if (rest_.size() < length_bytes)
		return std::nullopt;
	const auto count = number_of(rest_.substr(0, length_bytes));
	if (*count > rest_.size() - length_bytes)
		return std::nullopt;
	const std::string_view field = rest_.substr(length_bytes, *count);
	rest_.remove_prefix(length_bytes + *count);
	return field;
}

} // namespace neuwerk::cluster
