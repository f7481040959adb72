// Builds a control plane's offer from the records.
#include "controller/modes/distribution/publisher.h"

#include "base/heap.h"
#include "base/timestamps.h"
#include "controller/modes/distribution/trust_records.h"
#include "controller/sets/named/named_sets.h"
#include "store/records/records.h"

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
	     {records::key::policy_version, records::key::policy_confirmation, records::key::distribution,
	      records::key::revoked, records::key::signing_keys, records::key::accounts, records::key::tokens,
	      records::key::revocations})
		watches_.push_back(
			deps.store.watch(std::string(prefix), [this](const auto &) { has_changes_ = true; }));
	welcome_.set_finding_limit(distribution::finding_limit_for(0));
	read_certificate();
	thread_.start(StreamListener::tick_period, [this] { tick(); });
}

std::string Publisher::fault() const
{
	return joined_faults({fault_.get(), listener_.fault(), certificate_fault_.get()});
}

std::string Publisher::warning() const
{
	return joined_faults({certificate_warning(tls_, deps_.now_ms()), role_warning_.get()});
}

// While the files are unreadable, the listener keeps the certificate that it has.
void Publisher::read_certificate()
{
	certificate_due_ = deps_.clock.now() + certificate_period;
	const auto identity = distribution::read_identity(tls_);
	if (!identity)
		return;
	if (std::exchange(tls_key_, identity->public_key) != identity->public_key)
		has_changes_ = true;
	role_warning_.set(identity->is_of_data_plane
				  ? tls_.certificate + " names a data plane (urn:neuwerk:node:ID), so new "
						       "data planes need signing_key"
				  : "");
	const std::int64_t until_s = identity->validity.until_s();
	certificate_fault_.set(deps_.now_ms() / 1000 <= until_s
				       ? ""
				       : text(tls_.certificate, " ended at ", format_time_s(until_s),
					      ": no data plane can connect until you replace it"));
}

void Publisher::tick()
{
	const Instant now = deps_.clock.now();
	const std::int64_t until_ms = (deps_.now_ms() / day_ms + validity_days + 1) * day_ms;
	if (std::exchange(valid_until_ms_, until_ms) != until_ms)
		has_changes_ = true;
	if (now >= certificate_due_)
		read_certificate();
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
	if (!deps_.cluster.raft_view().leader.empty() && fault_.get().empty())
		cut_off_at_ = now + leader_timeout;
	welcome_.set_is_cut_off(now >= cut_off_at_);
	listener_.distributor.welcome_with(welcome_);
	publish_lists();
	secrets_.tick(now);
	listener_.tick();
}

void Publisher::publish_lists()
{
	for (const sets::ListKind kind : sets::list_kinds) {
		auto &[offered, until] = offered_lists_[kind];
		sets::Lists lists = deps_.sets.lists(kind);
		if (!deps_.sets.is_complete(kind) || (lists == offered && deps_.clock.now() < until))
			continue;
		if (auto signed_lists = distribution::sign_lists(kind, lists, deps_.now_ms(), private_key_)) {
			listener_.distributor.offer_lists(std::move(*signed_lists));
			offered = std::move(lists);
			until = deps_.clock.now() + lists_signature_period;
		}
	}
}

Result<crypto::SigningKey> Publisher::signing_key()
{
	auto key = records_.signing_key();
	if (key || key.error().kind != ErrorKind::not_found || deps_.cluster.raft_view().leader.empty())
		return key;
	NW_TRY(records_.create_signing_key());
	return records_.signing_key();
}

Result<> Publisher::publish_trust(const crypto::SigningKey &key)
{
	auto list = NW_TRY(read_trust_list(deps_.store));
	list.set_epoch(deps_.epoch);
	list.set_valid_until_ms(valid_until_ms_);
	list.set_control_plane_key(tls_key_);
	std::string content = list.SerializeAsString();
	if (content == trust_)
		return {};
	list.set_index(deps_.store.applied_index());
	return distribution::sign_trust_list(list, key.private_pkcs8)
		.transform([&](const v1::SignedTrustList &wire) {
			listener_.distributor.offer_trust(wire);
			trust_ = std::move(content);
		});
}

