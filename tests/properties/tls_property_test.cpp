// Checks random policies with TLS rules against a plain model: XDP's lookup, the proxy and `explain` must
// agree.
#include "dataplane/flows/environment.h"

#include "evaluate.h"

#include "base/text.h"
#include "policy/dns/connection.h"
#include "policy/model/rule_traits.h"
#include "proxy/live_policy/live_policy.h"
#include "policy/model/abi_address.h"

#include <doctest/doctest.h>

#include <random>

using namespace neuwerk;

namespace {

using Step = inspection::Verdict::Step;

constexpr std::uint32_t name_count = 3, bank_size = 1 << 12;

std::string name_at(std::uint32_t number)
{
	return text('n', number, ".test");
}

// The name of a number resolves to the address of that number.
struct Attempt {
	std::uint32_t source, destination, name;
	std::uint16_t port;
	bool is_post;

	[[nodiscard]] model::Packet packet() const
	{
		return {ipv4(0x0a000001 + source), ipv4(0xc6336401 + destination), NW_PROTOCOL_TCP, 40000,
			port};
	}
};

enum class Kind { plain, sni, intercept };

struct RandomRule {
	Kind kind;
	bool denies, is_post;
	std::optional<std::uint32_t> destination, host;
	std::optional<std::uint16_t> port;
	std::uint32_t sni;

	[[nodiscard]] std::string yaml(std::size_t index) const
	{
		std::string match = "proto: tcp";
		match += destination ? text(", dst_ips: [198.51.100.", *destination + 1, ']') : "";
		match += port ? text(", dst_ports: [", *port, ']') : "";
		match += host ? text(", hosts: [", name_at(*host), ']') : "";
		if (kind == Kind::sni)
			match += text(", tls: {sni: [", name_at(sni), "]}");
		if (kind == Kind::intercept)
			match += text(", tls: {mode: intercept, http: {request: {methods: [",
				      is_post ? "POST" : "GET", "]}}}");
		return text("{id: r", index, ", action: ", denies ? "deny" : "allow", ", match: {", match,
			    "}}");
	}
	[[nodiscard]] bool matches_tuple(const Attempt &attempt) const
	{
		return destination.value_or(attempt.destination) == attempt.destination &&
		       port.value_or(attempt.port) == attempt.port;
	}
	[[nodiscard]] bool matches_packet(const Attempt &attempt) const
	{
		return matches_tuple(attempt) && (!host || denies || host == attempt.destination);
	}
	[[nodiscard]] bool lacks_grant(const Attempt &attempt) const
	{
		return kind == Kind::intercept && host && host != attempt.destination;
	}
	[[nodiscard]] bool matches(const Attempt &attempt) const
	{
		if (lacks_grant(attempt) && !denies) // Its guard denies the name.
			return matches_tuple(attempt) && host == attempt.name;
		return matches_packet(attempt) && host.value_or(attempt.name) == attempt.name &&
		       (kind != Kind::sni || sni == attempt.name) &&
		       (kind != Kind::intercept || is_post == attempt.is_post);
	}
};

// The first group holds the first source, and the second holds both. The default denies.
struct RandomPolicy {
	std::array<std::vector<RandomRule>, 2> groups;

