// Runs complete members on loopback, for tests.
#pragma once

#include "base/temporary_directory.h"
#include "cluster/raft/administration.h"
#include "cluster/raft/member.h"
#include "cluster/pki/authority.h"
#include "cluster/pki/leader_records.h"
#include "cluster/pki/node_identity.h"
#include "cluster/pki/roles.h"
#include "cluster/raft/transport/transport_fixture.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <source_location>
#include <thread>

namespace neuwerk::cluster {

// A seed limits the rate of join requests by the real clock, so retries without a delay would be refused.
inline bool wait_between_joins(std::chrono::milliseconds delay)
{
	std::this_thread::sleep_for(delay);
	return true;
}

class Lab {
public:
	using Location = std::source_location;

	Lab() = default;
	~Lab()
	{
		members.clear();
	}
	Lab(const Lab &) = delete;
	Lab &operator=(const Lab &) = delete;

	MemberOptions options(int number, std::vector<std::string> seeds)
	{
		const std::string home = directory + "/" + std::to_string(number);
		std::filesystem::create_directories(home);
		const std::string tokens = home + "/bootstrap-token";
		std::ofstream(tokens)
			<< R"({"tokens":[{"kid":"k1","token":"hex:)" << std::string(64, '7') << R"("}]})";
		std::filesystem::permissions(tokens, std::filesystem::perms::owner_read);
		MemberOptions options;
		options.data_directory = home + "/cluster";
		options.node_id_path = home + "/node_id";
		options.token_path = tokens;
		options.bind = {ipv4(0x7f000001), ports.contains(number) ? ports[number] : free_port()};
		ports[number] = options.bind.port;
		options.join_bind = {ipv4(0x7f000001),
				     join_ports.contains(number) ? join_ports[number] : free_port()};
		join_ports[number] = options.join_bind.port;
		options.advertise = host + ":" + std::to_string(options.bind.port);
		options.seeds = std::move(seeds);
		options.store.directory = home + "/store";
		options.store.synced = false;
		options.store.limits.free_bytes_min = 0;
		options.now_ms = [this, number] {
			constexpr std::int64_t day_s = 86'400;
			return (std::time(nullptr) + ahead_s - (number == late ? day_s : 0)) * 1000;
		};
		options.clock_correction_ms = clock_correction_ms;
		options.wait = wait_between_joins;
		options.on_forwarded = [number](const ForwardedRequest &request) {
			return ForwardedReply{.status = 200,
					      .content_type = "text/plain",
					      .headers = {},
					      .body = std::to_string(number) + " " + request.from,
					      .stream = nullptr};
		};
		options.min_voters = 1;
		options.certificate_life_s = certificate_life_s;
		options.leader_silence = leader_silence;
		if (root_key)
			options.root_key.emplace(*root_key);
		return options;
	}
	Result<> start(int number, std::vector<std::string> seeds = {})
	{
		members[number] = NW_TRY(Member::start(options(number, std::move(seeds)), files));
		return {};
	}
	void must_start(int number, std::vector<std::string> seeds = {})
	{
		const auto started = start(number, std::move(seeds));
		REQUIRE_MESSAGE(started, (started ? "" : started.error().what));
	}
	std::string seed(int number)
	{
		return "127.0.0.1:" + std::to_string(members[number]->join_port());
	}
	// A timeout fails the test case at the caller's line.
	template <typename Condition>
	static void await(const Condition &holds, Location caller = Location::current())
	{
		constexpr auto timeout = std::chrono::seconds(60);
		constexpr auto poll_interval = std::chrono::milliseconds(1);
		const auto deadline = std::chrono::steady_clock::now() + timeout;
		while (!holds()) {
			if (std::chrono::steady_clock::now() > deadline)
				ADD_FAIL_AT(caller.file_name(), int(caller.line()), "the wait timed out");
			std::this_thread::sleep_for(poll_interval);
		}
	}
	void await_voters(std::size_t count, Location caller = Location::current())
	{
		const auto agrees = [&](const auto &entry) {
			return entry.second->store().status().configuration.voters.size() == count;
		};
		await([&] { return std::ranges::all_of(members, agrees); }, caller);
	}
	int leader(int except = 0, Location caller = Location::current())
	{
		const auto leads = [&](const auto &entry) {
			return entry.first != except &&
			       entry.second->store().status().role == consensus::Role::leader;
		};
		auto found = members.end();
		await([&] { return (found = std::ranges::find_if(members, leads)) != members.end(); },
		      caller);
		return found->first;
	}
	void must_write(int number, const std::string &key, Location caller = Location::current())
	{
		const auto write = [&] {
			return bool(members[number]->store().write({{state::put(key, "v")}, "test"}));
		};
		await(write, caller);
	}
	// On a busy machine the leader can change, and a removal can take effect although its reply is lost.
	void must_remove(const std::string &node_id, bool force, Location caller = Location::current())
	{
		const auto remove = [&] {
			const auto removed =
				members[leader()]->administration().remove(node_id, force, "test");
			return removed || removed.error().kind == ErrorKind::not_found;
		};
		await(remove, caller);
	}
	bool has(int number, const std::string &key)
	{
		const auto record = members[number]->store().get(key);
		return record && *record;
	}

	const std::string &id(int number)
	{
		return members[number]->identity().node_id;
	}
	Result<ForwardedReply> forward(int from, int to)
	{
		return members[from]->forward(id(to), {.method = "GET",
						       .path = "/",
						       .query = {},
						       .headers = {},
						       .body = {},
						       .peer = {},
						       .is_local = false,
						       .from = {}});
	}

	// Stops the member and gives it an expired certificate, as after months without power. A fake clock
	// would not do, because gRPC uses the real one.
	void end_with_certificate(int number)
	{
		const std::string path = directory + "/" + std::to_string(number) + "/cluster/tls";
		{
			Member &member = *members[number];
			const auto records = leader_records_of(member.store());
			const auto authority = open_authority(*records, [&] { return member.root_key(); });
			const auto tls = load_tls(files, path);
			REQUIRE((authority && tls && *tls));
			const auto facts = crypto::certificate_facts((*tls)->certificate_pem).value();
			ended = certify_node(authority->ca, subject_of(facts).value(), facts.leaf.names,
					     facts.public_key, std::time(nullptr), -100)
					.value();
		}
		members.erase(number);
		std::ofstream(path + "/node.crt") << ended;
	}

	static std::uint16_t free_port()
	{
		static std::uint16_t next = 20'000;
		return next++ % 10'000 + 20'000;
	}

	const TemporaryDirectory temporary; // destroyed last
	const std::string &directory = temporary.path();
	SystemFiles files;
	std::string host = "127.0.0.1"; // advertised by members that start from now on
	std::map<int, std::uint16_t> ports, join_ports;
	std::atomic<std::int64_t> ahead_s = 0; // of the members' clocks; gRPC uses the real one
	std::atomic<int> late = 0;             // the member whose clock is a day behind; 0: none
	std::function<std::int64_t(const std::vector<std::int64_t> &)> clock_correction_ms;
	std::int64_t certificate_life_s = node_certificate_life_s; // of members that start from now on
	std::optional<RootKey> root_key;
	std::string ended; // the last certificate that end_with_certificate() made
	Duration leader_silence = leader_silence_first;
	std::map<int, std::unique_ptr<Member>> members;
};

} // namespace neuwerk::cluster
