// Names: what was answered, what that opened, and what a client would be told.
#include "api/all_routes.h"

#include "hosts/syntax/entry.h"

namespace neuwerk::api {

namespace {

constexpr std::uint64_t grant_limit_default = 10'000, grant_limit_max = 1'000'000;

Response response_of(Result<std::string> json)
{
	return json ? Response{.body = std::move(*json)} : error_response(json.error());
}

Result<NameFilter> name_filter(const Call &call)
{
	NameFilter filter{.limit = grant_limit_default};
	const auto read = [&](const char *key, auto &out, const auto &parse) -> Result<> {
		const std::string written = call.query_value(key).value_or("");
		if (written.empty())
			return {};
		return parse(written)
			.map([&](const auto &value) { out = value; })
			.map_error([&](const Error &error) {
				return Error{ErrorKind::invalid_argument, text(key, ": ", error.what)};
			});
	};
	const auto parse_limit = [](const std::string &written) {
		return parse_number(written, grant_limit_max);
	};
	return read("name", filter.name, hosts::parse_name)
		.and_then([&] { return read("ip", filter.address, parse_address); })
		.and_then([&] { return read("client", filter.client, parse_address); })
		.and_then([&] { return read("limit", filter.limit, parse_limit); })
		.map([&] { return filter; });
}

Result<std::string> explain_name(Appliance &appliance, const NameFilter &filter)
{
	if (filter.name.empty() || !filter.client)
		return fail(ErrorKind::invalid_argument,
			    text(filter.client ? "name" : "client", ": missing"));
	return appliance.explain_name(filter.name, *filter.client);
}

} // namespace

void add_dns_routes(Routes &routes, Services &services)
{
	Appliance &appliance = services.appliance;
	const auto add = [&](std::string_view path, Documentation documentation, auto answer) {
		documentation.tag = "Diagnostics";
		routes.push_back({.method = Method::get,
				  .path = path,
				  .access = Access::user,
				  .reads = Reads::no_body,
				  .documentation = std::move(documentation),
				  .handle = [answer](const Call &call) {
					  return response_of(name_filter(call).and_then(answer));
				  }});
	};
	add("/api/v1/dns/grants",
	    {.summary = "List the DNS grants of this node; limit defaults to 10000",
	     .response = "#DnsGrants",
	     .query = {"name", "ip", "client", "limit"}},
	    [&](const NameFilter &filter) { return appliance.dns_grants(filter); });
	add("/api/v1/dns/explain",
	    {.summary = "Explain how this node would answer a client's DNS query",
	     .response = "#DnsExplanation",
	     .query = {"name", "client"}},
	    [&](const NameFilter &filter) { return explain_name(appliance, filter); });
}

} // namespace neuwerk::api
