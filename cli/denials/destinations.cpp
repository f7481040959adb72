// Parses and prints destinations.
#include "denials/destinations.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/presets.h"

#include <curl/curl.h>
#include <fnmatch.h>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t echo_request = 8, echo_request6 = 128;
constexpr std::string_view capitals = "ABCDEFGHIJKLMNOPQRSTUVWXYZ";

std::unexpected<Error> invalid(const char *why)
{
	return fail(ErrorKind::invalid_argument, why);
}

Result<std::string> parse_host(const std::string &written)
{
	if (!written.contains(':') && written.find_first_not_of("0123456789./") != std::string::npos)
		return hosts::parse_entry(written);
	return !written.contains('/') ? parse_address(written).transform(format_address)
				      : parse_network(written).transform(format_network);
}

Result<Destination> with_service(const std::string &host, std::string service)
{
	Destination out{host};
	if (service == "ping")
		return Destination{host, "icmp"};
	if (service.ends_with("/udp") || service.ends_with("/tcp")) {
		out.protocol = service.substr(service.rfind('/') + 1);
		service.erase(service.rfind('/'));
	}
	out.port = static_cast<std::uint16_t>(parse_number(service, UINT16_MAX).value_or(0));
	if (out.port == 0)
		return invalid("the port must be 1 to 65535, with an optional /udp, or ping");
	return out;
}

// An IPv6 address needs brackets before a port.
Result<Destination> parse_host_and_service(const std::string &written)
{
	std::size_t colon = std::ranges::count(written, ':') == 1 ? written.find(':') : std::string::npos;
	std::string host = written.substr(0, colon);
	if (const std::size_t end = written.find(']'); written.starts_with('[') && end != std::string::npos) {
		host = written.substr(1, end - 1);
		colon = end + 1 < written.size() ? end + 1 : std::string::npos;
		if (colon != std::string::npos && written[colon] != ':')
			return invalid("write [ADDRESS]:PORT");
	}
	const auto parsed = NW_TRY(parse_host(host));
	return colon == std::string::npos ? Destination{parsed}
					  : with_service(parsed, written.substr(colon + 1));
}

Result<Destination> parse_request(const std::string &method, const std::string &url)
{
	const bool is_plain = url.starts_with("http://");
	if (method.empty() || method.find_first_not_of(text(capitals, "-_")) != std::string::npos ||
	    (!is_plain && !url.starts_with("https://")))
		return invalid("write a request as in POST=https://NAME/PATH");
	const std::size_t host_at = url.find("//") + 2,
			  path_at = std::min(url.find('/', host_at), url.size());
	auto out = NW_TRY(parse_host_and_service(url.substr(host_at, path_at - host_at)));
	out.method = method;
	out.path = path_at == url.size() ? "/" : url.substr(path_at);
	if (out.port == 0)
		out.port = is_plain ? http_port : https_port;
	const auto is_unusual = [](char letter) { return letter <= ' ' || letter > '~'; };
	if (out.protocol != "tcp" || out.path.find_first_of("?#") != std::string::npos ||
	    out.path.find('*') < out.path.size() - 1 || std::ranges::any_of(out.path, is_unusual))
		return invalid(
			"the path must be percent-encoded, without a query, and with * only at its end");
	return out;
}

std::string bracketed(const std::string &host)
{
	return !host.contains(':') ? host : '[' + host + ']';
}

Json request_selector(const Destination &destination)
{
	const bool is_prefix = destination.path.ends_with('*');
	const std::string path = percent_decoded(destination.path.substr(0, destination.path.find('*')));
	const Json request =
		Json::object({{"methods", Json::Array{destination.method}},
			      {"path", Json::object({{is_prefix ? "prefix" : "exact", Json::Array{path}}})}});
	return Json::object({{"mode", "intercept"}, {"http", Json::object({{"request", request}})}});
}

} // namespace

Result<Destination> Destination::parse(const std::string &written)
{
	const std::size_t scheme_end = written.find("://"), equals = written.find('=');
	if (scheme_end == std::string::npos)
		return parse_host_and_service(written);
	if (equals > scheme_end)
		return invalid(
			"write NAME or NAME:PORT without a URL, or one request as in GET=https://NAME/PATH");
	return parse_request(written.substr(0, equals), written.substr(equals + 1));
}

std::string Destination::url() const
{
	const bool is_default = port == http_port || port == https_port;
	return text(port == http_port ? "http://" : "https://", bracketed(host),
		    is_default ? "" : text(':', port), path);
}

std::string Destination::spelling() const
{
	if (!method.empty())
		return method + '=' + url();
	if (port == 0)
		return protocol == "icmp" ? bracketed(host) + ":ping" : host;
	return text(bracketed(host), ':', port, protocol == "udp" ? "/udp" : "");
}

std::string Destination::option() const
{
	const std::string value = spelling();
	if (value.find_first_not_of(text(capitals, lower(capitals), "0123456789_-.,:/=%@+")) ==
	    std::string::npos)
		return "--allow " + value;
	std::string quoted;
	for (const char letter : value)
		quoted += letter == '\'' ? "%27" : std::string(1, letter); // Only a path can have one.
	return "--allow '" + quoted + '\'';
}

bool Destination::is_name() const
{
	return !parse_network(host);
}

Json Destination::rule(const std::vector<std::string> &aliases) const
{
	Json::Array entries{host};
	entries.insert(entries.end(), aliases.begin(), aliases.end());
	const char *key = is_name() ? "hosts" : parse_address(host) ? "dst_ips" : "dst_cidrs";
	Json match = Json::object({{key, std::move(entries)}, {"proto", protocol}});
	if (protocol != "icmp") {
		const auto number = [](std::uint64_t value) { return Json(value); };
		match.set("dst_ports", port == 0 ? Json::Array{number(http_port), number(https_port)}
						 : Json::Array{number(port)});
	} else if (is_name()) { // The appliance forwards no other ICMP than ping.
		match.set("proto", Json::Array{"icmp", "icmpv6"});
	} else {
		const bool is_ipv4 = !host.contains(':');
		match.set("proto", is_ipv4 ? "icmp" : "icmpv6");
		match.set("icmp_types", Json::Array{is_ipv4 ? echo_request : echo_request6});
	}
	if (!method.empty())
		match.set("tls", request_selector(*this));
	return Json::object({{"id", spelling()}, {"action", "allow"}, {"match", std::move(match)}});
}

Result<Destinations> parse_allowed(const std::string &written)
{
	if (!written.starts_with('@'))
		return Destination::parse(written).transform(
			[](Destination parsed) { return Destinations{std::move(parsed)}; });
	return hosts::find_preset(written.substr(1)).transform([](const hosts::Preset *preset) {
		Destinations all;
		for (const std::string_view host : preset->hosts)
			for (const std::uint16_t port : preset->ports)
				all.insert({std::string(host), "tcp", port});
		return all;
	});
}

bool covers(const std::string &entry, const std::string &name)
{
	if (entry.starts_with('.'))
		return ('.' + name).ends_with(entry);
	return fnmatch(entry.c_str(), name.c_str(), 0) == 0;
}

std::string percent_decoded(const std::string &encoded)
{
	int length = 0;
	const std::unique_ptr<char, decltype(&curl_free)> decoded(
		curl_easy_unescape(nullptr, encoded.c_str(), 0, &length), curl_free);
	return decoded ? std::string(decoded.get(), static_cast<std::size_t>(length)) : encoded;
}

} // namespace neuwerk::cli
