// Runs the migration with the paths and options of this node.
#include "controller/modes/raft/legacy_import.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/recovery/offline.h"
#include "controller/migration/migration.h"

namespace neuwerk::daemon {

Result<> import_legacy_state(Context &context, ClusterNode &node, const PolicyController &controller)
{
	const Config &config = context.config;
	PolicyRecords records(node.store());
	const std::optional<ClusterConfig> &cluster = config.cluster;
	if (cluster && !cluster->migrate_from_local)
		return {};
	const HttpConfig &http = config.http;
	const migration::Order order{
		.source = {.state = config.paths.state,
			   .tls = http.tls_directory,
			   .ca_certificate =
				   http.ca_path.empty() ? http.tls_directory + "/ca.crt" : http.ca_path},
		.marker_path = marker_path_of(config),
		.node_id = node.node_id(),
		.in_cluster = cluster.has_value(),
		.force = cluster && cluster->migrate_force,
		.verify = cluster && cluster->migrate_verify,
		.now_ms = unix_ms(),
		.policy = {
			.accept = [&](const PolicyWrite &write) { return controller.accept(write); },
			.standing =
				[&] {
					return records.read().transform(
						[](PolicyState &&state) { return std::move(state.record); });
				},
			.changes = [&](const PolicyRecord &record) -> Result<std::vector<state::Operation>> {
				const auto before = NW_TRY(records.read());
				PolicyRecord next = record;
				next.revision = before.record.revision + 1;
				return records.changes(before, next, std::nullopt);
			}}};
	const auto report = NW_TRY(node.retry_write(
		[&] { return migration::take_over(order, context.files, node.store(), node.sealing()); }));
	if (report.skipped_reason)
		log::info(text("migration skipped: ", *report.skipped_reason));
	if (report.migrated)
		log::info(text("migration: took over ", config.paths.state, ": ", to_json(report)));
	for (const std::string &warning : report.warnings)
		log::warning("migration: " + warning);
	return {};
}

} // namespace neuwerk::daemon
