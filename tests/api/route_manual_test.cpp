// Checks that docs/reference/api.md lists exactly the existing routes, with the same text.
#include "api/route_fixture.h"
#include "daemon/daemon_fixture.h"

#include "base/text.h"

#include <fstream>
#include <set>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

std::string_view name_of(Method method)
{
	switch (method) {
	case Method::get:
		return "GET";
	case Method::put:
		return "PUT";
	case Method::post:
		return "POST";
	case Method::patch:
		return "PATCH";
	case Method::erase:
		return "DELETE";
	}
	return "";
}

// Returns the permitted caller, as the page names it.
std::string_view caller_of(const Route &route)
{
	switch (route.access) {
	case Access::open:
		return "anybody";
	case Access::user:
		return route.method == Method::get ? "any token" : "admin";
	case Access::token:
		return "any token";
	case Access::admin:
		return "admin";
	case Access::view:
		return "admin or cluster.view";
	case Access::local:
		return "local socket";
	}
	return "";
}

std::string row_of(const Route &route)
{
	std::string parameters;
	for (const std::string_view key : route.documentation.query)
		parameters += text(parameters.empty() ? "" : " ", '`', key, '`');
	return text("| ", name_of(route.method), " | `", route.path, "` | ", caller_of(route), " | ",
		    parameters, parameters.empty() ? "| " : " | ", route.documentation.summary, " |");
}

std::set<std::string> rows_of_page()
{
	std::ifstream page(NW_REFERENCE "/api.md");
	std::set<std::string> rows;
	for (std::string line; std::getline(page, line);)
		for (const std::string_view method : {"GET", "PUT", "POST", "PATCH", "DELETE"})
			if (line.starts_with(text("| ", method, " |")))
				rows.insert(line);
	return rows;
}

std::set<std::string> rows_of_table;

} // namespace

TEST_CASE("the reference lists every route with its caller, its parameters and its summary")
{
	rows_of_table.clear();
	const RouteFixture bench([](Routes &own, Services &services) {
		own = neuwerk::daemon::daemon_routes(services);
		for (const Route &route : own)
			rows_of_table.insert(row_of(route));
	});
	const std::set<std::string> written = rows_of_page();
	for (const std::string &row : rows_of_table)
		CHECK_MESSAGE(written.contains(row), "docs/reference/api.md lacks: ", row);
	for (const std::string &row : written)
		CHECK_MESSAGE(rows_of_table.contains(row), "docs/reference/api.md has no route for: ", row);
}
