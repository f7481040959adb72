// Builds a trust list on the control plane, and checks tokens against it on a data plane.
#include "controller/modes/distribution/trust_records.h"

#include "base/json_fields.h"
#include "store/identity/account_records.h"
#include "store/identity/token.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

// `visit` gets the part of the key after the prefix, and the record.
Result<> for_each_record(const state::Store &store, std::string_view prefix,
			 const std::function<void(const std::string &, const state::Record &)> &visit)
{
	return store.list(prefix).transform([&](const std::vector<state::Record> &found) {
		for (const state::Record &record : found)
			visit(record.key.substr(prefix.size()), record);
	});
}

Result<> add_token_keys(const state::Store &store, v1::TrustList &list)
{
	return store.get(records::key::signing_keys)
		.transform([&](const std::optional<state::Record> &record) {
			const auto keys = identity::parse_keyset(record ? record->value : "")
						  .value_or(identity::KeySet());
			for (const identity::Key &key : keys.keys) {
				if (key.retired)
					continue;
				auto &entry = *list.add_token_keys();
				entry.set_kid(key.kid);
				entry.set_public_key(key.public_key);
			}
		});
}

// The list names the usable tokens, because the store eventually deletes revoked ones.
Result<> add_account_tokens(const state::Store &store, v1::TrustList &list)
{
	std::map<std::string, identity::Role> enabled;
	const auto add_account = [&](const std::string &id, const state::Record &record) {
		if (const auto read = identity::account_of(record); read && read->account.enabled)
			enabled[id] = read->account.role;
	};
	const auto add_token = [&](const std::string &id, const state::Record &record) {
		const auto read = identity::token_of(record);
		const auto account = read ? enabled.find(read->meta.service_account_id) : enabled.end();
		if (account != enabled.end() && !read->meta.revoked_at && read->meta.role <= account->second)
			list.add_account_tokens(distribution::hash_of(id));
	};
	NW_TRY(for_each_record(store, records::key::accounts, add_account));
	return for_each_record(store, records::key::tokens, add_token);
}

Result<> add_revocations(const state::Store &store, v1::TrustList &list)
{
	const auto add_credential = [&](const std::string &name, const state::Record &record) {
		const std::uint64_t subject = distribution::hash_of(name.substr(name.find('/') + 1));
		if (name.starts_with("token/")) {
			list.add_revoked_tokens(subject);
		} else if (name.starts_with("user/")) {
			auto &user = *list.add_disabled_users();
			user.set_subject(subject);
			user.set_since_s(json_fields::Reader(record.value, name).number("since_ms") / 1000);
		}
	};
	const auto add_node = [&](const std::string &id, const state::Record &record) {
		auto &node = *list.add_revoked_nodes();
		node.set_node_id(id);
		node.set_serial(record.value);
		node.set_since_ms(record.changed_ms);
	};
	NW_TRY(for_each_record(store, records::key::revocations, add_credential));
	return for_each_record(store, records::key::revoked_nodes, add_node);
}

Result<> check_not_revoked(const v1::TrustList &list, const identity::Claims &claims)
{
	const std::uint64_t id = distribution::hash_of(claims.token_id),
			    subject = distribution::hash_of(claims.subject),
			    provider = distribution::hash_of(identity::provider_subject_of(claims.subject));
	if (std::ranges::count(list.revoked_tokens(), id) != 0 ||
	    (claims.service_account && std::ranges::count(list.account_tokens(), id) == 0))
		return fail(ErrorKind::unauthenticated, "token revoked");
	for (const auto &user : list.disabled_users())
		if ((user.subject() == subject || user.subject() == provider) &&
		    claims.issued_s <= user.since_s())
			return fail(ErrorKind::unauthenticated, "user disabled");
	return {};
}

} // namespace

Result<v1::TrustList> read_trust_list(const state::Store &store)
{
	v1::TrustList list;
	for (const auto add : {add_token_keys, add_account_tokens, add_revocations})
		NW_TRY(add(store, list));
	return list;
}

Result<std::vector<std::string>> restore_revocations(state::Store &store, const v1::TrustList &earlier)
{
	std::vector<std::string> restored;
	for (const auto &node : earlier.revoked_nodes()) {
		const std::string key = text(records::key::revoked_nodes, node.node_id());
		const std::string undo_key = text(records::key::readmitted_nodes, node.node_id());
		const auto revoked = store.get(key), undone = store.get(undo_key);
		if (!revoked || !undone)
			return std::unexpected(revoked ? undone.error() : revoked.error());
		if (*revoked || (*undone && (*undone)->changed_ms >= node.since_ms()))
			continue;
		NW_TRY(store.write({{state::require(undo_key, *undone ? (*undone)->revision : 0),
				     state::put(key, node.serial())},
				    "neuwerkd"}));
		restored.push_back(node.node_id());
	}
	return restored;
}

Result<identity::Subject> check_control_plane_token(const v1::TrustList &list, std::string_view token,
						    std::int64_t now_ms)
{
	identity::KeySet keys;
	for (const auto &key : list.token_keys())
		keys.keys.push_back({.kid = key.kid(), .public_key = key.public_key()});
	const auto parsed = identity::parse_token(token);
	if (!parsed || !keys.find(parsed->kid))
		return fail(ErrorKind::not_found, "not a token of the control plane");
	if (now_ms > list.valid_until_ms())
		return fail(ErrorKind::unauthenticated, "the control plane's list of tokens has expired on "
							"this node: use a token of this node");
	const identity::Claims &claims = parsed->claims;
	NW_TRY(identity::check_token(*parsed, keys));
	NW_TRY(identity::check_times(claims, now_ms / 1000));
	NW_TRY(check_not_revoked(list, claims));
	return identity::Subject{
		.sub = claims.subject, .token_id = claims.token_id, .issued_s = claims.issued_s};
}

} // namespace neuwerk::daemon
