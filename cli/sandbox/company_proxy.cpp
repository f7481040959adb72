// Reads https_proxy, http_proxy, all_proxy and no_proxy as curl does.
#include "sandbox/company_proxy.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "denials/destinations.h"

#include <curl/curl.h>
#include <netdb.h>
#include <sstream>

namespace neuwerk::cli {

namespace {

constexpr std::array proxy_variables{"https_proxy", "HTTPS_PROXY", "http_proxy",
				     "HTTP_PROXY",  "all_proxy",   "ALL_PROXY"};
constexpr std::size_t exception_limit_count = 256; // of proxy.parent.except

Result<CompanyProxy> parse_proxy(const std::string &written)
{
	const std::string url = !written.contains("://") ? "http://" + written : written;
	const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
	const auto part = [&](CURLUPart which) {
		char *value = nullptr;
		(void)curl_url_get(parsed.get(), which, &value, CURLU_DEFAULT_PORT);
		const std::unique_ptr<char, decltype(&curl_free)> owned(value, curl_free);
		return owned ? percent_decoded(value) : std::string();
	};
	if (curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
	    part(CURLUPART_SCHEME) != "http")
		return fail(ErrorKind::invalid_argument, "it is not an http:// URL");
	return Destination::parse(part(CURLUPART_HOST) + ':' + part(CURLUPART_PORT))
		.transform([&](Destination server) {
			return CompanyProxy{std::move(server.host), server.port, part(CURLUPART_USER),
					    part(CURLUPART_PASSWORD)};
		});
}

std::vector<Endpoint> resolve(const CompanyProxy &proxy)
{
	addrinfo hints{}, *first = nullptr;
	hints.ai_socktype = SOCK_STREAM;
	std::vector<Endpoint> endpoints;
	if (getaddrinfo(proxy.host.c_str(), nullptr, &hints, &first) != 0)
		return endpoints;
	for (const addrinfo *each = first; each != nullptr; each = each->ai_next)
		if (const auto address = address_of(each->ai_addr))
			endpoints.push_back({*address, proxy.port});
	freeaddrinfo(first);
	return endpoints;
}

// A name includes its subdomains.
std::vector<std::string> exceptions_in(std::string no_proxy)
{
	std::ranges::replace(no_proxy, ',', ' ');
	std::istringstream words(no_proxy);
	std::set<std::string> entries;
	for (std::string word; words >> word && entries.size() < exception_limit_count;) {
		const auto parsed =
			Destination::parse(word.substr(std::min(word.find_first_not_of("*."), word.size())));
		if (word == "*")
			entries.insert(word);
		else if (parsed && !parsed->host.contains('*'))
			entries.insert(parsed->is_name() ? '.' + parsed->host : parsed->host);
	}
	return {entries.begin(), entries.end()};
}

} // namespace

bool CompanyProxy::is_on_loopback() const
{
	return std::ranges::any_of(endpoints,
				   [](const Endpoint &each) { return each.address.is_loopback(); });
}

std::optional<CompanyProxy> CompanyProxy::find(const Session &session)
{
	std::optional<CompanyProxy> chosen;
	for (const char *variable : proxy_variables) {
		const std::string written(
			trimmed(std::string_view(session.world.variable(variable).value_or(""))));
		if (written.empty())
			continue;
		auto proxy = parse_proxy(written);
		if (proxy && !chosen) {
			proxy->endpoints = resolve(*proxy);
			if (proxy->endpoints.empty())
				proxy = fail(ErrorKind::not_found, "its host has no address");
		}
		if (!proxy) {
			session.warn(text("run cannot filter through the proxy in ", variable, ": ",
					  proxy.error().what,
					  "; allowing that proxy opens every destination"));
			continue;
		}
		if (!chosen)
			chosen = *proxy;
		const std::string url = "http://" + with_port(chosen->host, chosen->port);
		if (proxy->host != chosen->host || proxy->port != chosen->port)
			session.warn(text("run uses one proxy, so it sets ", variable, " to ", url));
		chosen->variables[variable] = url;
	}
	if (chosen)
		chosen->exceptions =
			exceptions_in(session.world.variable("no_proxy")
					      .value_or(session.world.variable("NO_PROXY").value_or("")));
	return chosen;
}

} // namespace neuwerk::cli
