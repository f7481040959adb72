// Tests the documented examples of the Maverics and knot dialects, and common mistakes in them.
#include "controller/config/config.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr const char *maverics_file = R"(features:
  experimental.clusters: true
clusters:
  - name: regional-cache
    addresses:
      membership: /ip4/0.0.0.0/tcp/9450
      data: /ip4/0.0.0.0/tcp/9451
    discovery:
      method: static
      static:
        nodes:
          - endpoints:
              membership: /ip4/10.0.1.1/tcp/9450
          - endpoints:
              membership: /ip6/2001:db8::1/tcp/9450
    encryption:
      psk: <secrets.regional-psk>
  - name: global-routing
    addresses:
      membership: /ip4/0.0.0.0/tcp/9460
      data: /ip4/0.0.0.0/tcp/9461
    discovery:
      method: srvdns
      srvDNS:
        dnsAddress: "10.0.0.53:53"
        pollInterval: "45s"
        names:
          - _maverics-global._tcp.orchestrator.internal
    encryption:
      psk: <secrets.global-psk>
      nodeKey:
        file: /etc/neuwerk/node.key
caches:
  - name: regional-data
    type: cluster
    cluster:
      name: regional-cache
session:
  store:
    type: cluster
    cluster:
      name: regional-cache
http:
  routing:
    enabled: true
    type: cluster
    cluster:
      name: global-routing
)";

constexpr const char *knot_file = R"(# of the site
[server]
zone = 'au'

[server.cluster]
advertise_addr = 'knot1.internal:3100'
bind_addr = '0.0.0.0:3100'
key = 'NDJuIFxrRbWLp6tKhVzyqNs5H5fCK1Cl'
peers = ['knot1.internal:3100', 'knot2.internal']
compression = true
)";

std::string edited(std::string file, std::string_view before, std::string_view after)
{
	REQUIRE(file.contains(before));
	return file.replace(file.find(before), before.size(), after);
}

} // namespace

TEST_CASE("the Maverics dialect means the same as its explanation")
{
	for (const std::string &file : {std::string(maverics_file), explain_config(maverics_file).value()}) {
		const auto config = parse_config(file);
		REQUIRE_MESSAGE(config, config.error().what);
		const GossipConfig &gossip = config->gossip;
		REQUIRE(gossip.fabrics.size() == 2);
		CHECK(gossip.fabrics[0].data_bind == Endpoint{Address(), 9451});
		CHECK(format_fabric_address(gossip.fabrics[0].peers.at(1)) == "[2001:db8::1]:9450");
		CHECK(gossip.fabrics[1].dns_server == Endpoint{ipv4(0x0a000035), 53});
		CHECK(gossip.fabrics[1].poll_interval == std::chrono::seconds(45));
		CHECK(gossip.fabrics[1].node_key_path == "/etc/neuwerk/node.key");
		CHECK(secret_name_of(gossip.fabrics[1].keys.at(0)) == "global-psk");
		CHECK(gossip.caches.at(0).fabric + gossip.session_fabric + gossip.routing_fabric ==
		      "regional-cacheregional-cacheglobal-routing");
	}
}

TEST_CASE("a feature whose fabric is disabled is local to the node")
{
	const auto off =
		parse_config(edited(maverics_file, "clusters: true", "clusters: false")).value().gossip;
	CHECK(off.fabrics.empty());
	CHECK((off.caches.at(0).fabric + off.session_fabric + off.routing_fabric).empty());
	const auto one = parse_config(edited(maverics_file, "regional-cache\n",
					     "regional-cache\n    disabled: true\n"))
				 .value()
				 .gossip;
	CHECK(one.fabrics.size() == 1);
	CHECK(one.session_fabric + one.routing_fabric == "global-routing");
}

