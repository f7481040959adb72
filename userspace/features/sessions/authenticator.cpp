// Creates, finds and ends stored sessions.
#include "features/sessions/authenticator.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "base/crypto/seal.h"
#include "cluster/fabric/keys.h"
#include "store/identity/token.h"
#include "features/sessions/revocation_kinds.h"

#include <charconv>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// A cookie consists of this prefix, the id of the node that created it, a dot and a secret. A node has the
// same id in all fabrics, unless its configuration names several node keys.
constexpr std::string_view session_mark = "s1.";
constexpr std::string_view routed_mark = "r1."; // The secret is the token itself.
constexpr std::size_t secret_bytes = 32, nonce_bytes = 12;
constexpr Duration fetch_timeout = 1s;
constexpr std::size_t fetching_limit_count = 16, asked_peer_count = 2;

std::optional<fabric::NodeId> owner_of(std::string_view cookie, std::string_view mark = session_mark)
{
	fabric::NodeId owner = 0;
	if (!cookie.starts_with(mark) ||
	    std::from_chars(cookie.begin() + mark.size(), cookie.end(), owner, 16).ec != std::errc())
		return std::nullopt;
	return owner;
}

std::string_view without_issuer(std::string_view cookie)
{
	return owner_of(cookie, routed_mark) ? cookie.substr(cookie.find('.', routed_mark.size()) + 1)
					     : cookie;
}

// A login carries new credentials, which must not follow an old cookie to another member.
bool needs_session(std::string_view path)
{
	return (path.starts_with("/api/") || path.starts_with("/cluster/")) && !path.ends_with("-login") &&
	       !path.starts_with("/api/v1/auth/sso/");
}

std::string key_in_map(std::string_view cookie)
{
	return crypto::to_hex(crypto::sha256(cookie));
}

// Each key encrypts only one value, so a constant nonce is safe.
std::string sealing_key_of(std::string_view cookie)
{
	return crypto::hkdf_sha256("", cookie, "neuwerk fabric 1 session", secret_bytes);
}

std::string_view presented_by(const api::Request &request)
{
	return identity::presented_token({request.header("authorization"), request.header("cookie")})
		.value_or("");
}

std::unexpected<Error> no_session()
{
	return fail(ErrorKind::unauthenticated, "session ended");
}

} // namespace

Authenticator::Authenticator(const GossipConfig &config, Links &links, DirectMessages &messages,
			     EventLog &log, FabricEvents &events, identity::WallClock token_now_ms)
    : config_(config), links_(links), messages_(messages), log_(log), events_(events),
      token_now_ms_(std::move(token_now_ms)), peer_tokens_(config, links, log, events)
{
	const auto handle_lookup = [this](Link &link, fabric::NodeId,
					  const DirectMessages::Message &message) {
		const std::string &key = message.session();
		const auto entry = link.config().name == config_.session_fabric ? peer_tokens_.own_entry(key)
										: std::nullopt;
		return DirectMessages::response_of(entry ? *entry : link.call([&](fabric::Fabric &own) {
			return own.get(session_map, key);
		}));
	};
	links.add_map(config.session_fabric, {.name = std::string(session_map), .is_secret = true});
	messages.add_handler(DirectMessages::Message::kSession, handle_lookup);
}

Result<identity::Subject> Authenticator::authenticate(identity::Identity &identity,
						      const identity::Credentials &credentials)
{
	const std::string_view written = identity::presented_token(credentials).value_or("");
	const std::string_view presented = config_.session_fabric.empty() ? "" : written;
	const auto by_token = [&](const std::string &token) {
		return or_of_peer(identity.authenticate({"Bearer " + token, std::nullopt}, admission()),
				  token);
	};
	auto subject = owner_of(presented) ? token_of(presented).and_then(by_token)
		       : owner_of(written, routed_mark)
			       ? by_token(std::string(without_issuer(written)))
			       : or_of_peer(identity.authenticate(credentials, admission()), presented);
	NW_TRY(subject ? admit(*subject) : Result<>());
	return subject;
}

Result<identity::Subject> Authenticator::check_token(identity::Identity &identity, std::string_view token)
{
	return or_of_peer(identity.check_token(token, admission()), token);
}

identity::Identity::IsAdmitted Authenticator::admission() const
{
	return [this](const identity::Subject &subject) { return admit(subject).has_value(); };
}

