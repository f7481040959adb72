// Tests the configurations of control planes and data planes, in the Runway dialect and the canonical one.
#include "controller/config/config.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

const std::string runway_control_plane = R"(cluster:
  role: control_plane
  control_plane:
    address: ":9443"
    tls:
      enabled: true
      cert_file: /etc/runway/certs/cp.crt
      key_file: /etc/runway/certs/cp.key
      client_ca_file: /etc/runway/certs/ca.crt
listeners: [{id: http, address: ":8080", protocol: http}]
admin: {enabled: true, port: 8081}
routes: [{id: api, path: /api, path_prefix: true, backends: [{url: "http://backend:9000"}]}]
)";

const std::string runway_data_plane = R"(cluster:
  role: data_plane
  data_plane:
    address: "cp.example.com:9443"
    tls:
      enabled: true
      cert_file: /etc/runway/certs/dp.crt
      key_file: /etc/runway/certs/dp.key
      ca_file: /etc/runway/certs/ca.crt
    cache_dir: /var/lib/runway/cluster
    retry_interval: 5s
    heartbeat_interval: 10s
    node_id: ""
listeners: [{id: http, address: ":8080", protocol: http}]
admin: {enabled: true, port: 8081}
)";

std::string data_plane_with(const std::string &from, const std::string &to)
{
	return std::string(runway_data_plane).replace(runway_data_plane.find(from), from.size(), to);
}

std::string without_origins(const std::string &page)
{
	std::string values;
	for (std::size_t at = 0; at < page.size(); at = page.find('\n', at) + 1)
		values += page.substr(at, page.find_first_of("#\n", at) - at) + '\n';
	return values;
}

} // namespace

TEST_CASE("Runway files are accepted unchanged, with warnings for keys that have no effect")
{
	const Config control_plane = parse_config(runway_control_plane).value();
	CHECK(format_endpoint(control_plane.publication.value().listener.bind) == "0.0.0.0:9443");
	CHECK(control_plane.publication->tls.ca == "/etc/runway/certs/ca.crt");
	CHECK(format_endpoint(control_plane.admin.value().bind) == "127.0.0.1:8081");
	CHECK(control_plane.warnings.at(0).starts_with("listeners has no effect (line 10)"));
	CHECK(control_plane.warnings.at(1).starts_with("routes has no effect (line 12)"));
	const Config data_plane = parse_config(runway_data_plane).value();
	CHECK_FALSE(data_plane.cluster.has_value());
	CHECK(data_plane.subscription.value().cache_directory == "/var/lib/runway/cluster");
	CHECK(data_plane.warnings.at(1).starts_with("this data plane does not filter traffic"));
}

TEST_CASE("config explain turns a Runway file into an equivalent canonical one")
{
	const std::string relay = data_plane_with(
		"node_id: \"\"", "relay: {enabled: true, skew_policy: n_minus_1}\n    max_offline: 36h");
	for (const std::string &file : {runway_control_plane, runway_data_plane, relay}) {
		const std::string page = explain_config(file).value();
		CHECK(page.contains("  distribution:\n    address: "));
		CHECK(page.contains("# file, line 4, as cluster."));
		CHECK(without_origins(explain_config(page).value()) == without_origins(page));
	}
}

TEST_CASE("a data plane takes lists, names for SRV and durations of several units")
{
	const auto read = [](const char *from, const char *to) {
		return *parse_config(data_plane_with(from, to)).value().subscription;
	};
	CHECK(read("\"cp.example.com:9443\"", "[a.example, '[2001:db8::1]', _cp._tcp.example]").parents ==
	      std::vector<std::string>{"a.example:9443", "[2001:db8::1]:9443", "_cp._tcp.example"});
	CHECK(read("10s", "1m30s500ms").heartbeat_interval == 90'500ms);
	CHECK(read("cache_dir", "#").cache_directory == "/var/lib/neuwerk/cluster");
}

TEST_CASE("an error in the file of a data plane names its key")
{
	const struct {
		const char *from, *to, *refusal;
	} slips[] = {
		{"enabled: true", "enabled: false", "cluster.data_plane.tls.enabled: must be true"},
		{"key_file", "#", "cluster.data_plane.tls.key_file: missing"},
		{"ca_file", "client_ca_file", "cluster.data_plane.tls.client_ca_file: unknown key"},
		{"address", "adress", "cluster.data_plane.adress: unknown key"},
		{"address", "#", "cluster.data_plane.address: missing"},
		{"  data_plane:", "  dataplane:", "cluster.dataplane: unknown key"},
		{"cp.example.com", "https://cp.example.com", "cluster.data_plane.address: "},
		{"10s", "10",
		 "cluster.data_plane.heartbeat_interval: '10' is not a duration from 100ms to 1h"},
		{"5s", "4294967295d", "cluster.data_plane.retry_interval: "},
		{"\"\"", "a/b", "cluster.data_plane.node_id: 'a/b' is not 1 to 128 letters"},
		{"node_id: \"\"", "peers: [a.example]", "cluster.data_plane.peers: needs signing_key"},
		{"node_id: \"\"", "signing_key: AAAA",
		 "cluster.data_plane.signing_key: not the 44 characters"},
		{"role: data_plane", "role: control_plane",
		 "cluster.data_plane: needs cluster.role: data_plane"},
		{"role: data_plane", "#", "cluster.data_plane: needs cluster.role: data_plane"},
		{"  role", "  bind: 10.0.0.1:9600\n  role",
		 "cluster.role: data_plane conflicts with cluster.bind"},
	};
	for (const auto &slip : slips) {
		const auto config = parse_config(data_plane_with(slip.from, slip.to));
		const std::string refusal = slip.refusal;
		CHECK((config ? "accepted" : config.error().what).substr(0, refusal.size()) == refusal);
	}
}
