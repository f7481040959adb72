// Compiles the policy of a job for the current time, and swaps it in together with the saved DNS grants.
#include "features/expiry/expiry_process.h"

#include "abi/config.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/unix_time.h"
#include "controller/policy/policy_file_cache.h"
#include "dataplane/flow_lines.h"
#include "dataplane/publish/policy_bank.h"
#include "features/dns/proxy/journal.h"
#include "features/expiry/expiry_job.h"
#include "path/line.h"
#include "policy/sets/tables/set_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <csignal>
#include <thread>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration expiry_poll_period = 500ms, expiry_retry_delay = 10s;

std::int64_t job_time_s(const ExpiryJob &job)
{
	return (unix_ms() + job.clock_correction_ms) / 1000;
}

ino_t inode_of(const std::string &path)
{
	struct stat status {};
	return stat(path.c_str(), &status) == 0 ? status.st_ino : 0;
}

Result<policy::CompiledPolicy> compile_job(ExpiryJob &job, const nw_config &config, sets::SetTables tables)
{
	auto written = NW_TRY(policy::parse(job.document, policy::Syntax::json));
	written.default_mode = job.is_audited ? model::Mode::audit : model::Mode::enforce;
	policy::SetBindings bindings{
		job_time_s(job), tables, {job.feeds.begin(), job.feeds.end()}, job.members};
	for (auto &[name, feed] : bindings.feeds)
		feed.networks = [&](sets::SetId part, std::size_t) {
			return job.source_networks[text(part)];
		};
	return policy::compile(written, job.surroundings,
			       {config.policy_node_limit, config.policy_decision_limit}, bindings);
}

// Returns the grants that were valid when neuwerkd stopped. None expires without it.
std::vector<names::Grant> saved_grants(const ExpiryJob &job, Instant stopped_at)
{
	if (!job.has_grants)
		return {};
	SystemFiles files;
	const auto wall_lead_s = [&] {
		return job_time_s(job) - SystemClock().now().time_since_epoch() / 1s;
	};
	std::vector<names::Grant> saved = names::Journal({files, job.run_directory, job.state_directory,
							  names::boot_id_of(files), wall_lead_s})
						  .load();
	const std::int64_t oldest_s = stopped_at.time_since_epoch() / 1s - job.grant_lag_s;
	std::erase_if(saved, [&](const names::Grant &grant) {
		return grant.until_s < oldest_s && grant.target.empty();
	});
	return saved;
}

// A connection through neuwerk-proxy needs no grant once it is open.
std::vector<names::Contact> flow_contacts(const std::string &bpffs, const names::RemoteFilter &is_wanted)
{
	std::vector<names::Contact> contacts;
	for (std::uint32_t number = 0; number < NW_FLOW_SEGMENTS; number++) {
		const auto segment = dataplane::Map::open(text(bpffs, '/', dataplane::segment_name(number)),
							  sizeof(nw_flow_line), dataplane::Access::read);
		if (!segment)
			break;
		names::add_contacts(segment->elements<nw_flow_line>(), is_wanted, contacts);
	}
	names::sort_contacts(contacts);
	return contacts;
}

// An expired rule changes the numbers of the grant sets, so the grants are evaluated again.
Result<> activate_with_grants(const ExpiryJob &job, const dataplane::PinnedMaps &maps,
			      const policy::CompiledPolicy &compiled, const std::vector<names::Grant> &saved)
{
	const SystemClock clock;
	names::Grants grants({.clock = clock,
			      .table = maps.grants.elements<__u64>(),
			      .hash_seed = maps.config.as<nw_config>()->hash_seed,
			      .open_contacts = std::bind_front(flow_contacts, job.bpffs)});
	grants.adopt(saved, {});
	const names::NameRules rules(compiled.resolved()->policy, {.internal = job.surroundings.internal,
								   .sets = compiled.classifier().sets});
	return grants.swap_policy({.rules = rules, .generation = job.generation + 1, .forwards_ipv6 = true},
				  [&] {
					  nw_publish(&maps.policy_active.as<nw_policy_active>()->generation,
						     job.generation + 1);
					  return Result<>();
				  });
}

Result<> activate_job(ExpiryJob &job, Instant stopped_at)
{
	const auto maps = NW_TRY(dataplane::PinnedMaps::open(job.bpffs, dataplane::MapUser::neuwerkd));
	const sets::SetFile set_file = sets::SetFile::open_for_reading(job.run_directory);
	const auto compiled = NW_TRY(compile_job(job, *maps.config.as<nw_config>(), set_file.tables()));
	NW_TRY(dataplane::fill_policy_bank(maps, compiled, job.generation + 1));
	NW_TRY(activate_with_grants(job, maps, compiled, saved_grants(job, stopped_at)));
	SystemFiles files;
	PolicyFileCache cache(files, job.state_directory);
	if (!cache.may_be_older_than(job.generation)) // The next start may still enforce the cached policy.
		(void)cache.mark(job.generation + 1,
				 cache.take_mark(job.generation).value_or(PolicyOrigin()));
	job.generation++;
	job.from_s = compiled.resolved()->from_s;
	job.until_s = compiled.resolved()->until_s;
	log::info(text("a rule or set entry has expired; generation ", job.generation, " is active"));
	return {};
}

Result<> follow_job(ExpiryJob job)
{
	const std::string path = job.bpffs + "/policy_active";
	const ino_t inode = inode_of(path);
	const auto active =
		NW_TRY(dataplane::Map::open(path, sizeof(nw_policy_active), dataplane::Access::read));
	const auto is_current = [&] {
		return inode_of(path) == inode &&
		       nw_load(&active.as<nw_policy_active>()->generation) == job.generation;
	};
	Instant stopped_at = SystemClock().now(), retry_at{};
	for (; job.until_s != model::never_s && is_current();
	     std::this_thread::sleep_for(expiry_poll_period)) {
		const Fd lock(
			open(text(job.run_directory, '/', swap_lock_name).c_str(), O_RDONLY | O_CLOEXEC));
		if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
			stopped_at = SystemClock().now();
			continue;
		}
		const std::int64_t now_s = job_time_s(job);
		if ((job.from_s <= now_s && now_s < job.until_s) || SystemClock().now() < retry_at ||
		    !is_current())
			continue;
		if (const auto activated = activate_job(job, stopped_at); !activated) {
			log::error("an expired rule or set entry is still enforced: " +
				   activated.error().what);
			retry_at = SystemClock().now() + expiry_retry_delay;
		}
	}
	return {};
}

} // namespace

int run_expiry_process()
{
	static const std::string name(expiry_process_name);
	prctl(PR_SET_NAME, name.c_str());
	(void)std::signal(SIGPIPE, SIG_IGN); // The reader of the log may end with neuwerkd.
	log::open(name.c_str(), log::Level::info);
	auto job = SystemFiles().read("/proc/self/fd/0").and_then(decode_job);
	const auto followed = std::move(job).and_then(follow_job);
	if (!followed)
		log::error(followed.error().what);
	return followed ? EXIT_SUCCESS : EXIT_FAILURE;
}

} // namespace neuwerk::daemon