Result<identity::Subject> Authenticator::or_of_peer(Result<identity::Subject> local, std::string_view token)
{
	if (local || local.error().cause != ErrorCause::unknown_signing_key || !peer_tokens_.is_active())
		return local;
	links_.await_catching_up();
	return peer_tokens_.verify(token, token_now_ms_(),
				   [this](const std::string &key) { return look_up(key, 0); });
}

// A date far in the future comes from a wrong clock. It must not lock the user out until then.
std::int64_t Authenticator::start_of(const Restriction &user, std::int64_t now_ms) const
{
	if (user.since_ms <= now_ms + retention_ms)
		return user.since_ms;
	if (first_seen_ms_.size() >= Restrictions::limit_count)
		first_seen_ms_.clear();
	return first_seen_ms_.try_emplace(user.since_ms, now_ms + identity::clock_skew_s * 1000)
		.first->second;
}

Result<> Authenticator::admit(const identity::Subject &subject) const
{
	links_.await_catching_up();
	// Tokens are dated by another clock than revocations. A difference must not shorten a revocation.
	const std::int64_t token_now_ms = token_now_ms_(), now_ms = log_.now_ms();
	const std::int64_t lead_ms = std::max<std::int64_t>(token_now_ms - now_ms, 0);
	return log_.read([&](const Restrictions &all) -> Result<> {
		const auto is_revoked = [&](const std::string &id) {
			return all.find_active(topic::token, id, std::min(now_ms, token_now_ms)) != nullptr;
		};
		const auto is_disabled = [&](const std::string &sub, std::int64_t issued_s) {
			const Restriction *user = all.find_active(topic::user, sub, now_ms);
			return user && issued_s <= (start_of(*user, now_ms) + lead_ms) / 1000;
		};
		if (is_revoked(subject.token_id))
			return fail(ErrorKind::unauthenticated, "token revoked");
		if (is_disabled(subject.sub, subject.issued_s) ||
		    is_disabled(std::string(identity::provider_subject_of(subject.sub)), subject.issued_s))
			return fail(ErrorKind::unauthenticated, "user disabled");
		for (const identity::Creator &each : subject.creators)
			if (is_revoked(created_with(each.token_id)) ||
			    is_disabled(created_with(each.sub), each.issued_s) ||
			    is_disabled(created_with(identity::provider_subject_of(each.sub)), each.issued_s))
				return fail(ErrorKind::unauthenticated, "token revoked");
		return {};
	});
}

// Returns the members of the routing fabric that share no records with this node.
std::vector<fabric::NodeId> Authenticator::members_with_own_keys() const
{
	const auto link = links_.find(config_.routing_fabric);
	std::vector<fabric::NodeId> found;
	for (const fabric::Member &member :
	     link.transform(&Link::members).value_or(std::vector<fabric::Member>()))
		if (about_of(member).signer() != (*link)->trust().own().public_key &&
		    !(*link)->trust().shares_key_trust(member))
			found.push_back(member.node);
	return found;
}

// Members with common records need no routing.
std::string Authenticator::routed_cookie(const std::string &token) const
{
	const auto members = links_.find(config_.routing_fabric).transform(&Link::members);
	if (!members || members->empty() || (members->size() > 1 && members_with_own_keys().empty()))
		return token;
	return text(routed_mark, fabric::name_of_node(members->front().node), '.', token);
}

std::string Authenticator::begin_session(const std::string &token, const identity::Subject &subject)
{
	for (const auto &handler : login_handlers_)
		handler();
	if (config_.session_fabric.empty())
		return routed_cookie(token);
	const auto service = links_.find(config_.session_fabric).and_then(&Link::service);
	if (!service) // A token is valid on every node, so a fabric that is down locks no user out.
		return token;
	const std::int64_t left_ms =
		subject.expires_s ? *subject.expires_s * 1000 - token_now_ms_() : retention_ms;
	const std::chrono::milliseconds lifetime(std::clamp<std::int64_t>(left_ms, 1, retention_ms));
	return (*service)->call([&](fabric::Fabric &own) -> std::string {
		std::string cookie = text(session_mark, fabric::name_of_node(own.status().node), '.',
					  crypto::to_base64url(crypto::random_bytes(secret_bytes)));
		const std::string sealed =
			crypto::aead_seal(sealing_key_of(cookie), std::string(nonce_bytes, '\0'), "", token);
		if (!own.put(session_map, key_in_map(cookie), sealed, lifetime))
			return token;
		own.push(); // this node may die as soon as it has answered
		return cookie;
	});
}

