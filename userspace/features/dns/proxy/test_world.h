// Runs a proxy in memory, with a manual clock, scripted upstreams and a map of grants.
#pragma once

#include "base/address.h"
#include "base/text.h"
#include "features/dns/proxy/message.h"
#include "features/dns/proxy/proxy.h"
#include "path/grant.h"

#include <random>
#include <set>

namespace neuwerk::names::test {

using namespace std::chrono_literals;

inline constexpr Address app = ipv4(0x0a000002), web = ipv4(0xc6336401), other_web = ipv4(0xc6336402);
inline constexpr std::uint16_t cname = 5, txt = 16, https = 65;

inline std::string numbers(std::initializer_list<std::uint32_t> values)
{
	std::string out;
	add_numbers(out, values);
	return out;
}

inline std::string wire_name(std::string_view name)
{
	std::string out;
	for (std::size_t at = 0, end = 0; at < name.size(); at = end + 1) {
		end = std::min(name.find('.', at), name.size());
		out += text(static_cast<char>(end - at), name.substr(at, end - at));
	}
	return out + '\0';
}

inline std::string query(std::string_view name, std::uint16_t kind = type::a, bool has_edns = true)
{
	return numbers({0x1234, flag::recursion_desired, 1, 0, 0, has_edns}) + wire_name(name) +
	       numbers({kind, class_internet}) + (has_edns ? '\0' + numbers({type::opt, 4096, 0, 0, 0}) : "");
}

inline std::string record(std::string_view owner, std::uint16_t kind, const std::string &data,
			  std::uint32_t ttl_s = 300)
{
	return wire_name(owner) +
	       numbers({kind, class_internet, ttl_s >> 16, ttl_s, static_cast<std::uint32_t>(data.size())}) +
	       data;
}

inline std::string address_record(std::string_view owner, Address address, std::uint32_t ttl_s = 300)
{
	return record(owner, type::a, numbers({address.to_ipv4() >> 16, address.to_ipv4()}), ttl_s);
}

inline std::string response(const std::string &asked, const std::vector<std::string> &answers,
			    unsigned flags = 0)
{
	std::string out =
		asked.substr(0, 2) +
		numbers({flag::response | flags, 1, static_cast<std::uint32_t>(answers.size()), 0, 0}) +
		std::string(question_of(asked));
	for (const std::string &each : answers)
		out += each;
	return out;
}

inline Rcode rcode_of(const std::string &reply)
{
	return static_cast<Rcode>(number_at(reply, 2) & flag::rcode);
}

inline bool has(const std::string &bytes, std::string_view part)
{
	return bytes.contains(part);
}

inline std::string allow(const std::string &pattern)
{
	return text("{id: '", pattern, "', action: allow, match_dns_binding: loose, match: {dns_hostname: '",
		    pattern, "'}}");
}

inline std::string hosts_rule(const char *action, const std::string &entry, const char *selectors = "")
{
	return text("{id: '", entry, "', action: ", action, ", match: {hosts: ['", entry, "'], ", selectors,
		    "}},");
}

inline std::string group(const std::string &rules, const char *id = "apps",
			 const char *network = "10.0.0.0/24", const char *mode = "enforce")
{
	return text("{id: ", id, ", mode: ", mode, ", sources: {cidrs: [", network, "]}, rules: [", rules,
		    "]},");
}

inline model::Policy policy_of(const std::string &groups)
{
	model::Policy read =
		policy::parse(text("source_groups: [", groups, "]"), policy::Syntax::yaml).value();
	read.asks_packet_order = false; // Only a policy with hosts has it.
	return read;
}

struct World : Wire {
	struct Sent {
		ChannelId channel;
		std::size_t upstream;
		bool is_stream;
		std::string message;
	};

	explicit World(Settings given = {}, std::size_t upstream_count = 1, bool has_table = true,
		       Zone *zone = nullptr)
	    : settings(std::move(given)), table(has_table ? 2 * NW_GRANT_SLOTS : 0)
	{
		settings.upstreams.resize(upstream_count);
		subscription = events.subscribe<telemetry::DeniedQuery>("test", [this](const auto &denial) {
			denials.push_back(text(denial.is_audited ? "audited " : "denied ", denial.name, ' ',
					       denial.group, '/', denial.rule));
		});
		proxy.emplace(Proxy::Dependencies{settings, grants, *this, events,
						  [this](const Question &question, const Answer *answer) {
							  on_refreshed(question, answer);
						  },
						  zone});
		enforce(group(allow("example$")));
	}

