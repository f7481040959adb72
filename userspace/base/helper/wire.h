// Encodes requests and replies field by field. Both ends are the same executable, so there is no version.
#pragma once

#include "base/helper/requests.h"

#include <boost/pfr/core.hpp>

#include <cstring>
#include <span>

namespace neuwerk::helper {

template <typename Type, template <typename...> typename Template>
inline constexpr bool is_instance = false;
template <template <typename...> typename Template, typename... Arguments>
inline constexpr bool is_instance<Template<Arguments...>, Template> = true;

// Every bit pattern of these types is a value. An enumeration may still have one without a name.
template <typename Type>
concept PlainBytes = (std::is_integral_v<Type> && !std::is_same_v<Type, bool>) ||
		     std::is_scoped_enum_v<Type> || std::is_same_v<Type, Address>;

struct Encoder {
	std::string bytes;
	std::vector<int> descriptors; // They still belong to the encoded values.

	template <typename Type>
	void put(const Type &value)
	{
		if constexpr (PlainBytes<Type> || std::is_same_v<Type, bool>) {
			bytes.append(reinterpret_cast<const char *>(&value), sizeof value);
		} else if constexpr (std::is_same_v<Type, Fd>) {
			put(static_cast<bool>(value));
			if (value)
				descriptors.push_back(value.get());
		} else if constexpr (std::is_same_v<Type, std::string>) {
			put(static_cast<std::uint32_t>(value.size()));
			bytes += value;
		} else if constexpr (is_instance<Type, std::vector>) {
			put(static_cast<std::uint32_t>(value.size()));
			for (const auto &item : value)
				put(item);
		} else if constexpr (is_instance<Type, std::optional> || is_instance<Type, std::expected>) {
			put(value.has_value());
			if constexpr (!std::is_void_v<typename Type::value_type>)
				if (value)
					put(*value);
			if constexpr (is_instance<Type, std::expected>)
				if (!value)
					put(value.error());
		} else {
			boost::pfr::for_each_field(value, [&](const auto &field) { put(field); });
		}
	}
};

struct Message {
	std::string bytes;
	std::vector<Fd> descriptors;
};

// After the first malformed field, it reads only empty values.
class Decoder {
public:
	Decoder(std::string_view bytes, std::span<Fd> descriptors) : rest_(bytes), descriptors_(descriptors)
	{
	}

	template <typename Type>
	[[nodiscard]] Type get()
	{
		Type value{};
		if constexpr (PlainBytes<Type>) {
			take(sizeof value).copy(reinterpret_cast<char *>(&value), sizeof value);
		} else if constexpr (std::is_same_v<Type, bool>) {
			const auto byte = get<std::uint8_t>();
			value = require(byte <= 1) && byte == 1;
		} else if constexpr (std::is_same_v<Type, Fd>) {
			if (get<bool>() && require(!descriptors_.empty()))
				value = std::move(
					std::exchange(descriptors_, descriptors_.subspan(1)).front());
		} else if constexpr (std::is_same_v<Type, std::string>) {
			value = take(get<std::uint32_t>());
		} else if constexpr (is_instance<Type, std::vector>) {
			for (auto count = get<std::uint32_t>(); count != 0 && is_valid_; count--)
				value.push_back(get<typename Type::value_type>());
		} else if constexpr (is_instance<Type, std::optional>) {
			if (get<bool>())
				value = get<typename Type::value_type>();
		} else if constexpr (is_instance<Type, std::expected>) {
			if (!get<bool>())
				value = std::unexpected(get<Error>());
			else if constexpr (!std::is_void_v<typename Type::value_type>)
				value = get<typename Type::value_type>();
		} else {
			boost::pfr::for_each_field(
				value, [&]<typename Field>(Field &field) { field = get<Field>(); });
		}
		return value;
	}

	// Returns whether all fields were valid, and nothing is left over.
	[[nodiscard]] bool is_complete() const
	{
		return is_valid_ && rest_.empty() && descriptors_.empty();
	}

private:
	bool require(bool condition)
	{
		return is_valid_ = is_valid_ && condition;
	}
	std::string_view take(std::size_t bytes)
	{
		return require(bytes <= rest_.size())
			       ? std::exchange(rest_, rest_.substr(bytes)).substr(0, bytes)
			       : std::string_view();
	}

	std::string_view rest_;
	std::span<Fd> descriptors_;
	bool is_valid_ = true;
};

[[nodiscard]] Encoder encode_request(const Request &request);
[[nodiscard]] std::optional<Request> decode_request(std::string_view bytes, std::span<Fd> descriptors);

// A request is one datagram. Its first descriptor is a stream socket that gets the reply.
inline constexpr std::size_t datagram_limit_bytes = 16 << 10, descriptor_limit_count = 2;
[[nodiscard]] bool send_message(int socket, const Encoder &message);
// Appends one datagram, or a part of a stream. Returns false at the end, and after an error.
[[nodiscard]] bool receive_part(int socket, Message &message);

} // namespace neuwerk::helper
