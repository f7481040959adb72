// Serves the web console at every path that no route has. The page chooses its view from the path.
#include "api/http/router.h"
#include "api/console/console.h"
#include "api/http/manual_files.h"

#include <algorithm>

namespace neuwerk::api {

namespace {

const console::File *find_console_file(std::string_view path)
{
	const auto files = console::files();
	const auto found = std::ranges::find(files, path, &console::File::path);
	return found == files.end() ? nullptr : &*found;
}

// "gzip;q=0" refuses the encoding.
bool accepts_gzip(const Request &request)
{
	const std::string_view accepted = request.header("accept-encoding").value_or("");
	const std::size_t start = accepted.find("gzip");
	if (start == std::string_view::npos)
		return false;
	const std::string_view entry = accepted.substr(start, accepted.find(',', start) - start);
	return !entry.contains(';') || entry.find_first_of("123456789") != std::string_view::npos;
}

} // namespace

Response ui_response(const Head &head)
{
	if (head.method != Method::get)
		return {.status = 405, .headers = {{"allow", "GET, HEAD"}}};
	if (is_manual_path(head.request.path))
		return manual_response(installed_manual_directory(), head.request.path);
	const bool is_asset = head.request.path.starts_with(console::assets_path);
	const console::File *file = find_console_file(head.request.path);
	if (!file && !is_asset)
		file = find_console_file(console::page_path);
	if (!file) // For example, a tab that was opened before an upgrade asks for its old script.
		return error_response(404, "not found");
	const bool is_compressed = accepts_gzip(head.request);
	Response response{.body = std::string(is_compressed ? file->gzip : file->plain),
			  .content_type = std::string(file->content_type)};
	response.headers = {{"cache-control", is_asset ? "max-age=31536000, immutable" : "no-cache"},
			    {"vary", "accept-encoding"}};
	if (is_compressed)
		response.headers.emplace_back("content-encoding", "gzip");
	return response;
}

} // namespace neuwerk::api
