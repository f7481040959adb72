// Tests the spellings and the errors of the section `dns`, and that its explanation means the same.
#include "features/dns/dns_config.h"

#include "controller/config/section.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

constexpr ConfigSection section{dns_keys};
constexpr std::array sections{&section};

std::string with_dns(const std::string &keys)
{
	return "version: 1\nbootstrap: {data_interface: eth1}\ndns: {" + keys + "}\n";
}

} // namespace

TEST_CASE("upstreams have default ports, and the explanation of every dns key can be read back")
{
	const std::string file =
		with_dns("upstreams: [192.0.2.1, '[2001:db8::1]:5353', 'tls://192.0.2.2#DNS.example.', "
			 "'tls://2001:db8::2'], bind: 10.0.0.1, "
			 "deny_answer: refused, close: {doh: true, doh_names: doh.example, dot: true}, "
			 "protected_networks: 172.16.0.0/12");
	const DnsConfig dns = parse_config(file, {}, sections).value().of<DnsConfig>();
	std::string upstreams;
	for (const names::Upstream &each : dns.proxy.upstreams)
		upstreams += format_endpoint(each.endpoint) + '#' + each.tls_name + ' ';
	CHECK(upstreams ==
	      "192.0.2.1:53# [2001:db8::1]:5353# 192.0.2.2:853#dns.example [2001:db8::2]:853#2001:db8::2 ");
	CHECK(dns.proxy.closed_names.back() == "doh.example");
	const DnsConfig again = parse_config(explain_config(file, {}, sections).value(), {}, sections)
					.value()
					.of<DnsConfig>();
	CHECK(again.resolvers == dns.resolvers);
	CHECK(again.bind == dns.bind);
	CHECK(again.protected_networks == dns.protected_networks);
	CHECK(again.proxy.closed_names == dns.proxy.closed_names);
	CHECK(again.proxy.deny_answer == names::DenyAnswer::refused);
	CHECK(std::ranges::equal(again.proxy.upstreams, dns.proxy.upstreams, {}, &names::Upstream::tls_name,
				 &names::Upstream::tls_name));
}

TEST_CASE("an error in the section dns names its key and its cause")
{
	for (const auto &[keys, words] :
	     {std::pair("upstreams: ['https://dns.example/q']", "is not ADDRESS:PORT or tls://"),
	      {"upstreams: dns.example", "dns.upstreams: 'dns.example'"},
	      {"upstreams: 'tls://192.0.2.1#a b'", "is no host name"},
	      {"upstreams: 192.0.2.1, bind: 0.0.0.0", "is a wildcard address"},
	      {"upstreams: 192.0.2.1, bind: 192.0.2.1", "would forward queries to itself"},
	      {"upstreams: 192.0.2.1, fabric: east", "no fabric named 'east'"},
	      {"upstreams: 192.0.2.1, grant_idle_secs: 30", "is not below grant_idle_secs"},
	      {"upstreams: 192.0.2.1, deny_answer: drop", "is not nxdomain"},
	      {"close: {dns: true}", "dns.upstreams: missing"}}) {
		const auto read = parse_config(with_dns(keys), {}, sections);
		const std::string said = read ? "it is valid" : read.error().what;
		CHECK_MESSAGE(said.contains(words), said);
	}
}

} // namespace neuwerk::daemon
