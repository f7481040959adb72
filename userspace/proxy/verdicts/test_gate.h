// Runs XDP's pipeline, the tracker, the inspector and the evaluator together, with injected time.
#pragma once

#include "base/temporary_directory.h"
#include "base/crypto/crypto.h"
#include "dataplane/flows/environment.h"
#include "dataplane/flows/test_world.h"
#include "dataplane/inspector/handshakes.h"
#include "proxy/live_policy/live_policy.h"
#include "proxy/verdicts/answerer.h"
#include "pipeline.h"
#include "policy/policy.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace neuwerk::dataplane::test {

using namespace tls::test;
using Texts = std::vector<std::string>;

// Calls the evaluator directly, through the encoding of the messages.
struct DirectLink final : VerdictLink {
	Sent send(const TlsQuestion &question, std::uint64_t) override
	{
		if (!answerer)
			return Sent::no_proxy;
		question_count++;
		if (!is_stuck)
			answerer->answer(
				*decode_question(encode(question)), unix_s,
				[this](const TlsAnswer &answer) { answers.push_back(encode(answer)); });
		return Sent::yes;
	}
	std::optional<TlsAnswer> receive() override
	{
		if (answers.empty())
			return {};
		const std::string message = std::move(answers.front());
		answers.pop_front();
		return decode_answer(message);
	}
	[[nodiscard]] std::uint64_t disconnect_count() const override
	{
		return disconnects;
	}
	void stop()
	{
		answerer.reset();
		answers.clear();
		disconnects++;
	}

	std::optional<inspection::Answerer> answerer;
	std::deque<std::string> answers;
	std::uint64_t disconnects = 0;
	std::int64_t unix_s = 1'800'000'000;
	int question_count = 0;
	bool is_stuck = false;
};

struct Gate : EventSink {
	static constexpr std::size_t bank_size = 256;

	explicit Gate(const Texts &rules)
	{
		world.config->policy_node_limit = world.config->policy_decision_limit = bank_size;
		world.nodes.resize(2 * bank_size);
		world.decisions.resize(2 * bank_size);
		memory = {world.config.get(), &world.active, world.nodes,
			  world.decisions,    world.lines,   world.hops};
		memory.grants = grants;
		memory.ipv6 = &ipv6;
		memory.proxy = &proxy;
		live.emplace(memory, inspection::TrustAnchors());
		apply(rules);
		start_proxy();
		start_poller();
	}

