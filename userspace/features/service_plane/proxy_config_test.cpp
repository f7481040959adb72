// Tests the keys of the proxy, and which policies need it.
#include "features/service_plane/proxy_config.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

const ConfigSection proxy_section{proxy_keys};
const ConfigSection *const proxy_sections[] = {&proxy_section};
constexpr const char *two_arms =
	"version: 1\ndataplane: {ports: [{interface: a, side: inside}, {interface: b, side: outside}]}\n";
constexpr const char *one_arm = "version: 1\ndataplane: {ports: [{interface: a, side: both}]}\n";

Result<Config> config_with(const std::string &keys, const char *ports = two_arms)
{
	return parse_config(ports + keys, {}, proxy_sections);
}

bool needs_proxy(const model::Match &match)
{
	model::Policy policy{};
	policy.source_groups.emplace_back().rules.emplace_back().match = match;
	return proxy_use_of(policy).needs_proxy;
}

} // namespace

TEST_CASE("by default there is no explicit port, and the Host is checked on port 80")
{
	const Config config = config_with("").value();
	CHECK(config.dataplane.host_services.empty());
	CHECK(config.of<ProxyConfig>().http_ports == std::vector<std::uint16_t>{80});
	CHECK(config_with("proxy: {http_ports: []}").value().of<ProxyConfig>().http_ports.empty());
}

TEST_CASE("the explicit port is a host service of the inside, also after config explain")
{
	const std::string page =
		explain_config(std::string(two_arms) + "proxy: {port: 3128}", {}, proxy_sections).value();
	const Config config = config_with(page, "").value();
	REQUIRE(config.dataplane.host_services.size() == 1);
	CHECK(format_host_service(config.dataplane.host_services[0]) ==
	      "{proto: tcp, port: 3128, side: inside}");
}

TEST_CASE("a parent proxy and the CAs of hosts survive config explain, and no error repeats a password")
{
	const std::string keys = "proxy: {host_cas: [{hosts: ['*.A.test'], path: /a.pem}], parent: {address: "
				 "'http://p.test:80/', "
				 "username: 'a b', password: <secrets.p>, except: [.B.test, 192.0.2.1]}}";
	const Config config =
		config_with(explain_config(two_arms + keys, {}, proxy_sections).value(), "").value();
	const UpstreamConfig &upstream = config.of<ProxyConfig>().upstream;
	CHECK(upstream.host_cas.at(0).hosts.at(0) == "*.a.test");
	CHECK(upstream.parent.password_secret == "p");
	CHECK(upstream.parent.exceptions == std::vector<std::string>{".b.test", "192.0.2.1/32"});
	for (const std::string parent :
	     {"address: 'http://a:hidden@p.test:80'", "address: 'https://p.test:443'", "address: p.test",
	      "address: 'p.test:80', username: a, password: hidden", "address: 'p.test:80', username: a",
	      "except: [a.test]"}) {
		const auto refused = config_with("proxy: {parent: {" + parent + "}}");
		REQUIRE_MESSAGE(!refused, parent);
		CHECK(!refused.error().what.contains("hidden"));
	}
}

TEST_CASE("on a one-arm port the explicit port needs the internal networks")
{
	CHECK(config_with("proxy: {port: 3128}", one_arm).error().what.contains("policy.internal_cidr"));
	const Config config =
		config_with("proxy: {port: 3128}\npolicy: {internal_cidr: 10.0.0.0/8}", one_arm).value();
	CHECK(config.dataplane.host_services.at(0).sources == config.policy.internal);
}

TEST_CASE("wrong values of the proxy are refused")
{
	for (const char *keys :
	     {"proxy: {port: 0}", "proxy: {http_ports: [65536]}", "proxy: {deny_response: 403}",
	      "proxy: {upstream_ca: relative}", "tls_intercept: {upstream_verify: no}"})
		CHECK_MESSAGE(!config_with(keys), keys);
}

TEST_CASE("the keys of the earlier implementation are accepted with warnings")
{
	const Config config = config_with("tls_intercept: {upstream_verify: insecure, io_timeout_secs: 3, "
					  "h2: {pool_shards: 1}}")
				      .value();
	CHECK(!config.of<ProxyConfig>().verifies_upstream);
	CHECK(config.warnings.size() == 3);
}

TEST_CASE("a policy needs the proxy for TLS rules, and not for hosts")
{
	CHECK(!needs_proxy({.destination_ports = {{80, 80}}}));
	CHECK(needs_proxy({.tls = Indirect(model::Tls())}));
	CHECK(!needs_proxy({.hosts = {"a.test"}}));
}

} // namespace neuwerk::daemon
