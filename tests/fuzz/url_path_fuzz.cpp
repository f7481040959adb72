// Fuzzes the target of a request. A path that rules may match must be unchanged by normalisation.
#include "policy/inspection/http.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>

namespace {

// Written apart from the code under test.
std::string decoded_once(std::string_view text)
{
	std::string out;
	for (std::size_t at = 0; at < text.size(); at++) {
		const std::string digits(text.substr(at + 1, 2));
		const bool is_escape =
			text[at] == '%' && digits.size() == 2 &&
			digits.find_first_not_of("0123456789abcdefABCDEF") == std::string::npos;
		out += is_escape ? static_cast<char>(std::stoi(digits, nullptr, 16)) : text[at];
		at += is_escape ? 2 : 0;
	}
	return out;
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *data, std::size_t count)
{
	const std::string_view target(reinterpret_cast<const char *>(data), count);
	const std::optional<std::string> path = neuwerk::inspection::decoded_path(target);
	const auto readings = neuwerk::inspection::path_readings(target);
	const auto is_normal = [](const std::string &each) {
		return std::filesystem::path(each).lexically_normal().string() == each;
	};
	if (!readings.empty() && std::ranges::none_of(readings, is_normal))
		std::abort();
	if (!path || *path == "*")
		return 0;
	const std::string twice = decoded_once(*path) + '/';
	std::string once = decoded_once(target.substr(0, target.find('?')));
	for (std::size_t at = 0; (at = once.find("/./")) != std::string::npos;)
		once.erase(at, 2);
	if (once.ends_with("/."))
		once.pop_back();
	if (*path != once || !path->starts_with('/') ||
	    std::filesystem::path(*path).lexically_normal().string() != *path ||
	    path->find_first_of(std::string_view("\\\r\n\0", 4)) != std::string::npos ||
	    twice.contains("/../") || twice.contains("/..;"))
		std::abort();
	return 0;
}
