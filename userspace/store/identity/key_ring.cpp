// The signing keys in the Store.
#include "store/identity/key_ring.h"

#include "base/error_cause.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/account_book.h"
#include "store/records/records.h"

#include <utility>

namespace neuwerk::identity {

namespace {

constexpr const char *own_actor = "neuwerkd";

KeyInfo info_of(const Key &key, const KeySet &keys)
{
	return {key.kid, key.public_key, key.created_at, !key.retired, key.kid == keys.active_kid};
}

Result<StoredKeySet> keyset_of(const Result<std::optional<state::Record>> &record)
{
	if (!record)
		return fail(ErrorKind::unavailable, text("api auth keyset: ", record.error().what),
			    ErrorCause::unusable_keyset);
	if (!*record)
		return fail(ErrorKind::unavailable, "missing api auth keyset", ErrorCause::unusable_keyset);
	auto keys = parse_keyset((*record)->value);
	if (!keys)
		return std::unexpected(std::move(keys.error()));
	return StoredKeySet{std::move(*keys), (*record)->revision};
}

} // namespace

KeyRing::KeyRing(state::Store &store, crypto::SealingKey sealing, WallClock now_ms)
    : store_(store), sealing_(std::move(sealing)), now_ms_(std::move(now_ms))
{
}

Result<StoredKeySet> load_keyset(const state::Store &store)
{
	return keyset_of(store.get(records::key::signing_keys));
}

Result<StoredKeySet> load_keyset(const state::Session &session)
{
	return keyset_of(session.get(records::key::signing_keys));
}

Result<> KeyRing::prepare()
{
	const auto present = store_.get(records::key::signing_keys);
	if (!present)
		return std::unexpected(present.error());
	if (!*present) {
		KeySet keys;
		if (auto added = rotate_to(keys, create_key(sealing_, format_time(now_ms_()))); !added)
			return added;
		const std::string key(records::key::signing_keys);
		const auto written =
			store_.write({{state::require(key, 0), state::put(key, to_json(keys))}, own_actor});
		if (!written && written.error().kind != ErrorKind::conflict)
			return std::unexpected(written.error());
	}
	const auto stored = load_keyset(store_);
	if (!stored)
		return std::unexpected(stored.error());
	// Tokens that exist still verify; only new ones need the private key, or a rotation.
	const Key *active = stored->keys.find(stored->keys.active_kid);
	if (!active->sealed_private.empty())
		if (const auto opened = crypto::unseal(sealing_, active->sealed_private); !opened)
			log::error(text("identity: signing key ", active->kid, ": ", opened.error().what,
					": no token can be minted before `neuwerkctl auth key rotate`"));
	return {};
}

Result<SignedToken> KeyRing::sign(const Claims &claims, const std::optional<std::string> &kid) const
{
	const auto stored = load_keyset(store_);
	if (!stored)
		return std::unexpected(stored.error());
	const Key *key = stored->keys.find(kid.value_or(stored->keys.active_kid));
	if (!key)
		return fail(ErrorKind::not_found, "signing key not found");
	if (key->retired)
		return fail(ErrorKind::invalid_argument, "signing key is retired");
	if (key->sealed_private.empty())
		return fail(ErrorKind::invalid_argument, "signing key missing private material");
	const auto private_pkcs8 = crypto::unseal(sealing_, key->sealed_private);
	if (!private_pkcs8)
		return fail(private_pkcs8.error().kind,
			    text("signing key ", key->kid, ": ", private_pkcs8.error().what));
	auto printed = print_token(claims, key->kid, *private_pkcs8);
	if (!printed)
		return std::unexpected(std::move(printed.error()));
	return SignedToken{std::move(*printed), key->kid};
}

Result<> KeyRing::change_keyset(state::Session &session, const KeyChange &change)
{
	const std::string key(records::key::signing_keys);
	const auto attempt = [&]() -> Result<std::optional<bool>> {
		auto stored = load_keyset(session);
		if (!stored)
			return std::unexpected(std::move(stored.error()));
		if (Result<> changed = change(stored->keys); !changed)
			return std::unexpected(std::move(changed.error()));
		return state::unless_lost(session.write({state::require(key, stored->revision),
							 state::put(key, to_json(stored->keys))}),
					  true);
	};
	return state::until_done("signing keys", attempt);
}

Result<std::vector<KeyInfo>> KeyRing::keys() const
{
	const auto stored = load_keyset(store_);
	if (!stored)
		return std::unexpected(stored.error());
	std::vector<KeyInfo> out;
	for (const auto &key : stored->keys.keys)
		out.push_back(info_of(key, stored->keys));
	return out;
}

Result<KeyInfo> KeyRing::rotate(state::Session &session)
{
	const Key key = create_key(sealing_, format_time(now_ms_()));
	const auto rotated = change_keyset(session, [&](KeySet &keys) { return rotate_to(keys, key); });
	if (!rotated)
		return std::unexpected(rotated.error());
	return KeyInfo{key.kid, key.public_key, key.created_at, true, true};
}

Result<> KeyRing::retire(const std::string &kid, state::Session &session)
{
	return change_keyset(session, [&](KeySet &keys) { return identity::retire(keys, kid); });
}

} // namespace neuwerk::identity