	// Each rule is a YAML mapping. The default denies.
	void apply(const Texts &rules)
	{
		std::string document = "default_policy: deny\nsource_groups:\n- id: g\n  mode: enforce\n"
				       "  sources: {cidrs: [10.0.0.0/24, 'fd00::/64']}\n  rules:\n";
		for (const std::string &rule : rules)
			document += "  - " + rule + '\n';
		const auto parsed = policy::parse(document, policy::Syntax::yaml);
		REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().what));
		compiled = *policy::compile(*parsed, {{}, {.checks_server_names = true}}, {});
		const std::size_t half = (world.active.generation + 1) & 1;
		compiled->write_nodes(std::span(world.nodes).subspan(half * bank_size, bank_size));
		std::ranges::copy(compiled->decisions(), &world.decisions[half * bank_size]);
		world.active.root[half] = compiled->root();
		world.active.generation++;
	}

	// Puts the server's address into grant set 1 in both banks, or takes it out.
	void grant(bool is_granted = true)
	{
		const __u64 word = nw_grant_word(server, 0, 1);
		const __u32 home = nw_grant_home(word, world.config->hash_seed);
		grants[home] = grants[home + NW_GRANT_SLOTS] = is_granted ? word : 0;
	}

	void start_proxy()
	{
		link.answerer.emplace(inspection::VerdictSources{
			[this](const auto &connection, bool is_granted) {
				return live->select(connection, is_granted);
			},
			[this](const auto &, auto done) { probes.push_back(std::move(done)); }});
	}

	void start_poller()
	{
		inspector.reset();
		world.tracker = std::make_unique<Tracker>(
			memory, world.next_hops, *this, [] { return 7u; }, world.now_ns);
		inspector.emplace(*world.tracker, link, directory.path(), world.now_ns);
	}

	void event(const nw_event &event, const FlowTraffic &) override
	{
		if (event.kind == NW_EVENT_flow_started)
			reports.push_back(text("started ", rule_of(event)));
		else if (event.kind == NW_EVENT_flow_ended)
			ended.emplace_back(rule_of(event));
		else if (event.kind == NW_EVENT_flow_denied)
			from_xdp.push_back(event);
	}
	void tls_denied(const nw_event &event, const std::string &name, const std::string &) override
	{
		reports.push_back(
			text(event.verdict == NW_VERDICT_forwarded_by_poller ? "audited " : "denied ",
			     rule_of(event), ' ', inspection::reason_rows[event.reason].name, ' ', name));
	}
	[[nodiscard]] std::string_view rule_of(const nw_event &event) const
	{
		const std::string_view name =
			compiled->rule_name(model::Decider::of_words(event.group, event.rule));
		return name.empty() ? "-" : name;
	}
	[[nodiscard]] Texts take_reports()
	{
		return std::exchange(reports, {});
	}

	void receive(std::vector<std::uint8_t> frame, std::uint8_t port)
	{
		const Environment current{&memory, this, &event_bucket, world.now_ns};
		const EnvironmentScope scope(current);
		nw_passage passage{};
		const nw_verdict verdict = nw_run_pipeline({frame.data(), frame.data() + frame.size()}, port,
							   false, 0, &passage);
		if (verdict == NW_VERDICT_forwarded_in_xdp)
			deliver(frame, passage.egress_port);
		if (verdict == NW_VERDICT_handed_to_poller) {
			punted_count++;
			const nw_handoff handoff{NW_HANDOFF_MAGIC, passage.generation, passage.decision,
						 passage.flow_hash};
			handle(frame, port, &handoff);
		}
		run_poller();
	}

	void handle(std::vector<std::uint8_t> &frame, std::uint8_t port, const nw_handoff *handoff)
	{
		const Outcome outcome = world.tracker->handle(frame, port, handoff, world.now_ns);
		if (outcome.verdict == NW_VERDICT_forwarded_by_poller)
			deliver(frame, outcome.egress_port);
	}

	void run_poller()
	{
		for (const nw_event &event : std::exchange(from_xdp, {}))
			world.tracker->on_event(event, world.now_ns);
		from_xdp.clear();
		do {
			inspector->advance(world.now_ns);
			for (InspectorFrame &frame : inspector->take_frames())
				if (frame.fate == InspectorFrame::Fate::released)
					handle(frame.bytes, frame.port, nullptr);
				else if (frame.fate == InspectorFrame::Fate::sent)
					deliver(frame.bytes, frame.port);
		} while (!link.answers.empty() || inspector->next_due_ns() <= world.now_ns);
	}

	void wait_ms(std::uint64_t ms)
	{
		for (std::uint64_t i = 0; i < ms / 100; i++) {
			world.now_ns += second_ns / 10;
			world.tracker->advance(world.now_ns, 1 << 10);
			run_poller();
		}
	}

	void deliver(std::vector<std::uint8_t> frame, std::uint8_t port)
	{
		Seen seen = look(frame);
		const std::uint8_t no_mac[6] = {};
		if (!seen.packet.tcp)
			REQUIRE(nw_read_ipv6({frame.data(), frame.data() + frame.size()}, no_mac,
					     &seen.packet) == NW_UNDECIDED);
		const Segment segment = Segment::of(seen.packet, port);
		REQUIRE((seen.packet.is_ipv6 ? segment.has_valid_checksum() : seen.checksums_hold));
		delivered.push_back(segment);
	}

	World world;
	std::vector<__u64> grants = std::vector<__u64>(2 * NW_GRANT_SLOTS);
	nw_ipv6_config ipv6{.is_enabled = 1};
	nw_proxy_config proxy{.http_port_be = {NW_BE16(80)}};
	DataplaneMemory memory{};
	std::optional<policy::CompiledPolicy> compiled;
	std::optional<inspection::LivePolicy> live;
	std::vector<inspection::VerdictSources::Probed> probes;
	DirectLink link;
	TemporaryDirectory directory;
	std::optional<Inspector> inspector;
	std::vector<Segment> delivered;
	std::vector<nw_event> from_xdp;
	Texts reports, ended;
	__u64 event_bucket = 0;
	int punted_count = 0;
};