TEST_CASE("the knot dialect is one fabric, and its explanation hides the key")
{
	const GossipConfig gossip = parse_config(knot_file).value().gossip;
	CHECK(gossip.zone == "au");
	CHECK(gossip.fabrics.at(0).name == "default");
	CHECK(format_fabric_address(gossip.fabrics[0].peers.at(1)) == "knot2.internal:3100");
	const std::string explained = explain_config(knot_file).value();
	CHECK(explained.contains("file, line 5, as server.cluster"));
	CHECK(!explained.contains("NDJu"));
	const Config https =
		parse_config(edited(knot_file, "'knot1.internal:3100'\nbind_addr = '0.0.0.0:3100'",
				    "'wss://knot1.internal/'"))
			.value();
	CHECK_FALSE(https.gossip.fabrics.at(0).bind);
	CHECK(https.http.bind == Endpoint{Address(), 443});
}

TEST_CASE("a mistake is named with its path and line, and no key is quoted")
{
	const std::array<std::array<const char *, 4>, 15> cases{{
		{knot_file, "server.cluster", "server\xe2\xb9\xb2", "not TOML"},
		{knot_file, "peers", "pears", "server.cluster.pears: unknown key"},
		{knot_file, "K1Cl", "K1C",
		 "server.cluster.key: shared key: it has 31 characters: 32 bytes are needed, as `neuwerkctl "
		 "genkey` prints them (line 8)"},
		{knot_file, "= 'au'", "= au", "(line 3)"},
		{knot_file, "= true", "= 1.5",
		 "server.cluster.compression: '(a fraction, date or time)' is not true or false (line 10)"},
		{knot_file, "'knot2.internal'", "'ws://knot2'",
		 "server.cluster.peers[1]: 'ws://knot2' is not a URL"},
		{knot_file, "'0.0.0.0:3100'", "'knot1:3100'", "is not an address of this host"},
		{maverics_file, "psk: <", "pks: <", "clusters[0].encryption.pks: unknown key"},
		{maverics_file, "regional-psk", "../shadow", "the name of a secret has"},
		{maverics_file, "      data: /ip4/0.0.0.0/tcp/9451\n", "",
		 "clusters[0].addresses: data is missing"},
		{maverics_file, "ip4/10.0.1.1", "ip6/10.0.1.1", "is not a multiaddress"},
		{maverics_file, "9460", "9451", "fabric regional-cache listens on 0.0.0.0:9451 too"},
		{maverics_file, "method: srvdns", "method: static",
		 "clusters[1].discovery: static is missing"},
		{maverics_file, "- name: global-routing", "- name: regional-cache",
		 "there is another fabric named regional-cache"},
		{maverics_file, "      name: regional-cache", "      name: regional",
		 "caches[0].cluster: there is no fabric named 'regional'"},
	}};
	for (const auto &mistake : cases) {
		const auto config = parse_config(edited(mistake[0], mistake[1], mistake[2]));
		const std::string said = config ? "accepted" : config.error().what;
		CHECK_MESSAGE(said.contains(mistake[3]), said);
		CHECK(!said.contains("NDJu"));
	}
}

TEST_CASE("one fabric carries the records, unless Raft does")
{
	const auto carrier = [](const std::string &file) {
		const auto config = parse_config(file);
		return config ? config->gossip.records_fabric : config.error().what;
	};
	const std::string knot = "server: {cluster: {advertise_addr: '10.0.0.1', key: <secrets.k>}}\n";
	const std::string native =
		"fabrics: [{name: f, records: true, addresses: {membership: '10.0.0.1:1'}, "
		"encryption: {psk: <secrets.k>}}]\n";
	const std::string raft = "cluster: {bind: '10.0.0.1:9600'}\n";
	CHECK(carrier(knot) == "default");
	CHECK(carrier(native) == "f");
	CHECK(carrier(maverics_file).empty());
	CHECK(carrier(knot + raft).empty());
	CHECK(carrier(edited(knot, "key:", "records: false, key:")).empty());
	CHECK(carrier(native + raft).contains("conflicts with the section `cluster`"));
	CHECK(carrier(native + knot).contains("carries the records already"));
}
