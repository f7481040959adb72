// Publishes what other members need to verify this node's tokens, and verifies theirs.
#include "features/sessions/peer_tokens.h"

#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "store/identity/account_records.h"
#include "store/identity/token.h"
#include "store/records/records.h"
#include "features/sessions/revocation_kinds.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr std::string_view key_entry = "key/";     // The kid follows. The value is that of bound_to().
constexpr std::string_view token_entry = "token/"; // The jti follows. The value is the role.
constexpr Duration publish_tick = 1s, publish_check_period = 30s, publish_renewal_period = 1h;

constexpr std::size_t signing_key_bytes = 32;

// Appends the ids of the shared keys to a public signing key.
std::string bound_to(const std::vector<fabric::KeyId> &ring, const std::string &key, std::string value)
{
	if (key.starts_with(key_entry) && !value.empty())
		for (const fabric::KeyId id : ring)
			value += ' ' + fabric::name_of_key(id);
	return value;
}

std::optional<std::map<std::string, std::string>> read_token_entries(const state::Store &store)
{
	const auto record = store.get(records::key::signing_keys).value_or(std::nullopt);
	const auto keys = identity::parse_keyset(record ? record->value : "");
	const auto tokens = store.list(records::key::tokens),
		   accounts = store.list(identity::account_key(""));
	if (!keys || !tokens || !accounts)
		return std::nullopt;
	std::map<std::string, std::string> entries;
	for (const identity::Key &key : keys->keys)
		entries[text(key_entry, key.kid)] = key.retired ? "" : key.public_key;
	std::map<std::string, identity::Role> roles;
	for (const state::Record &each : *accounts)
		if (const auto read = identity::account_of(each); read && read->account.enabled)
			roles[read->account.id] = read->account.role;
	for (const state::Record &each : *tokens)
		if (const auto read = identity::token_of(each)) {
			const identity::TokenMeta &token = read->meta;
			const auto allowed = roles.find(token.service_account_id);
			const bool is_valid =
				!token.revoked_at && allowed != roles.end() && token.role <= allowed->second;
			entries[text(token_entry, token.id)] = is_valid ? name(token.role) : "";
		}
	return entries;
}

} // namespace