	explicit RandomPolicy(unsigned seed)
	{
		std::mt19937 random(seed);
		const auto below = [&](std::uint32_t end) {
			return static_cast<std::uint32_t>(random() % end);
		};
		const auto perhaps = [&](auto value) {
			return below(2) ? std::optional(value) : std::nullopt;
		};
		for (std::vector<RandomRule> &rules : groups)
			for (std::uint32_t i = 1 + below(6); i > 0; i--)
				rules.push_back({static_cast<Kind>(below(3)), below(3) == 0, below(2) == 0,
						 perhaps(below(name_count)), perhaps(below(name_count)),
						 perhaps(static_cast<std::uint16_t>(443 + below(2))),
						 below(name_count)});
	}
	[[nodiscard]] std::string yaml() const
	{
		std::string out = "source_groups:\n";
		for (std::size_t group = 0; group < groups.size(); group++) {
			out += text("- id: g", group, "\n  mode: enforce\n  sources: {cidrs: [10.0.0.0/",
				    group ? 24 : 31, "]}\n  rules:\n");
			for (std::size_t i = 0; i < groups[group].size(); i++)
				out += "  - " + groups[group][i].yaml(i) + '\n';
		}
		return out;
	}
	// Returns the deciding rule and the enum nw_inspection of the first packet.
	[[nodiscard]] std::pair<model::Decider, unsigned> expected(const Attempt &attempt) const
	{
		std::optional<model::Decider> decider;
		unsigned needs = 0;
		for (std::uint32_t group = attempt.source; group < groups.size(); group++)
			for (std::uint32_t i = 0; i < groups[group].size(); i++) {
				const RandomRule &rule = groups[group][i];
				if (!decider && rule.matches(attempt))
					decider = {group, i};
				if (!rule.matches_packet(attempt) || rule.lacks_grant(attempt))
					continue;
				if (rule.kind != Kind::plain)
					needs |= rule.kind == Kind::sni ? NW_INSPECT_TLS
									: NW_INSPECT_TLS | NW_INSPECT_PROXY;
				else if (!rule.host)
					return {*decider, needs};
			}
		return {decider.value_or(model::Decider{NW_NO_GROUP, NW_NO_RULE}), needs};
	}
};

// Holds the maps, with the policy in the bank of `generation` and a grant for every allowed or intercepted
// name.
class Maps {
public:
	void publish(const model::Policy &policy, const policy::CompiledPolicy &compiled)
	{
		const std::uint32_t bank = ++active_.generation & 1;
		active_.root[bank] = compiled.root();
		compiled.write_nodes(std::span(nodes_).subspan(std::size_t{bank} * bank_size, bank_size));
		std::ranges::copy(compiled.decisions(), &decisions_[std::size_t{bank} * bank_size]);
		for (const std::uint32_t slot : std::exchange(used_, {}))
			grants_[slot] = NW_GRANT_UNUSED;
		for (std::uint16_t group = 0; group < 2; group++) {
			std::uint16_t set = 0;
			std::uint32_t last = NW_NO_RULE;
			for (const std::uint32_t index :
			     policy::strict_rules_of(policy.source_groups[group])) {
				const model::Rule &rule = policy.source_groups[group].rules[index];
				set++;
				if (std::exchange(last, index) != index &&
				    (rule.action == model::Action::allow || intercepts(rule)) &&
				    !rule.match.hosts.empty())
					grant(nw_grant_word(0xc6336401 + rule.match.hosts[0][1] - '0', group,
							    set),
					      bank);
			}
		}
	}
	[[nodiscard]] dataplane::DataplaneMemory memory() const
	{
		return {.config = &config_,
			.active = &active_,
			.nodes = nodes_,
			.decisions = decisions_,
			.grants = grants_};
	}
	[[nodiscard]] unsigned inspection_in_xdp(const model::Packet &packet) const
	{
		const dataplane::DataplaneMemory maps = memory();
		const dataplane::Environment environment{&maps, nullptr, nullptr, 0};
		const dataplane::EnvironmentScope scope(environment);
		const nw_tuple tuple{model::to_abi(packet.source),
				     model::to_abi(packet.destination),
				     NW_BE16(packet.source_port),
				     NW_BE16(packet.destination_port),
				     0,
				     NW_PROTOCOL_TCP};
		nw_passage passage{.config = &config_};
		const nw_verdict verdict = nw_evaluate_policy(&passage, &tuple, 0, 0);
		REQUIRE((verdict == NW_VERDICT_forwarded_in_xdp || !(passage.inspection & NW_INSPECT_TLS)));
		return passage.inspection & ~NW_INSPECT_HOST;
	}

private:
	void grant(std::uint64_t word, std::uint32_t bank)
	{
		std::uint32_t slot = nw_grant_home(word, config_.hash_seed);
		while (grants_[bank * NW_GRANT_SLOTS + slot] != NW_GRANT_UNUSED)
			slot = (slot + 1) % NW_GRANT_SLOTS;
		grants_[used_.emplace_back(bank * NW_GRANT_SLOTS + slot)] = word;
	}

