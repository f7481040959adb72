// Needs no login, so it serves only plain names with known suffixes below one directory.
#include "api/http/manual_files.h"

#include "base/delegated_files.h"
#include "base/files.h"
#include "base/own_directory.h"
#include "base/text.h"

#include <algorithm>
#include <array>

namespace neuwerk::api {

namespace {

constexpr std::string_view manual_path = "/manual/";
constexpr std::string_view plain_text = "text/plain; charset=utf-8";
constexpr std::array<std::pair<std::string_view, std::string_view>, 8> content_types{{
	{".html", "text/html; charset=utf-8"},
	{".js", "text/javascript; charset=utf-8"},
	{".css", "text/css; charset=utf-8"},
	{".json", "application/json"},
	{".svg", "image/svg+xml"},
	{".png", "image/png"},
	{".txt", plain_text},
	{".yaml", plain_text},
}};

// The path is not decoded, and none of its segments starts with a dot.
bool is_plain_path(std::string_view path)
{
	return !path.contains("/.") && std::ranges::all_of(path, [](unsigned char c) {
		return std::isalnum(c) != 0 || c == '/' || c == '.' || c == '-' || c == '_';
	});
}

Response not_found(const std::string &directory)
{
	const bool is_installed = file_exists(directory + "/index.html");
	return {.status = 404,
		.body = is_installed ? "The manual has no such page. Its index is at /manual/.\n"
				     : "The manual is not installed. In a source checkout, build it with:\n"
				       "scripts/install-deps manual && ninja -C build/dev manual\n",
		.content_type = std::string(plain_text)};
}

} // namespace

bool is_manual_path(std::string_view path)
{
	return path.starts_with(manual_path) || path == manual_path.substr(0, manual_path.size() - 1);
}

std::string installed_manual_directory()
{
	return own_directory().parent_path() / "share/neuwerk/manual";
}

Response manual_response(const std::string &directory, std::string_view path)
{
	if (!path.starts_with(manual_path)) // The relative links of the index need the slash.
		return {.status = 308, .headers = {{"location", std::string(manual_path)}}};
	const std::string name =
		text(path.substr(manual_path.size() - 1), path == manual_path ? "index.html" : "");
	const auto type = std::ranges::find_if(content_types,
					       [&](const auto &each) { return name.ends_with(each.first); });
	if (type == content_types.end() || !is_plain_path(name))
		return not_found(directory);
	auto content = SystemFiles().read(directory + name);
	if (!content)
		return not_found(directory);
	Response response{.body = std::move(*content), .content_type = std::string(type->second)};
	response.headers = {{"cache-control", "max-age=300"}};
	return response;
}

} // namespace neuwerk::api
