// Builds a control plane's offer from the records.
#include "distribution/node/publisher.h"

#include "base/heap.h"
#include "records/records.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

void warn_of_two_sources(const Published &now)
{
	constexpr std::int64_t near_ms = 60'000;
	const auto [first, second] = std::minmax(now.record.source, now.previous.source);
	if (first == "admin-api" && second == "file" &&
	    now.release.created_ms() - now.release_of(now.previous).created_ms() < near_ms)
		log::warning(
			text("distribution: revision ", now.record.revision, " (", now.record.source,
			     ") replaced one of ", now.previous.source,
			     " within a minute: let either policy.file or the API be the source of truth"));
}

} // namespace

Publisher::Publisher(const ControlPlaneDependencies &deps, FleetRecords &records)
    : deps_(deps), records_(records),
      tls_(tls_paths_of(deps.config.publication->tls, deps.config.cluster->data_directory)),
      listener_(deps.config.publication->listener, tls_, deps.clock, deps.version)
{
	for (const std::string_view prefix :
	     {records::key::policy_version, records::key::distribution, records::key::revoked})
		watches_.push_back(
			deps.store.watch(std::string(prefix), [this](const auto &) { has_changes_ = true; }));
	thread_.start(StreamListener::tick_period, [this] { tick(); });
}

std::string Publisher::fault() const
{
	const std::string own = fault_.get();
	return own.empty() ? listener_.fault() : own;
}

void Publisher::tick()
{
	const Instant now = deps_.clock.now();
	const std::int64_t until_ms = (deps_.now_ms() / day_ms + validity_days + 1) * day_ms;
	if (std::exchange(valid_until_ms_, until_ms) != until_ms)
		has_changes_ = true;
	if (now >= publish_due_ && has_changes_.exchange(false)) {
		const auto published = publish();
		fault_.set(published);
		publish_due_ =
			now + (published ? distribution::DistributorLimits().coalescing : retry_period);
		if (!published)
			has_changes_ = true;
	}
	if (welcome_.signing_key().empty())
		return; // No data plane is admitted before the revocations are known.
	if (!deps_.cluster.standing().leader.empty() && fault_.get().empty())
		cut_off_at_ = now + leader_timeout;
	welcome_.set_is_cut_off(now >= cut_off_at_);
	listener_.distributor.welcome_with(welcome_);
	listener_.tick();
}

Result<crypto::SigningKey> Publisher::signing_key()
{
	auto key = records_.signing_key();
	if (key || key.error().kind != ErrorKind::not_found || deps_.cluster.standing().leader.empty())
		return key;
	return records_.create_signing_key().and_then([&] { return records_.signing_key(); });
}

Result<> Publisher::publish()
{
	const auto key = signing_key();
	if (!key)
		return tl::unexpected(key.error());
	auto directives = records_.directives();
	if (!directives)
		return tl::unexpected(directives.error());
	welcome_.set_signing_key(key->public_key);
	*welcome_.mutable_directives() = std::move(*directives);
	listener_.distributor.welcome_with(welcome_); // A revoked node must not get the offer.

	const auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	const auto newest = payload_of(*now, now->record, *key);
	const auto stable = now->is_rolling_out() ? payload_of(*now, now->previous, *key) : SharedPayload();
	if (!newest || !stable)
		return tl::unexpected(newest ? stable.error() : newest.error());
	if (offer_.newest && offer_.newest->manifest().release().version() != now->record.revision)
		warn_of_two_sources(*now);
	offer_ = {*newest, now->audience(), *stable};
	listener_.distributor.offer(offer_);
	return {};
}

Result<Publisher::SharedPayload> Publisher::payload_of(const Published &now, const PolicyRecord &record,
						       const crypto::SigningKey &key)
{
	if (record.revision == 0)
		return nullptr;
	v1::Manifest manifest;
	*manifest.mutable_release() = now.release_of(record);
	for (const SharedPayload &made : {offer_.newest, offer_.stable})
		if (made && distribution::order(made->manifest().release(), manifest.release()) == 0 &&
		    made->manifest().valid_until_ms() == valid_until_ms_)
			return made;
	auto document = records_.document_of(record.revision);
	if (!document)
		return tl::unexpected(document.error());
	const LargeWork work(document->size());
	auto tables = deps_.policies.with_controller(
		[&](PolicyController &controller) -> Result<PolicyController::Tables> {
			return controller.tables_of(record.revision);
		});
	if (!tables)
		return tl::unexpected(tables.error());
	manifest.set_cluster_id(deps_.cluster_id);
	manifest.set_valid_until_ms(valid_until_ms_);
	manifest.set_compiled_for(tables->format);
	manifest.set_source(record.source);
	manifest.set_policy_id(record.id);
	return distribution::sign_bundle(std::move(manifest),
					 {std::move(*document), std::move(tables->bytes)}, key.private_pkcs8)
		.map([](const distribution::Bundle &bundle) {
			return std::make_shared<const distribution::Payload>(bundle);
		});
}

} // namespace neuwerk::daemon