// Both ends of one connection. Offsets count from the first payload byte, and the client's numbers wrap.
struct Peers {
	explicit Peers(Gate &through, std::uint16_t port = 40000, bool is_ipv6 = false) : gate(through)
	{
		tuple = {.source = is_ipv6 ? nw_address{{NW_BE32(0xfd000000), 0, 0, 5}}
					   : nw_mapped_ipv4(NW_BE32(client)),
			 .destination = is_ipv6 ? nw_address{{NW_BE32(0x20010db8), 0, 0, 7}}
						: nw_mapped_ipv4(NW_BE32(server)),
			 .source_port_be = NW_BE16(port),
			 .destination_port_be = NW_BE16(443)};
	}

	[[nodiscard]] Segment segment(bool from_client, std::int64_t offset, const std::string &payload,
				      unsigned flags = NW_SEEN_ACK) const
	{
		const std::uint32_t own = from_client ? client_first : server_first;
		const std::size_t received = from_client ? at_client().size() : at_server().size();
		return {.port = from_client ? inside_port : outside_port,
			.ethernet = {.destination = {2, 0, 0, 0, 0, static_cast<__u8>(from_client ? 1 : 2)}},
			.tuple = from_client ? tuple : reply,
			.tcp = {.sequence_be = NW_BE32(own + static_cast<__u32>(offset)),
				.acknowledgement_be = NW_BE32((from_client ? server_first : client_first) +
							      static_cast<__u32>(received)),
				.flags = static_cast<__u8>(flags)},
			.payload = payload};
	}
	void send(const Segment &segment) const
	{
		gate.receive(segment.frame(), segment.port);
	}

	Peers &connect(const std::string &syn_payload = "")
	{
		since = gate.delivered.size();
		client_sent = server_sent = 0;
		send(segment(true, -1, syn_payload, NW_SEEN_SYN));
		REQUIRE(gate.delivered.size() == since + 1);
		const nw_tuple &seen = gate.delivered.back().tuple;
		reply = {seen.destination, seen.source, seen.destination_port_be, seen.source_port_be};
		send(segment(false, -1, "", NW_SEEN_SYN | NW_SEEN_ACK));
		return client_says("");
	}
	Peers &client_says(const std::string &bytes)
	{
		return say(true, bytes, client_sent);
	}
	Peers &server_says(const std::string &bytes)
	{
		return say(false, bytes, server_sent);
	}
	Peers &say(bool from_client, const std::string &bytes, std::int64_t &sent)
	{
		constexpr std::size_t segment_bytes = 1400;
		for (std::size_t at = 0; at == 0 || at < bytes.size(); at += segment_bytes)
			send(segment(from_client, sent + static_cast<std::int64_t>(at),
				     bytes.substr(at, segment_bytes)));
		sent += std::ssize(bytes);
		return *this;
	}
	Peers &shake_hands(const std::string &name,
			   const std::string &flight = record(server_hello_message(true)))
	{
		return connect().client_says(client_hello(name)).server_says(flight);
	}

