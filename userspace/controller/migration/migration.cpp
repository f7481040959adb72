// Whether a directory is taken over, and in which order that becomes durable.
//
//   1. a marker is there                        skip; it was done
//   2. the Store says that it was done          the last start ended before the marker: write it
//   3. there is no such directory               nothing to do
//   4. the Store has records of its own         refuse, unless forced
//   5. read, write, compare, mark
//
// Up to `operations_limit` records are one transaction. More are several, and the first of them says that it
// has begun: then 4 does not count, and 5 writes the same once more.
#include "api/certificates/ca_records.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/account_records.h"
#include "store/identity/identity.h"
#include "controller/migration/marker.h"
#include "controller/migration/plan.h"
#include "store/records/records.h"

#include <algorithm>
#include <set>
#include <utility>

namespace neuwerk::migration {

namespace {

constexpr const char *begun = "{}";
constexpr const char *actor = "neuwerkd";

class TakeOver {
public:
	TakeOver(const Order &order, Files &files, state::Store &store, const crypto::SealingKey &sealing)
	    : order_(order), store_(store), sealing_(sealing), files_(files), directory_(files, order.source)
	{
	}

	Result<Report> run();

private:
	Result<Report> skip(std::string reason);
	Result<Report> keep_own();
	Result<std::optional<std::string>> occupant();
	Result<Report> migrate();
	Result<Report> finish(const Marker &marker);
	[[nodiscard]] bool is_forced_here(const Marker &done);
	[[nodiscard]] std::string forcing_path() const
	{
		return order_.marker_path + ".forcing";
	}
	Result<> verify();
	Result<> write(const Plan &plan, const Marker &marker);
	Result<std::vector<state::Operation>> records_of(const Plan &plan);

