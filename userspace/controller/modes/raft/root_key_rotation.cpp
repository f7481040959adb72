// Plans and commits the transactions of a root key rotation.
#include "controller/modes/raft/root_key_rotation.h"

#include "api/handling/handling.h"
#include "base/crypto/seal.h"
#include "base/json_fields.h"
#include "base/log.h"
#include "store/records/records.h"
#include "store/records/secret_record.h"
#include "store/state/feature_level.h"
#include "store/state/session.h"

#include <future>
#include <map>

namespace neuwerk::daemon {

namespace {

namespace key = records::key;
using Operations = std::vector<state::Operation>;

constexpr std::size_t batch_operation_count = 512;
constexpr std::string_view rotation_schema = R"({"type": "object", "properties": {
"resealed": {"type": "integer", "description": "the number of records that were encrypted again"},
"dropped_tokens": {"type": "array", "items": {"type": "string"}, "description": "bootstrap tokens that open no new backup"}}})";

void append(Operations &all, Operations more)
{
	std::ranges::move(more, std::back_inserter(all));
}

Operations replacement_of(const state::Record &record, std::string value)
{
	return {state::require(record.key, record.revision), state::put(record.key, std::move(value))};
}

// Each node of a leaderless cluster has its own key, so these writes bypass the replication. Returns false
// after a conflict.
Result<bool> commit(state::Store &store, Operations operations, const std::string &actor)
{
	const auto done = std::make_shared<std::promise<Result<state::Index>>>();
	store.commit({std::move(operations), actor},
		     [done](Result<state::Index> result) { done->set_value(std::move(result)); });
	return state::unless_lost(done->get_future().get(), true).transform([](std::optional<bool> won) {
		return won.has_value();
	});
}

// A join and a CA rotation require the revision of ca/cert, so none that has read the former key commits.
Result<Operations> plan_cluster_ca(const state::Store &store, const cluster::RootKey &former,
				   const cluster::RootKey &next)
{
	Operations plan;
	if (const auto certificate = NW_TRY(store.get(key::ca_certificate)))
		plan = replacement_of(*certificate, certificate->value);
	for (const std::string_view name : {key::ca_key, key::ca_next_key})
		if (const auto record = NW_TRY(store.get(name))) {
			std::string secret = NW_TRY(cluster::open_record(former, *record));
			append(plan, cluster::put_sealed(next, name, record->revision, secret));
			crypto::wipe(secret);
		}
	return plan;
}

Result<Operations> plan_member_copies(const state::Store &store, const cluster::RootKey &next)
{
	Operations plan;
	const auto copies = NW_TRY(store.list(key::node_root_keys));
	for (const state::Record &copy : copies) {
		const std::string node_id = copy.key.substr(key::node_root_keys.size());
		const auto record = NW_TRY(store.get(cluster::node_key(node_id)));
		if (!record)
			return fail(ErrorKind::corrupt, text("record ", copy.key, ": its node is unknown"));
		const auto node = NW_TRY(cluster::node_record_of(*record));
		append(plan, replacement_of(copy, NW_TRY(cluster::root_key_for_node(next, node_id,
										    node.public_key))));
	}
	return plan;
}

// A token that the operator has not sealed gets no copy.
Result<Operations> plan_token_copies(const state::Store &store, const cluster::RootKey &next,
				     const std::optional<cluster::BootstrapTokens> &tokens,
				     std::vector<std::string> &dropped_kids)
{
	Operations plan;
	dropped_kids.clear();
	const auto copies = NW_TRY(store.list(key::token_root_keys));
	for (const state::Record &copy : copies) {
		const std::string kid = copy.key.substr(key::token_root_keys.size());
		const cluster::BootstrapToken *token = tokens ? tokens->find(kid) : nullptr;
		if (token && token->may_enrol(cluster::Role::voter)) {
			append(plan, replacement_of(copy, cluster::root_key_for_token(next, *token)));
		} else {
			append(plan, {state::require(copy.key, copy.revision), state::erase(copy.key)});
			dropped_kids.push_back(kid);
		}
	}
	if (tokens && !copies.empty() && dropped_kids.size() == copies.size())
		return fail(
			ErrorKind::conflict,
			"root key: no sealed bootstrap token is in the leader's token file, so no new backup "
			"could be restored: run `neuwerkctl cluster token reseal` first");
	return plan;
}

// A member that has joined just before the switch has a copy of the former key.
Result<> repair_late_copies(state::Store &store, const cluster::RootKey &next, state::Index planned_at,
			    const std::string &actor)
{
	return state::until_done("root key", [&]() -> Result<std::optional<bool>> {
		const auto copies = NW_TRY(store.list(key::node_root_keys));
		const auto former = NW_TRY(store.get(key::former_root_keys));
		const auto is_late = [&](const state::Record &copy) {
			return former && copy.changed_index > planned_at &&
			       copy.changed_index < former->changed_index;
		};
		if (std::ranges::none_of(copies, is_late) ||
		    NW_TRY(commit(store, NW_TRY(plan_member_copies(store, next)), actor)))
			return true;
		return std::nullopt;
	});
}

