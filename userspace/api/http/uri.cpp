// Splits and decodes request targets.
#include "api/http/uri.h"

#include "base/text.h"
#include "base/utf8.h"

namespace neuwerk::api {

namespace {

std::string decode(std::string_view raw, bool plus_is_space)
{
	std::string out;
	out.reserve(raw.size());
	for (std::size_t i = 0; i < raw.size(); i++) {
		const int high = raw[i] == '%' && i + 2 < raw.size() ? hex_digit(raw[i + 1]) : -1;
		const int low = high >= 0 ? hex_digit(raw[i + 2]) : -1;
		if (low >= 0) {
			out += static_cast<char>(high * 16 + low);
			i += 2;
		} else {
			out += plus_is_space && raw[i] == '+' ? ' ' : raw[i];
		}
	}
	return out;
}

} // namespace

std::optional<Target> split_target(std::string_view target)
{
	if (target.starts_with("http://") || target.starts_with("https://")) {
		const auto slash = target.find('/', target.find("//") + 2);
		target = slash == std::string_view::npos ? "/" : target.substr(slash);
	}
	if (target != "*" && !target.starts_with('/'))
		return std::nullopt;
	const auto mark = target.find('?');
	if (mark == std::string_view::npos)
		return Target{target, {}};
	return Target{target.substr(0, mark), target.substr(mark + 1)};
}

std::string decode_percent(std::string_view raw)
{
	return decode(raw, false);
}

std::string decode_form(std::string_view raw)
{
	return decode(raw, true);
}

bool is_utf8(std::string_view bytes)
{
	while (!bytes.empty()) {
		const std::size_t length = first_character(bytes).bytes;
		if (length == 0)
			return false;
		bytes.remove_prefix(length);
	}
	return true;
}

} // namespace neuwerk::api
