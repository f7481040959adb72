// Provides an in-memory datapath, poller, repository and file system for tests.
#pragma once

#include "base/files.h"
#include "base/log.h"
#include "controller/policy/enforcer.h"
#include "controller/policy/policy_repository.h"
#include "controller/host/data_port_state.h"
#include "controller/supervision/poller_client.h"
#include "policy/policy.h"

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace neuwerk::daemon {

class FakeEnforcer final : public Enforcer {
public:
	std::vector<dataplane::Settings> configured;
	std::vector<policy::CompiledPolicy> published; // index + 1 is the generation, unless `first` was set
	std::uint32_t current = 0;
	bool prepare_fails = false;
	bool flip_fails = false;
	bool configure_fails = false;
	std::optional<policy::CompiledPolicy> prepared;
	dataplane::Explanation answer{};
	dataplane::VerdictCounts xdp{};
	dataplane::VerdictCounts poller{};
	std::uint64_t lines = 0;

	Result<> configure(const dataplane::Settings &settings) override
	{
		if (configure_fails)
			return fail(ErrorKind::internal, "configure: broken");
		configured.push_back(settings);
		return {};
	}
	dataplane::PortsState ports{};
	dataplane::PortsState reconcile_ports() override
	{
		return {std::exchange(ports.is_new, false), ports.fault};
	}
	dataplane::PortsState ports_state() const override
	{
		return ports;
	}
	Result<> prepare(const policy::CompiledPolicy &policy, std::uint32_t generation) override
	{
		if (prepare_fails || generation != current + 1)
			return fail(ErrorKind::internal, "prepare: broken");
		prepared = policy;
		return {};
	}
	Result<> flip(std::uint32_t generation) override
	{
		if (flip_fails || !prepared || generation != current + 1)
			return fail(ErrorKind::internal, "flip: broken");
		published.push_back(*std::exchange(prepared, std::nullopt));
		current = generation;
		return {};
	}
	std::uint32_t generation() const override
	{
		return current;
	}
	// Evaluates the active policy as XDP would. Returns `answer` if there is none.
	Result<> set_blocks(std::span<const dataplane::Block>) override
	{
		return {};
	}
	Result<dataplane::Explanation> explain(const model::Packet &question) override
	{
		if (published.empty())
			return answer;
		const nw_decision decision =
			policy::walk(published.back(), {.source = question.source,
							.destination = question.destination,
							.protocol = question.protocol,
							.source_port = question.source_port,
							.destination_port = question.destination_port,
							.icmp_type = question.icmp_type,
							.icmp_code = question.icmp_code});
		const auto verdict = static_cast<nw_verdict>(decision.verdict);
		return dataplane::Explanation{.verdict = verdict == NW_VERDICT_forwarded_in_xdp
								 ? NW_VERDICT_handed_to_poller
								 : verdict,
					      .generation = current,
					      .decision = decision,
					      .decided = true};
	}
	dataplane::VerdictCounts xdp_verdicts() const override
	{
		return xdp;
	}
	dataplane::VerdictCounts poller_verdicts() const override
	{
		return poller;
	}
	std::uint64_t live_flow_lines() const override
	{
		return lines;
	}
	std::uint64_t drain_denials(const dataplane::Corridor::TakeDenial &take) const override
	{
		for (const auto &[line, count] : denials)
			take(line, count);
		return 0;
	}
	std::vector<std::pair<nw_denial, std::uint32_t>> denials;
};

// Keeps records in memory, and reports the same conflicts as the store.
class FakeRepository final : public PolicyRepository {
public:
	PolicyState state;
	std::map<std::uint64_t, PolicyRecord> records;
	bool commit_fails = false;   // nothing is written
	bool is_silent = false;      // nothing is written, and the outcome is reported as unknown
	bool answer_is_lost = false; // the write succeeds, but returns an error
	bool disk_fails = false;     // make_durable
	bool read_fails = false;
	bool has_older_member = false;
	std::function<void()> meanwhile;  // runs once, while a write is waiting
	std::function<void()> afterwards; // runs once, between a commit and its acknowledgement

	FakeRepository()
	{
		state.record.id = nil_uuid;
		state.record.document = first_document;
	}
	Result<PolicyState> read() const override
	{
		if (read_fails)
			return fail(ErrorKind::corrupt, "read: the checksum does not fit");
		return state;
	}
	Result<PolicyState> head() const override
	{
		return read();
	}
	Result<std::vector<policy::RuleEdit>> edits(const PolicyRecord &, std::uint64_t) const override
	{
		return fail(ErrorKind::not_found, "no edits");
	}
	bool takes_newest_language() const override
	{
		return !has_older_member;
	}
	bool takes_edits() const override
	{
		return false;
	}
	Result<std::vector<PolicyRecord>> history() const override
	{
		std::vector<PolicyRecord> all;
		for (auto entry = records.rbegin(); entry != records.rend(); ++entry)
			all.push_back(entry->second);
		return all;
	}
	Result<PolicyRecord> at(std::uint64_t revision) const override
	{
		const auto entry = records.find(revision);
		if (entry == records.end())
			return fail(ErrorKind::not_found, "no such revision");
		return entry->second;
	}
	Result<> commit(const PolicyState &before, const PolicyRecord &next,
			const std::optional<Confirmation> &confirmation) override
	{
		act(meanwhile);
		if (commit_fails)
			return fail(ErrorKind::resource_exhausted, "write: the disk is nearly full");
		if (is_silent)
			return fail(ErrorKind::unavailable, "write: no majority answered in time");
		if (before.version_key != state.version_key ||
		    before.confirmation_key != state.confirmation_key)
			return fail(ErrorKind::conflict, "policy/version: somebody else wrote it");
		state.record = records[next.revision] = next;
		state.version_key++;
		state.confirmation = confirmation;
		state.confirmation_key = confirmation ? state.confirmation_key + 1 : 0;
		act(afterwards);
		return answer();
	}
	Result<> make_durable() override
	{
		act(meanwhile);
		return disk_fails ? fail(ErrorKind::internal, "fsync: broken") : Result<>{};
	}
	Result<> confirm(const PolicyState &before, const PolicyRecord &confirmed,
			 const std::string &) override
	{
		act(meanwhile);
		if (before.confirmation_key != state.confirmation_key)
			return fail(ErrorKind::conflict, "policy/confirm: somebody else wrote it");
		state.record = records[confirmed.revision] = confirmed;
		state.confirmation.reset();
		state.confirmation_key = 0;
		return answer();
	}

private:
	static void act(std::function<void()> &once)
	{
		if (const auto what = std::exchange(once, nullptr))
			what();
	}
	Result<> answer()
	{
		return std::exchange(answer_is_lost, false) ? fail(ErrorKind::unavailable, "stopping")
							    : Result<>{};
	}
};

class FakeFiles final : public Files {
public:
	std::map<std::string, std::string> content;
	bool disk_is_full = false;

	Result<std::string> read(const std::string &path) override
	{
		const auto entry = content.find(path);
		if (entry == content.end())
			return fail(ErrorKind::not_found, "open: " + path + ": No such file or directory");
		return entry->second;
	}
	Result<> write_synced(const std::string &path, std::string_view text) override
	{
		if (disk_is_full)
			return fail(ErrorKind::resource_exhausted,
				    "write: " + path + ": No space left on device");
		content[path] = text;
		return {};
	}
	Result<> rename(const std::string &from, const std::string &to) override
	{
		content[to] = content.at(from);
		content.erase(from);
		return {};
	}
	Result<> remove(const std::string &path) override
	{
		content.erase(path);
		return {};
	}
	Result<> sync_directory(const std::string &) override
	{
		return {};
	}
};

class FakePoller final : public PollerLink {
public:
	std::atomic<bool> answers = true; // A test changes it while the service is running.
	std::vector<v1::Flow> flows;

	Result<v1::StatusReply> status() override
	{
		if (!answers)
			return fail(ErrorKind::unavailable, "the poller does not answer: no such socket");
		v1::StatusReply reply;
		reply.set_pid(99);
		reply.set_active_flows(flows.size());
		return reply;
	}
	v1::ListFlowsRequest asked;
	Result<> list_flows(const v1::ListFlowsRequest &question,
			    const std::function<bool(const v1::Flow &)> &take) override
	{
		asked = question;
		const std::uint32_t limit = question.limit();
		if (!answers)
			return fail(ErrorKind::unavailable, "the poller does not answer: no such socket");
		std::uint32_t count = 0;
		for (const v1::Flow &flow : flows)
			if ((limit != 0 && count++ >= limit) || !take(flow))
				break;
		return {};
	}
};

// Tests read results, not log lines.
inline const bool is_quiet = (log::open("test", log::Level::error), true);

// Most tests use these two ports, which are up and have addresses.
inline Facts two_ports()
{
	return {{.interface = "in0",
		 .index = 2,
		 .mtu = 1500,
		 .up = true,
		 .has_xdp = true,
		 .addresses = {{ipv4(0x0a000001), 24, true}}},
		{.interface = "out0",
		 .index = 3,
		 .mtu = 1500,
		 .up = true,
		 .has_xdp = true,
		 .addresses = {{ipv4(0xcb007101), 24, true}}}};
}

inline Config two_arm()
{
	Config config;
	config.dataplane.ports = {{.interface = "in0", .side = NW_SIDE_INSIDE},
				  {.interface = "out0", .side = NW_SIDE_OUTSIDE}};
	return config;
}

} // namespace neuwerk::daemon