	[[nodiscard]] std::vector<Segment> arrived(std::uint8_t port) const
	{
		std::vector<Segment> found;
		for (const Segment &each : std::span(gate.delivered).subspan(since))
			if (each.port == port &&
			    (port == inside_port ? each.tuple.destination_port_be
						 : each.tuple.source_port_be) ==
				    (port == inside_port ? tuple.source_port_be : reply.destination_port_be))
				found.push_back(each);
		return found;
	}
	// Every payload byte that has arrived, with '?' in gaps.
	[[nodiscard]] std::string bytes_at(std::uint8_t port, std::uint32_t first) const
	{
		std::string bytes;
		for (const Segment &each : arrived(port)) {
			const std::size_t offset = each.sequence() + each.has(NW_SEEN_SYN) - first;
			if (each.payload.empty())
				continue;
			bytes.resize(std::max(bytes.size(), offset + each.payload.size()), '?');
			bytes.replace(offset, each.payload.size(), each.payload);
		}
		return bytes;
	}
	[[nodiscard]] std::string at_server() const
	{
		return bytes_at(outside_port, client_first);
	}
	[[nodiscard]] std::string at_client() const
	{
		return bytes_at(inside_port, server_first);
	}

	// Each end replies to an ACK outside its window, and accepts only a RST with the exact number.
	[[nodiscard]] bool are_reset()
	{
		return is_reset(true) && is_reset(false);
	}
	[[nodiscard]] bool is_reset(bool is_client)
	{
		const std::uint8_t port = is_client ? inside_port : outside_port;
		const auto next = static_cast<std::uint32_t>(is_client ? server_first + at_client().size()
								       : client_first + at_server().size());
		if (std::ranges::any_of(arrived(port), [&](const Segment &each) {
			    return each.sequence() - next + (1u << 29) > 1u << 30;
		    }))
			send(segment(is_client, is_client ? client_sent : server_sent, ""));
		return std::ranges::any_of(arrived(port), [&](const Segment &each) {
			return each.has(NW_SEEN_RST) && each.sequence() == next;
		});
	}
	[[nodiscard]] bool runs_in_xdp()
	{
		const int punted = gate.punted_count;
		client_says("ping").server_says("pong");
		return gate.punted_count == punted && std::ssize(at_server()) == client_sent &&
		       std::ssize(at_client()) == server_sent;
	}

	Gate &gate;
	nw_tuple tuple{}, reply{};
	std::uint32_t client_first = 0xffffff00, server_first = 5000;
	std::int64_t client_sent = 0, server_sent = 0;
	std::size_t since = 0;
};

// A certificate and its CA, valid for a day around DirectLink::unix_s.
struct ServerIdentity {
	explicit ServerIdentity(const std::string &name)
	{
		const crypto::Validity validity{1'800'000'000 - 86'400, 1'800'000'000 + 86'400};
		const crypto::Issued ca = *crypto::create_ca("root", validity);
		for (const char letter : ca.certificate_pem)
			anchors += letter == '\n' ? "\\n" : std::string(1, letter);
		anchors = "trust_anchors_pem: [\"" + anchors + "\"]";
		std::string pem =
			crypto::issue_server_certificate(ca, name, {name}, validity)->certificate_pem;
		pem = pem.substr(pem.find('\n'));
		pem.resize(pem.find('-'));
		std::erase(pem, '\n');
		der = *crypto::from_base64(pem);
	}
	[[nodiscard]] std::string flight() const
	{
		return record(server_hello_message(false) + certificate_message(der));
	}

	std::string anchors, der;
};

inline std::string tls_rule(std::string_view id, std::string_view action, std::string_view tls,
			    std::string_view more = "")
{
	return text("{id: ", id, ", action: ", action, ", match: {", more, "tls: {", tls, "}}}");
}

inline const std::string allow_good = tls_rule("good", "allow", "sni: [good.test]"),
			 deny_bad = tls_rule("bad", "deny", "sni: [bad.test]"),
			 allow_any = "{id: any, action: allow, match: {proto: tcp}}";

} // namespace neuwerk::dataplane::test