void PeerTokens::start(state::Store &store)
{
	if (config_.session_fabric.empty() || config_.session_fabric == config_.records_fabric)
		return;
	watch_ = store.watch(std::string(records::key::authentication),
			     [changes = changes_](const std::vector<state::Change> &written) {
				     const std::lock_guard lock(changes->mutex);
				     for (const state::Change &change : written)
					     changes->count +=
						     change.key.starts_with(records::key::token_uses) ||
								     change.key.starts_with(
									     records::key::revocations)
							     ? 0
							     : 1;
				     changes->happened.notify_all();
			     });
	const std::lock_guard lock(mutex_);
	store_ = &store;
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void PeerTokens::stop()
{
	watch_.reset();
	thread_ = {};
}

// Members that share their records have the same signing keys.
bool PeerTokens::is_active() const
{
	return !config_.session_fabric.empty() && config_.session_fabric != config_.records_fabric &&
	       links_.find(config_.session_fabric)
		       .transform([](const Link *link) { return link->trust().accepts_key_holders(); })
		       .value_or(false);
}

std::shared_ptr<const PeerTokens::Entries> PeerTokens::own_entries()
{
	const std::lock_guard lock(mutex_);
	if (const std::uint64_t count = changes_->count; store_ && count != entries_change_count_) {
		auto read = read_token_entries(*store_);
		if (!read)
			return nullptr;
		entries_ = std::make_shared<const Entries>(std::move(*read));
		entries_change_count_ = count;
	}
	return entries_;
}

std::optional<std::string> PeerTokens::own_entry(const std::string &key)
{
	const auto entries = is_active() ? own_entries() : nullptr;
	if (!entries || !entries->contains(key) || entries->at(key).empty())
		return std::nullopt;
	return bound_to(read_ring(), key, entries->at(key));
}

bool PeerTokens::is_withdrawn(const std::string &key) const
{
	const std::int64_t now_ms = log_.now_ms();
	return log_.read([&](const Restrictions &all) {
		return all.find_active(topic::token, key, now_ms) != nullptr;
	});
}

std::vector<fabric::KeyId> PeerTokens::read_ring() const
{
	const auto members = links_.find(config_.session_fabric)
				     .transform(&Link::members)
				     .value_or(std::vector<fabric::Member>());
	const std::lock_guard lock(mutex_);
	return ring_ = members.empty() ? std::vector<fabric::KeyId>() : members.front().key_ids;
}

bool PeerTokens::shares_a_key(std::string_view entry) const
{
	const auto is_listed = [&](fabric::KeyId id) {
		return entry.find(fabric::name_of_key(id), signing_key_bytes) != std::string_view::npos;
	};
	if (const std::lock_guard lock(mutex_); std::ranges::any_of(ring_, is_listed))
		return true;
	return std::ranges::any_of(read_ring(), is_listed);
}

bool PeerTokens::publish(bool renews)
{
	const std::lock_guard publishing(publish_mutex_);
	const auto entries = is_active() ? own_entries() : nullptr;
	if (!entries)
		return false;
	const auto ring = read_ring();
	std::vector<std::string> withdrawn;
	const auto write = [&](fabric::Fabric &own) {
		Result<> written;
		for (const auto &[key, plain] : *entries) {
			const std::string value = bound_to(ring, key, plain);
			const bool differs = own.get(session_map, key).value_or("") != value;
			if (value.empty() && (differs || key.starts_with(key_entry)))
				withdrawn.push_back(key);
			if (written && (differs || (renews && !value.empty())))
				written = value.empty()
						  ? own.erase(session_map, key)
						  : own.put(session_map, key, value, fabric::event_retention);
		}
		own.push();
		return written;
	};
	// An outdated entry can still arrive while the node catches up.
	const bool is_caught_up = !links_.is_catching_up();
	const auto written = links_.call(config_.session_fabric, write);
	// A revocation is durable, and it also reaches a member whose clock is wrong.
	const std::int64_t now_ms = log_.now_ms();
	for (const std::string &key : withdrawn)
		if (!is_withdrawn(key))
			(void)events_.broadcast(
				{{std::string(topic::token), key, 0, now_ms,
				  key.starts_with(key_entry) ? never_ms : now_ms + retention_ms, "neuwerkd"}},
				config_.session_fabric);
	return written && is_caught_up;
}

bool PeerTokens::deliver_changes()
{
	changes_->count++; // The watch may not have run yet.
	(void)publish(false);
	EmittedEvent probe{{}, {config_.session_fabric}};
	events_.await_delivery(probe);
	return probe.has_reached_peer;
}

void PeerTokens::run(const std::stop_token &stop)
{
	std::pair<std::uint64_t, std::vector<fabric::KeyId>> published;
	for (Instant check_due, renewal_due; !stop.stop_requested();) {
		const std::pair current(changes_->count.load(), read_ring());
		const Instant now = std::chrono::steady_clock::now();
		if ((current != published || now >= check_due) && publish(now >= renewal_due)) {
			published = current;
			check_due = now + publish_check_period;
			renewal_due = now >= renewal_due ? now + publish_renewal_period : renewal_due;
		}
		std::unique_lock lock(changes_->mutex);
		changes_->happened.wait_for(lock, stop, publish_tick,
					    [&] { return changes_->count != current.first; });
	}
}

Result<identity::Subject> PeerTokens::verify(std::string_view token, std::int64_t now_ms,
					     const LookUp &look_up) const
{
	const auto parsed = NW_TRY(identity::parse_token(token));
	const std::string key = text(key_entry, parsed.kid);
	identity::KeySet keys;
	if (is_withdrawn(key))
		keys.keys.push_back({.kid = parsed.kid, .retired = true});
	else if (const auto public_key = look_up(key); public_key && shares_a_key(*public_key))
		keys.keys.push_back({parsed.kid, public_key->substr(0, signing_key_bytes)});
	else if (!public_key && public_key.error().kind != ErrorKind::unauthenticated)
		return std::unexpected(public_key.error());
	const identity::Claims &claims = parsed.claims;
	NW_TRY(identity::check_token(parsed, keys));
	NW_TRY(identity::check_times(claims, now_ms / 1000));
	identity::Subject subject{claims.subject, claims.service_account, claims.expires_s,
				  claims.roles,   claims.token_id,        claims.issued_s};
	if (!claims.service_account)
		return subject;
	const std::string entry = text(token_entry, claims.token_id);
	const auto role = is_withdrawn(entry) ? fail(ErrorKind::unauthenticated, "") : look_up(entry);
	if (!role)
		return fail(role.error().kind, role.error().kind == ErrorKind::unauthenticated
						       ? "token revoked"
						       : role.error().what);
	subject.roles = {*role};
	return subject;
}

} // namespace neuwerk::daemon