Result<> switch_key(state::Store &store, RootKeys &keys,
		    const std::optional<cluster::BootstrapTokens> &tokens, const std::string &actor,
		    std::vector<std::string> &dropped_kids)
{
	const std::string secret = NW_TRY(keys.prepare_next());
	const auto next = NW_TRY(cluster::RootKey::of(secret));
	const state::Index planned_at = store.applied_index();
	NW_TRY(state::until_done("root key", [&]() -> Result<std::optional<bool>> {
		const auto record = NW_TRY(store.get(key::former_root_keys));
		const std::vector<std::string> secrets = keys.sealing().secrets();
		if (secrets.front() == secret)
			return true; // An earlier attempt has committed it.
		Operations plan = replacement_of(
			record.value_or(state::Record{.key = std::string(key::former_root_keys)}),
			keys.record_of(secrets, secret));
		append(plan,
		       NW_TRY(plan_cluster_ca(store, NW_TRY(cluster::RootKey::of(secrets.front())), next)));
		append(plan, NW_TRY(plan_member_copies(store, next)));
		append(plan, NW_TRY(plan_token_copies(store, next, tokens, dropped_kids)));
		return NW_TRY(commit(store, std::move(plan), actor)) ? std::optional(true) : std::nullopt;
	}));
	return repair_late_copies(store, next, planned_at, actor);
}

// A leaderless node also keeps a record in each of its versions. These copies must stay equal to it.
using RecordsAndCopies = std::map<std::string, std::vector<state::Record>>;

// Saved replies are left out, because they expire by the time of their last change.
bool may_have_secrets(std::string_view name)
{
	return name.contains('/') && !name.starts_with(key::policy) && !name.starts_with(key::feed_parts) &&
	       !name.starts_with(key::answers) && !name.starts_with(key::leaderless_versions) &&
	       name != key::former_root_keys;
}

Result<RecordsAndCopies> records_with_secrets(const state::Store &store)
{
	RecordsAndCopies found;
	for (const records::Kind &kind : records::kinds) {
		if (!may_have_secrets(kind.key))
			continue;
		auto listed = NW_TRY(store.list(kind.key));
		for (state::Record &record : listed) {
			const bool is_copy = kind.key == key::leaderless_contents;
			const std::string name =
				is_copy ? record.key.substr(record.key.find('/', kind.key.size()) + 1)
					: record.key;
			if (may_have_secrets(name) && record.value.contains("ciphertext"))
				found[name].push_back(std::move(record)); // The kinds list the copies last.
		}
	}
	return found;
}

Operations plan_resealing(const std::vector<state::Record> &equals, const crypto::SealingKey &sealing)
{
	const crypto::SealingKey current{sealing.kid, sealing.secrets().front()};
	std::map<std::string, std::string> resealed;
	Operations plan;
	for (const state::Record &record : equals) {
		const auto replace = [&](const std::string &envelope) -> std::optional<std::string> {
			const auto secret = crypto::unseal(sealing, envelope);
			if (!secret || crypto::unseal(current, envelope))
				return std::nullopt;
			std::string fresh = crypto::seal(current, *secret);
			if (record.key.starts_with(key::secrets))
				fresh = records::with_written_ms(
					fresh, records::written_ms(envelope, record.changed_ms));
			return resealed.try_emplace(envelope, std::move(fresh)).first->second;
		};
		if (std::string value = crypto::replace_envelopes(record.value, replace);
		    value != record.value)
			append(plan, replacement_of(record, std::move(value)));
	}
	return plan;
}

// Repeats until no record needs a former key. Returns the number of records that it has changed.
Result<std::size_t> reseal_records(state::Store &store, const crypto::SealingKey &sealing,
				   const std::string &actor)
{
	std::size_t count = 0;
	return state::optimistically("root key", [&]() -> Result<std::optional<std::size_t>> {
		const RecordsAndCopies all = NW_TRY(records_with_secrets(store));
		Operations batch;
		std::size_t batch_count = 0;
		for (auto next = all.begin(); next != all.end() && batch.size() < batch_operation_count;
		     ++next) {
			Operations plan = plan_resealing(next->second, sealing);
			batch_count += plan.empty() ? 0 : 1;
			append(batch, std::move(plan));
		}
		if (batch.empty())
			return count;
		count += NW_TRY(commit(store, std::move(batch), actor)) ? batch_count : 0;
		return std::nullopt;
	});
}

} // namespace

Result<RootKeyRotation> rotate_root_key(state::Store &store, RootKeys &keys,
					const std::optional<cluster::BootstrapTokens> &tokens,
					const std::string &actor)
{
	NW_TRY(state::require_level(store, state::key_rotation_level, "a new root key"));
	NW_TRY(store.read_barrier());
	RootKeyRotation done;
	NW_TRY(switch_key(store, keys, tokens, actor, done.dropped_kids));
	log::info(text("root key: replaced by ", actor));
	const auto count = reseal_records(store, keys.sealing(), actor);
	if (!count)
		return fail(count.error().kind,
			    text("the root key is replaced, but the former one still opens some secrets: ",
				 count.error().what, ": repeat the command"));
	done.resealed_count = *count;
	return done;
}

api::Route root_key_route(RotateRootKey rotate)
{
	const auto handle = [rotate = std::move(rotate)](const api::Call &call) {
		const auto done = rotate(call.subject.sub);
		if (!done)
			return api::error_response(done.error());
		return api::Response{
			.body = boost::json::serialize(boost::json::object{
				{"resealed", done->resealed_count},
				{"dropped_tokens", boost::json::value_from(done->dropped_kids)}})};
	};
	return {.method = api::Method::post,
		.path = "/api/v1/local/root-key/rotate",
		.access = api::Access::local,
		.reads = api::Reads::no_body,
		.placement = api::Placement::leader,
		.documentation = {.tag = "Auth",
				  .summary = "Replace the root key, and encrypt the stored secrets again",
				  .response = rotation_schema},
		.handle = handle};
}

} // namespace neuwerk::daemon
