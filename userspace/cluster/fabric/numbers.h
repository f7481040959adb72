// Provides big-endian conversion, and a random generator that behaves the same on every platform.
#pragma once

#include "base/clock.h"

#include <cstdint>
#include <random>
#include <string>
#include <string_view>

namespace neuwerk::fabric {

[[nodiscard]] inline std::string big_endian(std::uint64_t number, std::size_t bytes = 8)
{
	std::string out(bytes, '\0');
	for (; bytes > 0; number >>= 8)
		out[--bytes] = static_cast<char>(number);
	return out;
}

// Reads at most the first eight bytes.
[[nodiscard]] inline std::uint64_t number_of(std::string_view bytes)
{
	std::uint64_t number = 0;
	for (const char byte : bytes.substr(0, 8))
		number = number << 8 | static_cast<std::uint8_t>(byte);
	return number;
}

class Random {
public:
	explicit Random(std::uint64_t seed) : engine_(seed) {}

	std::uint64_t next()
	{
		return engine_();
	}
	std::size_t below(std::size_t count)
	{
		return next() % count;
	}
	Duration up_to(Duration time)
	{
		return Duration(static_cast<Duration::rep>(below(static_cast<std::size_t>(time.count()))));
	}
	// Returns `time` with up to 25 % of jitter in either direction.
	Duration about(Duration time)
	{
		return time * 3 / 4 + up_to(time / 2);
	}

private:
	std::mt19937_64 engine_;
};

} // namespace neuwerk::fabric
