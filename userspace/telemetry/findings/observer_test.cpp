// Findings, telemetry and wiretap as their readers see them, over real files and a clock that stands still.
#include "telemetry/findings/observe.h"

#include "base/address.h"
#include "base/storage/storage.h"

#include <doctest/doctest.h>

#include <netinet/in.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <string>
#include <thread>

namespace {

using namespace neuwerk;
using observe::Finding;
using observe::Observer;

constexpr std::int64_t hour_ms = 3'600'000;
const std::string node = "6f1d9a52-8f1e-4b44-9d3e-0a4a0f7f1c11";
const std::string policy = "11111111-2222-4333-8444-555555555555";

std::string since(std::uint32_t generation)
{
	return "since the flip of " + std::to_string(generation);
}

struct Place {
	Place()
	{
		std::string name = std::filesystem::temp_directory_path() / "nw-observe-XXXXXX";
		REQUIRE(mkdtemp(name.data()) != nullptr);
		path = name;
	}
	~Place()
	{
		std::filesystem::remove_all(path);
	}
	std::string path;
	std::int64_t now_ms = 1'700'000'000'000;
	std::uint64_t limit_bytes = 100 << 20;
	decltype(observe::Options::name_for) name_for;

	[[nodiscard]] std::unique_ptr<Observer> open()
	{
		auto opened =
			Observer::open({.directory = path,
					.node_id = node,
					.audit_limit_bytes = limit_bytes,
					.now_ms = [this] { return now_ms; },
					.policy_of =
						[](std::uint32_t generation) {
							return std::tuple(std::uint64_t{generation} + 100,
									  policy, since(generation));
						},
					.name_for = name_for});
		REQUIRE(opened->missing() == "");
		return opened;
	}
};

dataplane::TrafficEvent denial(const std::string &destination, const std::string &group = "clients")
{
	dataplane::TrafficEvent event;
	event.kind = NW_EVENT_denied;
	event.generation = 7;
	event.packet.protocol = IPPROTO_TCP;
	event.packet.source = parse_address("10.0.0.5").value();
	event.packet.source_port = 40000;
	event.packet.destination = parse_address(destination).value();
	event.packet.destination_port = 443;
	event.group_name = group;
	event.rule_name = "no-web";
	return event;
}

std::string address(std::uint32_t number)
{
	return "198.51." + std::to_string(number / 256 % 256) + "." + std::to_string(number % 256);
}

std::vector<Finding> all(Observer &observer, observe::FindingQuery query = {})
{
	REQUIRE(observer.flush());
	auto found = observer.findings(query);
	REQUIRE_MESSAGE(found, (found ? "" : found.error().what));
	return *found;
}

v1::Flow flow(std::uint64_t packets_out)
{
	v1::Flow flow;
	flow.set_inside_address("10.0.0.5");
	flow.set_inside_port(40000);
	flow.set_remote_address("198.51.100.7");
	flow.set_remote_port(443);
	flow.set_protocol("tcp");
	flow.set_packets_out(packets_out);
	return flow;
}

dataplane::TrafficEvent flow_event(const std::string &kind)
{
	dataplane::TrafficEvent event = denial("198.51.100.7");
	event.kind = kind == "flow_ended" ? NW_EVENT_flow_ended : NW_EVENT_flow_started;
	if (kind == "flow_ended") {
		event.reason = "tcp_fin";
		event.packets_out = 9;
		event.packets_in = 8;
	}
	return event;
}

} // namespace