	const Order &order_;
	state::Store &store_;
	const crypto::SealingKey &sealing_;
	Files &files_;
	OldDirectory directory_;
};

Result<> TakeOver::verify()
{
	if (!order_.verify || !is_there(order_.source))
		return {};
	if (const auto led = store_.read_barrier(); !led) // a member may lag behind
		return std::unexpected(led.error());
	const auto plan = read_plan(directory_, order_, sealing_);
	if (!plan)
		return std::unexpected(plan.error());
	return compare(*plan, order_, store_, sealing_);
}

Result<Report> TakeOver::skip(std::string reason)
{
	if (const auto same = verify(); !same)
		return std::unexpected(same.error());
	Report report;
	report.skipped_reason = std::move(reason);
	return report;
}

Result<Report> TakeOver::finish(const Marker &marker)
{
	if (const auto same = verify(); !same)
		return std::unexpected(same.error());
	if (const auto saved = save_marker(files_, order_.marker_path, marker); !saved)
		return std::unexpected(saved.error());
	(void)files_.remove(forcing_path()); // what stays says nothing beside the marker
	return marker.report;
}

// What stands in the way of a directory's records; nullopt: nothing.
Result<std::optional<std::string>> TakeOver::occupant()
{
	const auto policy = order_.policy.standing();
	if (!policy)
		return std::unexpected(policy.error());
	if (policy->revision > 0)
		return "a policy";
	for (const auto &[prefix, what] :
	     {std::pair(records::key::accounts, "service accounts"),
	      std::pair(api::http_ca.certificate, "an HTTP CA"),
	      std::pair(api::intercept_ca.certificate, "a CA of TLS interception"),
	      std::pair(records::key::signing_keys, "signing keys")}) {
		// A cluster may have drawn its first key before its configuration named a migration.
		if (prefix == records::key::signing_keys && order_.in_cluster)
			continue;
		const auto records = store_.list(prefix);
		if (!records)
			return std::unexpected(records.error());
		if (!records->empty())
			return what;
	}
	return std::nullopt;
}

// Our own standalone appliance became the first of a cluster: its log goes on, nothing is copied.
Result<Report> TakeOver::keep_own()
{
	const auto policy = order_.policy.standing();
	const auto accounts = store_.list(records::key::accounts);
	const auto tokens = store_.list(records::key::tokens);
	if (!policy || !accounts || !tokens)
		return std::unexpected(!policy     ? policy.error()
				       : !accounts ? accounts.error()
						   : tokens.error());
	Report report;
	if (policy->revision == 0 && accounts->empty()) {
		report.skipped_reason =
			text("nothing to do: there is no data of an earlier implementation in ",
			     order_.source.state);
		return report;
	}
	report.skipped_reason = "nothing to do: the records of this node itself are the cluster's; they stay";
	report.policies_seeded = policy->revision > 0 ? 1 : 0;
	report.service_accounts_seeded = accounts->size();
	report.tokens_seeded = tokens->size();
	report.api_keyset_source = "cluster-existing";
	return finish({.timestamp = format_time(order_.now_ms),
		       .node_id = order_.node_id,
		       .report = std::move(report)});
}

// Everything but the policy: what the directory has, and, by force, the end of what it has not.
Result<std::vector<state::Operation>> TakeOver::records_of(const Plan &plan)
{
	std::vector<state::Operation> operations;
	std::set<std::string_view> known;
	for (const Item &item : plan.items) {
		operations.push_back(state::put(item.key, item.value));
		known.insert(item.key);
	}
	if (!order_.force)
		return operations;
	for (const records::Kind &kind : records::kinds) {
		if (!kind.is_migrated)
			continue;
		const auto records = store_.list(kind.key);
		if (!records)
			return std::unexpected(records.error());
		for (const state::Record &record : *records)
			if (!known.contains(record.key))
				operations.push_back(state::erase(record.key));
	}
	return operations;
}

Result<> TakeOver::write(const Plan &plan, const Marker &marker)
{
	auto records = records_of(plan);
	if (!records)
		return std::unexpected(records.error());
	std::vector<state::Operation> last;
	if (plan.policy) {
		auto changes = order_.policy.changes(*plan.policy);
		if (!changes)
			return std::unexpected(changes.error());
		last = std::move(*changes);
	}
	last.push_back(state::put(std::string(records::key::migration), to_json(marker)));
	while (records->size() + last.size() > state::operations_limit) {
		const std::size_t count = std::min(records->size(), state::operations_limit - 1);
		const auto end = records->begin() + static_cast<std::ptrdiff_t>(count);
		std::vector<state::Operation> part(records->begin(), end);
		records->erase(records->begin(), end);
		part.push_back(state::put(std::string(records::key::migration), begun));
		if (const auto written = store_.write({std::move(part), actor}); !written)
			return std::unexpected(written.error());
	}
	last.insert(last.end(), records->begin(), records->end());
	const auto written = store_.write({std::move(last), actor});
	return written ? Result<>{} : std::unexpected(written.error());
}

Result<Report> TakeOver::migrate()
{
	auto plan = read_plan(directory_, order_, sealing_);
	if (!plan)
		return fail(plan.error().kind,
			    text("migration: ", plan.error().what, " (nothing was taken over)"));
	const auto keys = store_.get(records::key::signing_keys);
	if (!keys)
		return std::unexpected(keys.error());
	Report &report = plan->report;
	report.migrated = true;
	if (report.api_keyset_source.empty())
		report.api_keyset_source =
			*keys ? "cluster-existing" : "generated"; // by identity, in a moment
	const Marker marker{.timestamp = format_time(order_.now_ms),
			    .node_id = order_.node_id,
			    .forced = order_.force,
			    .report = report};
	if (order_.force)
		if (const auto said = save_marker(files_, forcing_path(), marker); !said)
			return std::unexpected(said.error());
	if (const auto written = write(*plan, marker); !written)
		return std::unexpected(written.error());
	return finish(marker);
}

// Whether the last start did it, and ended before its marker: since then others may have written.
bool TakeOver::is_forced_here(const Marker &done)
{
	const auto begun = load_marker(files_, forcing_path());
	return begun && *begun && to_json(**begun) == to_json(done);
}

Result<Report> TakeOver::run()
{
	if (!order_.in_cluster && !is_there(order_.source))
		return Report{};
	const auto marker = load_marker(files_, order_.marker_path);
	if (!marker)
		return std::unexpected(marker.error());
	if (*marker)
		(void)files_.remove(forcing_path());
	if (*marker && !order_.force)
		return skip("migration marker present");
	if (*marker && (*marker)->forced)
		return skip(
			text("migration marker present, of a forced one: remove cluster.migrate_force, or ",
			     order_.marker_path, " to force it again"));
	if (const auto led = store_.read_barrier(); !led)
		return std::unexpected(led.error());
	if (!is_there(order_.source))
		return keep_own();
	const auto progress = store_.get(records::key::migration);
	if (!progress)
		return std::unexpected(progress.error());
	const auto done = *progress ? marker_of((*progress)->value) : std::nullopt;
	if (order_.force)
		return done && is_forced_here(*done) ? finish(*done) : migrate();
	if (*progress)
		return done ? finish(*done) : migrate();
	const auto found = occupant();
	if (!found)
		return std::unexpected(found.error());
	if (!*found)
		return migrate();
	if (!order_.in_cluster)
		return skip(text("this node has ", **found, " of its own"));
	return fail(
		ErrorKind::invalid_argument,
		text("cluster.migrate_from_local: the cluster has ", **found,
		     " already: remove the key, or add cluster.migrate_force: true, which puts the records "
		     "of ",
		     order_.source.state, " in the place of the cluster's"));
}

} // namespace

Result<Plan> read_plan(const OldDirectory &directory, const Order &order, const crypto::SealingKey &sealing)
{
	Reading reading{directory, order, sealing, {}};
	for (const auto read : {read_keys, read_policy, read_accounts, read_tokens, read_http_ca,
				read_intercept_ca, read_integrations, read_sso_providers, read_settings})
		if (const auto done = read(reading); !done)
			return std::unexpected(done.error());
	return std::move(reading.plan);
}

Result<Report> take_over(const Order &order, Files &files, state::Store &store,
			 const crypto::SealingKey &sealing)
{
	return TakeOver(order, files, store, sealing).run();
}

} // namespace neuwerk::migration