	nw_config config_{.hash_seed = 7, .policy_node_limit = bank_size, .policy_decision_limit = bank_size};
	nw_policy_active active_{};
	std::vector<nw_policy_node> nodes_ = std::vector<nw_policy_node>(std::size_t{2} * bank_size);
	std::vector<nw_decision> decisions_ = std::vector<nw_decision>(std::size_t{2} * bank_size);
	std::vector<__u64> grants_ = std::vector<__u64>(std::size_t{2} * NW_GRANT_SLOTS);
	std::vector<std::uint32_t> used_;
};

std::vector<Attempt> all_attempts()
{
	std::vector<Attempt> all;
	for (std::uint32_t i = 0; i < 8 * name_count * name_count; i++)
		all.push_back({i & 1, i / 8 % name_count, i / 8 / name_count,
			       static_cast<std::uint16_t>(443 + (i >> 1 & 1)), (i & 4) != 0});
	return all;
}

inspection::Verdict verdict_of_proxy(const inspection::LivePolicy &live, const Attempt &attempt,
				     bool is_granted = false)
{
	const std::string name = name_at(attempt.name);
	const inspection::Selection selection =
		live.select({attempt.packet(), inspection::Protocol::tls, name}, is_granted);
	const inspection::Verdict verdict = selection.evaluate();
	return verdict.step == Step::intercept
		       ? selection.evaluate({}, {attempt.is_post ? "POST" : "GET", name, "/"})
		       : verdict;
}

} // namespace

TEST_CASE(
	"XDP inspects exactly the connections that can reach a TLS rule, and the first matching rule decides")
{
	Maps maps;
	const inspection::LivePolicy live(maps.memory(), {});
	unsigned forest_count = 0, inspected_count = 0;
	const unsigned policy_count = std::getenv("NW_SOAK") ? 10'000 : 300;
	for (unsigned seed = 0; seed < policy_count; seed++) {
		const RandomPolicy drawn(seed);
		CAPTURE(drawn.yaml());
		const auto policy = policy::parse(drawn.yaml(), policy::Syntax::yaml);
		REQUIRE(policy);
		const auto compiled =
			policy::compile(*policy, {.resolvers = {.checks_server_names = true}},
					{bank_size, bank_size, {.diagram_nodes = seed % 4 < 2 ? 512U : 0U}});
		REQUIRE(compiled);
		forest_count += compiled->root() == NW_REF_FOREST;
		maps.publish(*policy, *compiled);
		const names::NameRules rules(*policy);
		for (const Attempt &attempt : all_attempts()) {
			const auto [decider, needs] = drawn.expected(attempt);
			INFO(attempt.source, " to ", attempt.destination, ':', attempt.port, " as ",
			     attempt.name, " post ", attempt.is_post);
			REQUIRE((maps.inspection_in_xdp(attempt.packet()) &
				 (NW_INSPECT_TLS | NW_INSPECT_PROXY)) == needs);
			REQUIRE(model::Decider::of(verdict_of_proxy(live, attempt).decision) == decider);
			inspected_count += needs != 0;
			if (attempt.name != attempt.destination)
				continue;
			const model::HttpCall call{true, attempt.is_post ? "POST" : "GET"};
			const std::string name = name_at(attempt.name);
			const auto predicted =
				names::predict(*compiled, rules, {attempt.packet(), name, &call});
			REQUIRE(model::Decider::of(predicted.decision) == decider);
		}
	}
	CHECK(forest_count > policy_count / 4);
	CHECK(inspected_count > policy_count);
}

TEST_CASE("an open connection keeps its rule when the grant is gone, but not when the rule is gone")
{
	Maps maps;
	const inspection::LivePolicy live(maps.memory(), {});
	const auto publish = [&](std::uint32_t host) {
		RandomPolicy drawn(0);
		drawn.groups.fill({{.kind = Kind::intercept, .host = host}});
		const auto policy = policy::parse(drawn.yaml(), policy::Syntax::yaml);
		maps.publish(*policy, *policy::compile(*policy, {}, {}));
	};
	const Attempt without_grant{0, 1, 0, 443, false};
	CHECK(verdict_of_proxy(live, without_grant).reason == inspection::Reason::no_policy);
	publish(0);
	CHECK(live.select({Attempt{.port = 443}.packet(), inspection::Protocol::tls, name_at(0)})
		      .is_granted());
	CHECK(verdict_of_proxy(live, without_grant).step == Step::deny);
	CHECK(verdict_of_proxy(live, without_grant, true).step == Step::allow);
	publish(1);
	CHECK(verdict_of_proxy(live, without_grant, true).step == Step::deny);
}