Result<> Publisher::publish()
{
	const auto key = NW_TRY(signing_key());
	auto changes = NW_TRY(records_.key_changes());
	auto directives = NW_TRY(records_.directives());
	if (records_.public_key() != key.public_key)
		return {}; // The key is being replaced, and the watch causes another call.
	if (std::exchange(private_key_, key.private_pkcs8) != key.private_pkcs8) {
		trust_.clear();
		offered_lists_.clear();
	}
	NW_TRY(publish_trust(key)); // A node still receives its own revocation.
	welcome_.set_signing_key(key.public_key);
	*welcome_.mutable_key_changes() = std::move(changes);
	*welcome_.mutable_directives() = std::move(directives);
	listener_.distributor.welcome_with(welcome_); // A revoked node must not get the offer.

	const auto now = NW_TRY(records_.published());
	// A rollback between the reads would make the revision that it ends look confirmed.
	// After a new key, the release would get the former signature.
	if (const auto again = records_.published();
	    (again && again->record.revision != now.record.revision) ||
	    records_.public_key() != key.public_key)
		return {}; // The watch causes another call.
	welcome_.set_adopts(now.adopts);
	listener_.distributor.welcome_with(welcome_);
	const auto stable = now.is_rolling_out() ? payload_of(now, now.previous, key) : SharedPayload();
	const auto newest = payload_of(now, now.record, key,
				       stable && *stable ? (*stable)->manifest().release().hash() : 0);
	if (!newest || !stable)
		return std::unexpected(newest ? stable.error() : newest.error());
	if (offer_.newest && offer_.newest->manifest().release().version() != now.record.revision) {
		warn_of_two_sources(now);
		if (offer_.audience.percent < 100 && !now.is_rolling_out())
			log::warning(text("distribution: revision ", now.record.revision, " (",
					  now.record.source,
					  ") ends the roll-out and goes to all data planes"));
	}
	// Data planes return to the previous revision by themselves if the new one is not confirmed.
	NW_TRY(secrets_.set_revisions({now.record.revision, now.is_rolling_out() ? now.previous.revision : 0,
				       now.confirmation ? now.confirmation->previous_revision : 0},
				      deps_.clock.now()));
	offer_ = {*newest, now.audience(), *stable};
	publish_lists(); // A data plane gets the members of a new scope before the policy that needs them.
	listener_.distributor.offer(offer_);
	return {};
}

Result<Publisher::SharedPayload> Publisher::payload_of(const Published &now, const PolicyRecord &record,
						       const crypto::SigningKey &key,
						       std::uint64_t stable_hash)
{
	if (record.revision == 0)
		return nullptr;
	v1::Manifest manifest;
	*manifest.mutable_release() = now.release_of(record);
	manifest.set_valid_until_ms(valid_until_ms_);
	if (now.confirmation && record.revision > now.confirmation->previous_revision) {
		manifest.set_confirm_by_ms(now.confirmation->deadline_ms);
		manifest.set_confirmed_version(now.confirmation->previous_revision);
		// The confirmation then counts as a renewal, and not as the manifest that was made before.
		manifest.set_valid_until_ms(valid_until_ms_ - 1);
	}
	for (const SharedPayload &made : {offer_.newest, offer_.stable})
		if (made && distribution::order(made->manifest().release(), manifest.release()) == 0 &&
		    made->manifest().valid_until_ms() == manifest.valid_until_ms())
			return made;
	auto document = NW_TRY(records_.document_of(record.revision));
	const LargeWork work(document.size());
	auto tables = NW_TRY(deps_.policies.with_controller(
		[&](PolicyController &controller) -> Result<PolicyController::Tables> {
			return controller.tables_of(record.revision);
		}));
	manifest.set_cluster_id(deps_.cluster_id);
	manifest.set_compiled_for(tables.format);
	manifest.set_source(record.source);
	manifest.set_stable_hash(stable_hash);
	manifest.set_policy_id(record.id);
	return distribution::sign_bundle(std::move(manifest), {std::move(document), std::move(tables.bytes)},
					 key.private_pkcs8)
		.transform([](const distribution::Bundle &bundle) {
			return std::make_shared<const distribution::Payload>(bundle);
		});
}

} // namespace neuwerk::daemon
