// Accesses the records under distribution/.
#include "controller/modes/distribution/fleet_records.h"

#include "base/json_fields.h"
#include "base/timestamps.h"
#include "policy/conversion.h"
#include "proto/message_json.h"
#include "store/records/records.h"

#include <set>

namespace neuwerk::daemon {

namespace {

// A larger document stays JSON, which is YAML too: a data plane reads that many times faster when it starts.
constexpr std::size_t block_style_limit_bytes = 256 << 10;

std::uint64_t number_in(const std::optional<state::Record> &record, std::string_view key)
{
	const auto object = record ? json_fields::object_of(record->value) : std::nullopt;
	return object ? json_fields::integer_member(*object, key).value_or(0) : 0;
}

state::Operation put_object(std::string_view key, const boost::json::object &object)
{
	return state::put(std::string(key), boost::json::serialize(object));
}

} // namespace

v1::Release Published::release_of(const PolicyRecord &other) const
{
	v1::Release made = release;
	made.set_version(other.revision);
	made.set_created_ms(parse_time_ms(other.time).value_or(0));
	return made;
}

FleetRecords::FleetRecords(state::Store &store, crypto::SealingKey sealing, std::uint64_t epoch,
			   PolicyConfig config)
    : store_(store), policies_(store), sealing_(std::move(sealing)), epoch_(epoch), config_(std::move(config))
{
}

// Reads the stage and the mark before the policy, so that neither is applied to an older policy than its own.
Result<Published> FleetRecords::published() const
{
	const auto stage = store_.get(records::key::rollout_stage),
		   mark = store_.get(records::key::rollback_mark);
	auto history = policies_.history();
	const auto head = policies_.head();
	if (!history || !head)
		return std::unexpected(history ? head.error() : history.error());
	for (const auto *read : {&stage, &mark})
		if (!*read)
			return std::unexpected(read->error());
	history->resize(2);
	Published now{.record = history->front(), .previous = history->back()};
	now.release.set_epoch(std::max(epoch_, number_in(*mark, "epoch")));
	now.release.set_rollback(number_in(*mark, "count"));
	now.adopts = number_in(*mark, "adopts") != 0;
	now.release = now.release_of(now.record);
	if (!now.record.rollout.empty() && !v1::from_json(now.record.rollout, now.plan))
		return fail(ErrorKind::corrupt,
			    text("policy revision ", now.record.revision, ": its roll-out is damaged"));
	if (number_in(*stage, "version") == now.record.revision)
		now.stage = static_cast<std::uint32_t>(number_in(*stage, "stage"));
	now.stage_revision = *stage ? (*stage)->revision : 0;
	now.confirmation = head->confirmation;
	return now;
}

Result<std::set<std::string>> FleetRecords::secrets_named_in(std::uint64_t revision) const
{
	std::set<std::string> names;
	const std::string document = revision == 0 ? "" : NW_TRY(policies_.at(revision)).document;
	if (!document.contains(R"("inject")")) // This spares the parsing of a large policy.
		return names;
	const auto fields = json_fields::object_of(document).value_or(boost::json::object());
	if (const auto *rules = json_fields::member(fields, "inject"); rules && rules->is_array())
		for (const boost::json::value &rule : rules->get_array())
			if (const auto *keys = rule.if_object())
				names.insert(json_fields::text_member(*keys, "secret").value_or(""));
	return names;
}

Result<std::string> FleetRecords::document_of(std::uint64_t revision) const
{
	if (revision == 0)
		return fail(ErrorKind::not_found, "there is no policy yet: neuwerkctl config push FILE");
	// Members of two releases must sign the same text for a revision.
	return policies_.as_stored(revision)
		.and_then([&](PolicyRecord &&record) -> Result<std::string> {
			if (record.mode == "enforce")
				return std::move(record.document);
			record.document = policy::from_stored(std::move(record.document));
			return document_of_effect(record, config_)
				.transform([&](const std::string &document) {
					return policy::to_stored(document, record.language);
				});
		})
		.and_then([](const std::string &json) {
			return json.size() > block_style_limit_bytes ? json : policy::to_yaml(json);
		});
}

std::string FleetRecords::key_of(Directive directive, std::string_view node_id)
{
	return text(directive == Directive::drain ? records::key::drained_nodes : records::key::revoked_nodes,
		    node_id);
}

Result<v1::Directives> FleetRecords::directives() const
{
	const auto drained = store_.list(records::key::drained_nodes),
		   revoked = store_.list(records::key::revoked_nodes),
		   evicted = store_.list(records::key::revoked);
	for (const auto *read : {&drained, &revoked, &evicted})
		if (!*read)
			return std::unexpected(read->error());
	const auto name_of = [](const state::Record &record) {
		return record.key.substr(record.key.rfind('/') + 1);
	};
	v1::Directives directives;
	std::set<std::string> serials;
	for (const state::Record &record : *drained)
		directives.add_drained(name_of(record));
	for (const state::Record &record : *revoked) {
		directives.add_revoked(name_of(record));
		serials.insert(record.value);
	}
	for (const state::Record &record : *evicted)
		serials.insert(name_of(record));
	serials.erase("");
	directives.mutable_revoked_serials()->Add(serials.begin(), serials.end());
	return directives;
}

Result<crypto::SigningKey> FleetRecords::signing_key() const
{
	const auto shown = store_.get(records::key::bundle_public_key),
		   sealed = store_.get(records::key::bundle_key);
	if (!shown || !sealed)
		return std::unexpected(shown ? sealed.error() : shown.error());
	if (!*shown || !*sealed)
		return fail(ErrorKind::not_found,
			    "there is no signing key yet: it is made when the cluster has a leader");
	auto public_key = crypto::from_base64((*shown)->value),
	     private_key = crypto::unseal(sealing_, (*sealed)->value);
	if (!public_key || !private_key)
		return fail(ErrorKind::corrupt,
			    "signing key: " + (public_key ? private_key : public_key).error().what);
	return crypto::SigningKey{std::move(*public_key), std::move(*private_key)};
}

std::string FleetRecords::public_key() const
{
	const auto record = store_.get(records::key::bundle_public_key).value_or(std::nullopt);
	return record ? crypto::from_base64(record->value).value_or("") : "";
}

Result<v1::KeyChanges> FleetRecords::key_changes() const
{
	v1::KeyChanges changes;
	const auto record = NW_TRY(store_.get(records::key::bundle_key_changes));
	if (record && !changes.ParseFromString(record->value))
		return fail(ErrorKind::corrupt, text("record ", record->key, ": it is damaged"));
	return changes;
}

std::vector<state::Operation> FleetRecords::put_signing_key(const crypto::SigningKey &key) const
{
	return {state::put(std::string(records::key::bundle_key), crypto::seal(sealing_, key.private_pkcs8)),
		state::put(std::string(records::key::bundle_public_key), crypto::to_base64(key.public_key))};
}

Result<std::string> FleetRecords::rotate_signing_key(state::Session &session) const
{
	const auto former_record = NW_TRY(store_.get(records::key::bundle_key));
	const auto mark = NW_TRY(store_.get(records::key::rollback_mark));
	const auto former = NW_TRY(signing_key());
	auto changes = NW_TRY(key_changes());
	crypto::SigningKey next = crypto::generate_signing_key();
	NW_TRY(distribution::add_key_change(changes, former, next.public_key));
	auto operations = put_signing_key(next);
	operations.insert(
		operations.end(),
		{state::require(std::string(records::key::bundle_key),
				former_record ? former_record->revision : 0),
		 state::require(std::string(records::key::rollback_mark), mark ? mark->revision : 0),
		 state::put(std::string(records::key::bundle_key_changes), changes.SerializeAsString()),
		 put_object(records::key::rollback_mark, {{"epoch", number_in(mark, "epoch")},
							  {"count", number_in(mark, "count") + 1},
							  {"adopts", number_in(mark, "adopts")}})});
	NW_TRY(session.write(std::move(operations)));
	return std::move(next.public_key);
}

Result<> FleetRecords::create_signing_key()
{
	auto operations = put_signing_key(crypto::generate_signing_key());
	operations.push_back(state::require(std::string(records::key::bundle_key), 0));
	const auto written = store_.write({std::move(operations), "neuwerkd"});
	return written || written.error().kind == ErrorKind::conflict ? Result<>()
								      : std::unexpected(written.error());
}

Result<> FleetRecords::advance(const Published &from)
{
	const std::string_view key = records::key::rollout_stage;
	return store_
		.write({.operations = {state::require(std::string(key), from.stage_revision),
				       put_object(key, {{"version", from.record.revision},
							{"stage", from.stage + 1}})},
			.actor = "neuwerkd"})
		.transform([](state::Index) {});
}

Result<> FleetRecords::overrule(state::Session &session, const v1::Fleet &fleet,
				std::uint64_t adoption_s) const
{
	constexpr std::uint64_t plausible_lead = 1'000; // so that no report can exhaust the numbers
	const auto now = NW_TRY(published());
	std::uint64_t epoch = std::max(now.release.epoch(), adoption_s), count = now.release.rollback();
	for (const v1::FleetNode &node : fleet.nodes()) {
		const v1::Release &has = node.report().release();
		epoch = std::clamp(has.epoch(), epoch, std::uint64_t{INT64_MAX});
		count = std::clamp(has.rollback(), count, now.release.rollback() + plausible_lead);
	}
	return session
		.write({put_object(records::key::rollback_mark,
				   {{"epoch", epoch},
				    {"count", count + 1},
				    {"adopts", now.adopts || adoption_s != 0 ? 1 : 0}})})
		.transform([](state::Index) {});
}

} // namespace neuwerk::daemon