	void enforce(const std::string &groups)
	{
		enforce(NameRules(policy_of(groups)));
	}
	void enforce(const NameRules &rules)
	{
		const std::vector<Network> closed = protected_networks({{ipv4(0x0a000000), 8}}, false);
		const GrantPolicy policy{rules,
					 closed,
					 ++generation,
					 false,
					 true,
					 settings.domains,
					 {closed, protected_networks({}, true)}};
		(void)grants.swap_policy(policy, [] { return Result<>(); });
	}
	// Looks the grant up as XDP does.
	[[nodiscard]] bool is_granted(Address address, std::uint16_t number = 0,
				      std::uint16_t set = NW_GRANT_SET_LOOSE) const
	{
		const __u64 word = nw_grant_word(address.to_ipv4(), number, set);
		for (std::uint32_t i = 0, home = nw_grant_home(word, 0); i < NW_GRANT_PROBE_SLOTS; i++)
			if (const __u64 found =
				    table.at((generation & 1) * NW_GRANT_SLOTS + (home + i) % NW_GRANT_SLOTS);
			    found == word || found == NW_GRANT_UNUSED)
				return found == word;
		return false;
	}
	void ask(const std::string &message, Address from = app, bool is_stream = false)
	{
		proxy->receive(Client{.endpoint = {from, 4000}, .is_stream = is_stream}, message);
	}
	void answer(const Sent &to, const std::vector<std::string> &answers, unsigned flags = 0)
	{
		proxy->receive(to.channel, response(to.message, answers, flags));
	}
	// Returns the reply.
	std::string resolve(const std::string &name, Address address, std::uint32_t ttl_s = 300,
			    Address from = app)
	{
		return exchange(query(name), {address_record(name, address, ttl_s)}, from);
	}
	std::string exchange(const std::string &message, const std::vector<std::string> &answers,
			     Address from = app)
	{
		sent.clear();
		replies.clear();
		ask(message, from);
		if (!sent.empty())
			answer(Sent(sent.back()), answers);
		return replies.at(0);
	}
	void wait(Duration duration)
	{
		const Instant end = time + duration;
		while (proxy->deadline() <= end) {
			time = std::max(time, proxy->deadline());
			proxy->tick();
		}
		time = end;
	}

	[[nodiscard]] std::vector<Contact> open_contacts(const RemoteFilter &is_wanted) const
	{
		std::vector<Contact> found = flows;
		std::erase_if(found,
			      [&](const Contact &each) { return is_wanted && !is_wanted(each.remote); });
		sort_contacts(found);
		if (after_flows)
			after_flows();
		return found;
	}
	[[nodiscard]] Instant now() const override
	{
		return time;
	}
	void reply(const Client &, std::string_view message) override
	{
		replies.emplace_back(message);
		if (on_reply)
			on_reply();
	}
	void open(ChannelId channel, std::size_t upstream, bool is_stream) override
	{
		channels[channel] = {channel, upstream, is_stream, {}};
	}
	void send(ChannelId channel, std::string_view message) override
	{
		sent.emplace_back(channels.at(channel)).message = message;
	}
	void close(ChannelId channel) override
	{
		channels.erase(channel);
	}
	[[nodiscard]] std::uint64_t random() override
	{
		return chance();
	}

	Settings settings;
	Instant time = Instant() + 1000s;
	std::mt19937_64 chance{settings.upstream_timeout_ms};
	std::vector<__u64> table;
	std::uint32_t generation = 0;
	std::vector<Contact> flows;        // the open connections
	std::function<void()> after_flows; // runs whenever Grants has read them
	Grants grants{{.clock = *this,
		       .table = table,
		       .refresh_s = 86'400,
		       .open_contacts = std::bind_front(&World::open_contacts, this)}};
	std::map<ChannelId, Sent> channels;
	std::vector<Sent> sent;
	std::vector<std::string> replies, denials;
	std::function<void()> on_reply;
	RefreshListener on_refreshed = [](const Question &, const Answer *) {};
	telemetry::EventFeed events;
	telemetry::Subscription subscription;
	std::optional<Proxy> proxy;
};

} // namespace neuwerk::names::test