TEST_CASE("denials of one key are one finding, which a restart finds again and goes on with")
{
	Place place;
	{
		const auto observer = place.open();
		observer->on_denied(denial("198.51.100.7"), 40);
		REQUIRE(observer->flush());
		place.now_ms += 5'000;
		observer->on_denied(denial("198.51.100.7"), 2);
	}
	const auto observer = place.open();
	dataplane::TrafficEvent later = denial("198.51.100.7");
	later.generation = 8;
	later.kind = NW_EVENT_audited;
	later.rule_name = "another";
	later.packet.source = parse_address("10.0.0.6").value();
	place.now_ms += 5'000;
	observer->on_denied(later, 1);

	const auto found = all(*observer);
	REQUIRE(found.size() == 1);
	const Finding &finding = found[0];
	CHECK(finding.type == "l4_deny");
	CHECK(finding.policy_id == policy);
	CHECK(finding.source_group == "clients");
	CHECK(finding.dst_ip == "198.51.100.7");
	CHECK(finding.dst_port == 443);
	CHECK(finding.proto == 6);
	CHECK(finding.count == 43);
	CHECK(finding.first_seen_s == 1'700'000'000);
	CHECK(finding.last_seen_s == 1'700'000'010);
	CHECK(finding.node_ids == std::vector{node});
	CHECK(finding.rule == "another");
	CHECK(finding.revision == 108);
	CHECK(finding.enforced_since == since(8));
	CHECK(finding.sample_src_ips == std::vector<std::string>{"10.0.0.5", "10.0.0.6"});
	CHECK(finding.audited);
}

TEST_CASE("a finding from before findings told since when their revision is enforced is read, and goes on")
{
	Place place;
	const auto observer = place.open();
	observer->on_denied(denial("198.51.100.7"), 1);
	REQUIRE(observer->flush());
	auto file = storage::Database::open({.path = place.path + "/audit.db"});
	REQUIRE(file);
	REQUIRE(file->execute("UPDATE findings SET item = json_remove(item, '$.enforced_since')"));
	CHECK(all(*observer)[0].enforced_since.empty());
	observer->on_denied(denial("198.51.100.7"), 1);
	const auto found = all(*observer);
	CHECK(found[0].count == 2);
	CHECK(found[0].enforced_since == since(7));
	CHECK(observe::to_json(found).find(R"("enforced_since":"since the flip of 7")") != std::string::npos);
}

TEST_CASE("a hundred thousand events cost one transaction per flush, and an idle flush none")
{
	Place place;
	const auto observer = place.open();
	for (std::uint32_t i = 0; i < 100'000; i++)
		observer->on_event(denial(address(i % 1'000)));
	for (std::uint32_t i = 0; i < 1'000; i++)
		observer->on_denied(denial(address(i)), 100);
	CHECK(observer->transaction_count() == 0);
	REQUIRE(observer->flush());
	REQUIRE(observer->flush());
	CHECK(observer->transaction_count() == 1);

	std::uint64_t packets = 0;
	for (const Finding &finding : all(*observer, {.limit = 10'000}))
		packets += finding.count;
	CHECK(packets == 100'000);
	CHECK(observer->lost_count() == 0);
}

TEST_CASE("samples name sources, at most eight, and count nothing beside what XDP counted")
{
	Place place;
	const auto observer = place.open();
	for (int i = 0; i < 20; i++) {
		dataplane::TrafficEvent sample = denial("198.51.100.7");
		sample.packet.source = parse_address("10.0.0." + std::to_string(i)).value();
		observer->on_event(sample);
	}
	CHECK(all(*observer)[0].count == 1); // no count of XDP yet: at least the sample
	observer->on_denied(denial("198.51.100.7"), 5);
	const auto found = all(*observer);
	CHECK(found[0].count == 5);
	CHECK(found[0].sample_src_ips.size() == 8);
}

TEST_CASE("the key of a finding keeps its released form")
{
	const std::string p = "11111111-2222-4333-8444-555555555555";
	Finding finding{};
	finding.source_group = "Clients";
	finding.type = "dns_deny";
	finding.hostname = "Bad.Example.COM.";
	CHECK(observe::dedup_key(finding) == "dns:none:clients:bad.example.com");
	finding.type = "l4_deny";
	finding.policy_id = p;
	CHECK(observe::dedup_key(finding) == "l4:" + p + ":clients:0.0.0.0:0:0:");
	finding.dst_ip = "198.51.100.7";
	finding.dst_port = 443;
	finding.proto = 6;
	finding.fqdn = "x.example.";
	CHECK(observe::dedup_key(finding) == "l4:" + p + ":clients:198.51.100.7:443:6:x.example");
	finding.type = "tls_deny";
	finding.sni = "SNI.example";
	CHECK(observe::dedup_key(finding) == "tls:" + p + ":clients:sni.example:198.51.100.7:443");
	finding.proto = 17;
	CHECK(observe::dedup_key(finding).ends_with(":443/udp"));
	finding.proto = 6;
	finding.reason = "policy";
	CHECK(observe::dedup_key(finding).ends_with(":443"));
	finding.reason = "client_rejects_ca";
	CHECK(observe::dedup_key(finding).ends_with(":443:client_rejects_ca"));
	finding.type = "icmp_deny";
	CHECK(observe::dedup_key(finding) == "icmp:" + p + ":clients:198.51.100.7:255:255");
	finding.icmp_type = 8;
	finding.icmp_code = 0;
	CHECK(observe::dedup_key(finding) == "icmp:" + p + ":clients:198.51.100.7:8:0");
	finding.type = "auth_sso";
	finding.hostname = "denied";
	finding.fqdn = "failure";
	CHECK(observe::dedup_key(finding) == "auth_sso:" + p + ":clients:denied:failure");
}

TEST_CASE("an ICMP denial is told apart by type and code, what found no port or no line by its remote")
{
	Place place;
	const auto observer = place.open();
	for (std::uint32_t type : {8u, 13u}) {
		dataplane::TrafficEvent ping = denial("198.51.100.7");
		ping.packet.protocol = IPPROTO_ICMP;
		ping.packet.destination_port = 0;
		ping.packet.icmp_type = type;
		observer->on_denied(ping, 1);
	}
	dataplane::TrafficEvent no_port = denial("198.51.100.7");
	no_port.kind = NW_EVENT_no_port;
	observer->on_denied(no_port, 1);
	dataplane::TrafficEvent table_full = denial("198.51.100.7");
	table_full.kind = NW_EVENT_table_full;
	observer->on_denied(table_full, 1);
	table_full.packet.source = parse_address("10.0.0.6").value();
	observer->on_event(table_full);

	CHECK(all(*observer, {.types = {"icmp_deny"}}).size() == 2);
	CHECK_FALSE(all(*observer, {.types = {"icmp_deny"}})[0].dst_port);
	CHECK(all(*observer, {.types = {"nat_exhausted"}}).size() == 1);
	const auto refused = all(*observer, {.types = {"admission_deny"}});
	REQUIRE(refused.size() == 1);
	CHECK(refused[0].sample_src_ips == std::vector<std::string>{"10.0.0.5", "10.0.0.6"});
}

TEST_CASE("the oldest findings leave when the file would exceed its limit")
{
	Place place;
	place.limit_bytes = 20'000;
	const auto observer = place.open();
	for (std::uint32_t i = 0; i < 200; i++) {
		place.now_ms += 1'000;
		observer->on_denied(denial(address(i)), 1);
		REQUIRE(observer->flush());
	}
	const auto found = all(*observer);
	CHECK(found.size() > 20);
	CHECK(found.size() < 60);
	CHECK(found.front().dst_ip == address(199));
	CHECK(found.back().dst_ip == address(200 - static_cast<std::uint32_t>(found.size())));
}

TEST_CASE("what does not fit between two flushes is lost and counted, known keys never are")
{
	Place place;
	const auto observer = place.open();
	for (std::uint32_t i = 0; i < Observer::pending_limit_count; i++)
		observer->on_denied(denial(address(i)), 1);
	observer->on_denied(denial("203.0.113.1"), 7);
	observer->on_denied(denial(address(3)), 5);
	CHECK(observer->lost_count() == 7);
	CHECK(observer->finding_count().value() == 0);
	REQUIRE(observer->flush());
	CHECK(observer->finding_count().value() == Observer::pending_limit_count);
}

TEST_CASE("filters are OR within and AND across, without case, and the newest and most frequent come first")
{
	Place place;
	const auto observer = place.open();
	observer->on_denied(denial("198.51.100.1", "Alpha"), 1);
	observer->on_denied(denial("198.51.100.2", "beta"), 9);
	REQUIRE(observer->flush());
	place.now_ms += 60'000;
	observer->on_denied(denial("198.51.100.3", "gamma"), 3);
	observer->on_denied(denial("198.51.100.4", "gamma"), 4);

	const auto everything = all(*observer);
	REQUIRE(everything.size() == 4);
	CHECK(everything[0].count == 4);
	CHECK(everything[1].count == 3);
	CHECK(everything[2].count == 9);
	CHECK(all(*observer, {.source_groups = {"ALPHA", "beta"}}).size() == 2);
	CHECK(all(*observer, {.types = {"dns_deny"}, .source_groups = {"alpha"}}).empty());
	CHECK(all(*observer, {.policy_ids = {policy}}).size() == 4);
	CHECK(all(*observer, {.policy_ids = {"00000000-0000-4000-8000-000000000000"}}).empty());
	CHECK(all(*observer, {.since_s = 1'700'000'060}).size() == 2);
	CHECK(all(*observer, {.until_s = 1'700'000'059}).size() == 2);
	CHECK(all(*observer, {.limit = 1}).size() == 1);
}

TEST_CASE("a flush that fails keeps what is pending for the next one")
{
	Place place;
	const auto observer = place.open();
	observer->on_denied(denial("198.51.100.7"), 1);
	REQUIRE(observer->flush());
	auto other = storage::Database::open({.path = place.path + "/audit.db"});
	REQUIRE(other);
	REQUIRE(other->execute("CREATE TRIGGER refusal BEFORE INSERT ON findings "
			       "BEGIN SELECT RAISE(ABORT, 'no'); END"));
	observer->on_denied(denial("198.51.100.7"), 2);
	observer->on_denied(denial("198.51.100.8"), 3);
	CHECK_FALSE(observer->flush());

	REQUIRE(other->execute("DROP TRIGGER refusal"));
	const auto found = all(*observer);
	REQUIRE(found.size() == 2);
	CHECK(found[0].count + found[1].count == 6);
}

TEST_CASE("a damaged file is set aside under a name that tells when, and what is pending goes into a new one")
{
	Place place;
	const std::string path = place.path + "/audit.db", aside = path + ".aside-20231114T221320Z";
	std::ofstream(path) << std::string(8192, 'x');
	const auto observer = place.open();
	CHECK(std::filesystem::file_size(aside) == 8192);
	observer->on_denied(denial("198.51.100.7"), 1);
	REQUIRE(observer->flush());

	// What is met later, within the same second.
	REQUIRE(storage::Database::open({.path = path})->execute("UPDATE findings SET item = 'damaged'"));
	observer->on_denied(denial("198.51.100.7"), 2);
	CHECK(observer->flush().error().kind == ErrorKind::corrupt);
	CHECK(all(*observer).at(0).count == 2);
	CHECK(std::filesystem::exists(aside + "-2"));
}

TEST_CASE("while no file can be opened findings wait in memory, and whoever asks is told why")
{
	Place place;
	std::filesystem::create_directory(place.path + "/audit.db");
	const auto observer =
		Observer::open({.directory = place.path, .now_ms = [&] { return place.now_ms; }});
	CHECK(observer->missing().find("audit.db: ") != std::string::npos);
	observer->on_denied(denial("198.51.100.7"), 3);
	CHECK_FALSE(observer->flush());
	CHECK(observer->findings({}).error().kind == ErrorKind::unavailable);

	std::filesystem::remove(place.path + "/audit.db");
	CHECK(all(*observer).at(0).count == 3);
	CHECK(observer->missing() == "");
}

TEST_CASE("the readiness check does not wait for a write")
{
	Place place;
	std::unique_ptr<Observer> observer;
	std::vector<std::future<std::string>> checks;
	const auto check_meanwhile = [&] {
		if (observer) {
			checks.push_back(std::async(std::launch::async, &Observer::missing, observer.get()));
			CHECK(checks.back().wait_for(std::chrono::seconds(10)) == std::future_status::ready);
		}
		return place.now_ms;
	};
	auto opened = Observer::open({.directory = place.path, .now_ms = check_meanwhile});
	opened->on_denied(denial("198.51.100.7"), 1);
	observer = std::move(opened);
	CHECK(observer->flush());
	CHECK_FALSE(checks.empty());
	checks.clear();
	observer.reset();
}

TEST_CASE("hits are counted per group and hour: this hour and 23 before, the 24 before that, 49 kept")
{
	Place place;
	const auto observer = place.open();
	observer->on_denied(denial("198.51.100.7", "old"), 5);
	REQUIRE(observer->flush());
	place.now_ms += 23 * hour_ms;
	observer->on_event(flow_event("flow_started"));
	REQUIRE(observer->flush());

	auto hits = observer->telemetry().value();
	REQUIRE(hits.size() == 2);
	CHECK(hits[0].group == "old");
	CHECK(hits[0].current_24h == 5);
	CHECK(hits[1].group == "clients");
	CHECK(hits[1].current_24h == 1);

	place.now_ms += hour_ms;
	hits = observer->telemetry().value();
	CHECK(hits[0].group == "clients");
	CHECK(hits[1].current_24h == 0);
	CHECK(hits[1].previous_24h == 5);

	place.now_ms += 24 * hour_ms;
	observer->on_event(flow_event("flow_started"));
	REQUIRE(observer->flush());
	CHECK(observer->telemetry()->size() == 1);
	auto file = storage::Database::open({.path = place.path + "/audit.db"});
	REQUIRE(file);
	auto hours = file->prepare("SELECT count(*) FROM hits");
	REQUIRE(hours);
	REQUIRE(hours->step().value());
	CHECK(hours->integer(0) == 3); // the one of 48 hours ago is the 49th
	hours->reset();

	place.now_ms += hour_ms;
	observer->on_event(flow_event("flow_started"));
	REQUIRE(observer->flush());
	REQUIRE(hours->step().value());
	CHECK(hours->integer(0) == 3); // now that one is gone
}

TEST_CASE("a flow is reported at its start, at most once a second while it moves, and at its end with the "
	  "reason")
{
	Place place;
	const auto observer = place.open();
	observer->on_event(flow_event("flow_started")); // nobody listens
	CHECK_FALSE(observer->is_tapped());
	const auto feed = observer->tap();
	CHECK(observer->is_tapped());
	int woken = 0;
	feed->on_ready([&] { woken++; });

	observer->on_event(flow_event("flow_started"));
	observer->on_flow(flow(3));
	place.now_ms += 999;
	observer->on_flow(flow(4));
	CHECK(woken == 1);
	place.now_ms += 1;
	observer->on_flow(flow(5));
	place.now_ms += 5'000;
	observer->on_flow(flow(5)); // it stands still
	observer->on_event(flow_event("flow_ended"));
	CHECK(woken == 3);

	const auto started = feed->next(), moved = feed->next(), ended = feed->next();
	REQUIRE(started);
	CHECK(started->json ==
	      R"({"flow_id":"10.0.0.5:40000-198.51.100.7:443-6","src_ip":"10.0.0.5","dst_ip":"198.51.100.7",)"
	      R"("src_port":40000,"dst_port":443,"proto":6,"packets_in":0,"packets_out":1,)"
	      R"("last_seen":1700000000,"hostname":null,"node_id":")" +
		      node + R"("})");
	CHECK_FALSE(started->ended);
	CHECK(started->packet.source == ipv4(0x0a000005));
	CHECK(started->packet.destination_port == 443);
	CHECK(started->packet.protocol == 6);
	REQUIRE(moved);
	CHECK(moved->json.find(R"("packets_out":5)") != std::string::npos);
	REQUIRE(ended);
	CHECK(ended->ended);
	CHECK(ended->json.find(R"("packets_out":9)") != std::string::npos);
	CHECK(ended->json.find(R"("reason":"tcp_fin")") != std::string::npos);
	CHECK_FALSE(feed->next());
}

TEST_CASE("a subscriber that does not keep up loses the oldest reports, and only its own")
{
	Place place;
	const auto observer = place.open();
	const auto slow = observer->tap();
	for (std::size_t i = 0; i < Observer::feed_limit_count + 10; i++) {
		dataplane::TrafficEvent started = flow_event("flow_started");
		started.packet.source_port = static_cast<std::uint16_t>(i);
		observer->on_event(started);
	}
	CHECK(slow->next()->packet.source_port == 10);
	std::size_t left = 0;
	while (slow->next())
		left++;
	CHECK(left == Observer::feed_limit_count - 1);
}

TEST_CASE("what arrives while others flush, ask and listen is counted once")
{
	Place place;
	const auto observer = place.open();
	std::thread writer([&] {
		for (std::uint32_t i = 0; i < 5'000; i++) {
			observer->on_denied(denial(address(i % 50)), 1);
			observer->on_event(flow_event("flow_started"));
		}
	});
	std::size_t reports = 0;
	for (int round = 0; round < 20; round++) {
		const auto feed = observer->tap();
		CHECK(observer->flush());
		CHECK(observer->findings({}));
		while (feed->next())
			reports++;
	}
	writer.join();
	std::uint64_t packets = 0;
	for (const Finding &finding : all(*observer))
		packets += finding.count;
	CHECK(packets == 5'000);
	CHECK(reports <= 5'000);
	CHECK(observer->telemetry()->front().current_24h == 10'000);
}

TEST_CASE_FIXTURE(Place, "the names of a shared address divide its count")
{
	name_for = [](const dataplane::TrafficEvent &event) {
		return telemetry::Hostname{event.time_ns % 2 ? "a.test" : "b.test",
					   telemetry::NameSource::client_lookup};
	};
	const auto observer = open();
	dataplane::TrafficEvent sample = denial("198.51.100.7");
	for (sample.time_ns = 1; sample.time_ns <= 20; sample.time_ns++)
		observer->on_event(sample);
	observer->on_denied(denial("198.51.100.7"), 23);
	const std::vector<Finding> found = all(*observer);
	REQUIRE(found.size() == 2);
	for (const Finding &finding : found)
		CHECK(finding.count == (finding.fqdn == "a.test" ? 10 : 13));
}

TEST_CASE("a denied name is one finding, which keeps the first 32 ports that proxy clients have asked for")
{
	Place place;
	const auto deny = [](Observer &observer, std::uint16_t port) {
		observer.on_name_denied(
			{"a.test", "clients", "", parse_address("10.0.0.5").value(), 1, 7, false, port});
	};
	{
		const auto observer = place.open();
		deny(*observer, 0);
		CHECK(all(*observer).at(0).sample_ports.empty());
		deny(*observer, 8443);
		deny(*observer, 8443);
		REQUIRE(observer->flush());
	}
	const auto observer = place.open();
	std::vector<std::uint16_t> expected{8443};
	for (std::uint16_t port = 1; port <= 40; port++) {
		deny(*observer, port);
		if (port < 32)
			expected.push_back(port);
	}
	const std::vector<Finding> found = all(*observer);
	REQUIRE(found.size() == 1);
	CHECK(found[0].count == 43);
	CHECK(found[0].sample_ports == expected);
}
