// Parses and prints destinations. The command controls the names in findings, so they are parsed too.
#include "sandbox/destinations.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"

namespace neuwerk::cli {

namespace {

constexpr std::size_t summary_limit_count = 50;
constexpr std::uint64_t http_port = 80, https_port = 443, echo_request = 8;

bool is_query(const Json &finding)
{
	return finding["finding_type"].text() == "dns_deny";
}

std::string host_in(const Json &finding)
{
	for (const char *key : {"hostname", "sni", "fqdn"})
		if (!finding[key].text().empty())
			return finding[key].text();
	return finding["dst_ip"].text();
}

// Fails unless --allow would help. A name such as *.example must not become a wildcard.
Result<Destination> destination_in(const Json &finding)
{
	const std::string host = host_in(finding), reason = finding["reason"].text();
	if (!reason.empty() && reason != "policy")
		return fail(ErrorKind::unavailable, reason);
	if (!parse_ipv4(host) && !hosts::parse_name(host))
		return fail(ErrorKind::invalid_argument, "not a hostname");
	if (is_query(finding))
		return Destination::parse(host);
	const std::string protocol = format_protocol(static_cast<std::uint8_t>(finding["proto"].number()));
	return Destination::parse(text(
		host, ':', protocol == "icmp" ? "ping" : text(finding["dst_port"].text(), '/', protocol)));
}

} // namespace

Result<Destination> Destination::parse(const std::string &written)
{
	if (std::ranges::count(written, ':') > 1 || written.find("://") != std::string::npos)
		return fail(ErrorKind::invalid_argument, "write NAME or NAME:PORT, without a URL or IPv6");
	const std::size_t colon = written.find(':');
	Destination out{written.substr(0, colon)};
	const bool is_numeric = out.host.find_first_not_of("0123456789./") == std::string::npos;
	auto host = !is_numeric ? hosts::parse_entry(out.host)
		    : out.host.find('/') == std::string::npos
			    ? parse_ipv4(out.host).map(format_address)
			    : parse_ipv4_network(out.host).map(format_network);
	if (!host)
		return tl::unexpected(host.error());
	out.host = std::move(*host);
	if (colon == std::string::npos)
		return out;
	std::string service = written.substr(colon + 1);
	if (service == "ping")
		return Destination{out.host, "icmp"};
	if (service.ends_with("/udp") || service.ends_with("/tcp")) {
		out.protocol = service.substr(service.rfind('/') + 1);
		service.erase(service.rfind('/'));
	}
	out.port = static_cast<std::uint16_t>(parse_number(service, UINT16_MAX).value_or(0));
	if (out.port == 0)
		return fail(ErrorKind::invalid_argument,
			    "the port must be 1 to 65535, with an optional /udp, or ping");
	return out;
}

std::string Destination::spelling() const
{
	if (port == 0)
		return protocol == "icmp" ? host + ":ping" : host;
	return text(host, ':', port, protocol == "udp" ? "/udp" : "");
}

Json Destination::rule() const
{
	const char *key = parse_ipv4(host) ? "dst_ips" : parse_ipv4_network(host) ? "dst_cidrs" : "hosts";
	Json match = Json::object({{key, Json::Array{host}}, {"proto", protocol}});
	if (protocol == "icmp")
		match.set("icmp_types", Json::Array{echo_request});
	else
		match.set("dst_ports",
			  port == 0 ? Json::Array{http_port, https_port} : Json::Array{std::uint64_t{port}});
	return Json::object({{"id", spelling()}, {"action", "allow"}, {"match", std::move(match)}});
}

Destinations contacted_in(const Json &findings)
{
	Destinations found;
	for (const Json &finding : findings.items())
		if (auto destination = destination_in(finding); destination && !is_query(finding))
			found.insert(std::move(*destination));
	return found;
}

std::string summary_of(const Json &findings, const Destinations &allowed,
		       const std::vector<std::string> &search_domains)
{
	std::set<std::string> omitted_queries, lines;
	const auto omit_expansions = [&](const std::string &host) {
		if (host.find('.') != std::string::npos)
			for (const std::string &domain : search_domains)
				omitted_queries.insert(text(host, '.', domain));
	};
	for (const Destination &each : contacted_in(findings))
		omitted_queries.insert(each.host);
	for (const Destination &each : allowed)
		omit_expansions(each.host);
	for (const Json &finding : findings.items())
		omit_expansions(host_in(finding));
	for (const Json &finding : findings.items()) {
		if (is_query(finding) && omitted_queries.contains(host_in(finding)))
			continue;
		const auto destination = destination_in(finding);
		const std::string detail = finding["reason"].text().empty() ? "" : finding["detail"].text();
		lines.insert(text(
			"neuwerkctl: ", finding["audited"].truth() ? "would deny " : "denied ",
			host_in(finding), detail.empty() ? "" : " (" + detail + ')', ": ",
			destination ? "--allow " + destination->spelling() : destination.error().what, '\n'));
	}
	std::string summary;
	for (std::size_t count = 0; const std::string &line : lines)
		if (count++ < summary_limit_count)
			summary += line;
	return lines.size() > summary_limit_count
		       ? text(summary, "neuwerkctl: and ", lines.size() - summary_limit_count, " more\n")
		       : summary;
}

} // namespace neuwerk::cli