Result<> Authenticator::end_session(identity::Identity &identity, const api::Request &request)
{
	const std::string_view cookie =
		identity::presented_token({std::nullopt, request.header("cookie")}).value_or("");
	if (config_.session_fabric.empty() || !owner_of(cookie)) {
		const auto subject = check_token(identity, without_issuer(cookie));
		if (!subject || !subject->has_role(session_role) || !subject->expires_s || !admit(*subject))
			return {};
		return revoke({std::string(topic::token), subject->token_id, 0, log_.now_ms(),
			       (*subject->expires_s + token_skew_s) * 1000, "neuwerkd", "logout"},
			      "");
	}
	if (const auto token = token_of(cookie); !token)
		return token.error().kind == ErrorKind::unauthenticated ? Result<>()
									: std::unexpected(token.error());
	const std::string key = key_in_map(cookie);
	auto erased = links_.call(config_.session_fabric,
				  [&](fabric::Fabric &own) { return own.erase(session_map, key); });
	return revoke({std::string(topic::session), key, 0, log_.now_ms()}, config_.session_fabric)
		       ? Result<>()
		       : erased;
}

Result<> Authenticator::revoke(const Restriction &revocation, const std::string &only_fabric)
{
	return events_.broadcast({revocation}, only_fabric).transform([&](EmittedEvent event) {
		events_.await_delivery(event);
		(void)log_.flush();
	});
}

Result<std::string> Authenticator::look_up(const std::string &key, fabric::NodeId owner)
{
	auto value = links_.call(config_.session_fabric,
				 [&](fabric::Fabric &own) { return own.get(session_map, key); });
	if (value)
		return value;
	// After any other error this node is not a member, so the caller must log in again.
	return value.error().kind == ErrorKind::not_found ? fetch(key, owner) : no_session();
}

Result<std::string> Authenticator::token_of(std::string_view session)
{
	links_.await_catching_up();
	const std::string key = key_in_map(session);
	if (log_.read([&](const Restrictions &all) { return all.find(topic::session, key) != nullptr; }))
		return no_session();
	auto sealed = NW_TRY(look_up(key, owner_of(session).value_or(0)));
	const auto token =
		crypto::aead_open(sealing_key_of(session), std::string(nonce_bytes, '\0'), "", sealed);
	return token ? Result<std::string>(*token) : no_session();
}

// Queries the session's owner and two other members, preferably in this zone.
Result<std::string> Authenticator::fetch(const std::string &key, fabric::NodeId owner)
{
	const auto link = links_.find(config_.session_fabric);
	if (!link)
		return no_session();
	std::vector<fabric::Member> members = (*link)->members();
	if (!members.empty())
		members.erase(members.begin());
	std::erase_if(members, [](const fabric::Member &member) {
		return member.state != fabric::MemberState::alive;
	});
	const std::size_t lot = std::hash<std::string>()(key);
	std::ranges::sort(members, {}, [&](const fabric::Member &member) {
		return std::tuple(member.node != owner, member.zone != config_.zone, member.node ^ lot);
	});
	std::vector<fabric::NodeId> asked;
	for (const fabric::Member &member : members)
		if (asked.size() < 1 + asked_peer_count)
			asked.push_back(member.node);
	v1::gossip::Direct message;
	message.set_session(key);
	const bool has_room = fetching_count_++ < fetching_limit_count;
	const auto answers = has_room ? messages_.request(**link, asked, message, fetch_timeout,
							  DirectMessages::Until::first_success)
				      : DirectMessages::Responses();
	fetching_count_--;
	for (const auto &answer : answers)
		if (answer && answer->status() == 200)
			return answer->body();
	return has_room ? no_session()
			: fail(ErrorKind::unavailable, "too many sessions are being looked for: try again");
}

std::optional<fabric::NodeId> Authenticator::owner_of_missing_session(const api::Request &request) const
{
	const std::string_view cookie = presented_by(request);
	if (const auto issuer = owner_of(cookie, routed_mark))
		return needs_session(request.path) &&
				       std::ranges::count(members_with_own_keys(), *issuer) != 0
			       ? issuer
			       : std::nullopt;
	const auto owner = owner_of(cookie);
	const auto get = [&](fabric::Fabric &own) { return own.get(session_map, key_in_map(cookie)); };
	return owner && !links_.call(config_.session_fabric, get) ? owner : std::nullopt;
}

} // namespace neuwerk::daemon
