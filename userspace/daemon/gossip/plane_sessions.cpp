// Who is let in. A session is a token that lies in the map, sealed with the cookie and under its hash:
// members learn nothing from it and can make none, and each request is judged by the token, with this node's
// keys.
#include "daemon/gossip/plane.h"

#include "base/text.h"
#include "crypto/seal.h"
#include "fabric/keys.h"

#include <charconv>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// A cookie is this, the id of the node that made it, a dot and a secret. A node has one key for all fabrics,
// unless its configuration names others.
constexpr std::string_view session_mark = "s1.";
constexpr std::size_t secret_bytes = 32, nonce_bytes = 12;
constexpr Duration fetch_limit = 1s;
constexpr std::size_t fetching_limit_count = 16, asked_peer_count = 2;

std::optional<fabric::NodeId> owner_of(std::string_view cookie)
{
	fabric::NodeId owner = 0;
	if (!cookie.starts_with(session_mark) ||
	    std::from_chars(cookie.begin() + session_mark.size(), cookie.end(), owner, 16).ec != std::errc())
		return std::nullopt;
	return owner;
}

std::string key_in_map(std::string_view cookie)
{
	return crypto::to_hex(crypto::sha256(cookie));
}

// It seals one value, so the nonce may be any.
std::string sealing_key_of(std::string_view cookie)
{
	return crypto::hkdf_sha256("", cookie, "neuwerk fabric 1 session", secret_bytes);
}

std::string_view presented_by(const api::Request &request)
{
	return identity::presented_token({request.header("authorization"), request.header("cookie")})
		.value_or("");
}

tl::unexpected<Error> no_session()
{
	return fail(ErrorKind::unauthenticated, "session ended");
}

} // namespace

Result<identity::Subject> Plane::authenticate(const identity::Credentials &credentials)
{
	identity::Identity &identity = records_.value().identity;
	const std::string_view presented =
		config_.session_fabric.empty() ? "" : identity::presented_token(credentials).value_or("");
	const auto by_token = [&](const std::string &token) {
		return identity.authenticate({"Bearer " + token, std::nullopt});
	};
	auto subject = owner_of(presented) ? token_of(presented).and_then(by_token)
					   : identity.authenticate(credentials);
	if (const auto admitted = subject ? admit(*subject) : Result<>(); !admitted)
		return tl::unexpected(admitted.error());
	return subject;
}

Result<> Plane::admit(const identity::Subject &subject)
{
	await_catching_up();
	const std::int64_t now_ms = parts_.now_ms();
	return keeper_.ask([&](const Restrictions &all) -> Result<> {
		if (all.in_force(topic::token, subject.token_id, now_ms))
			return fail(ErrorKind::unauthenticated, "token revoked");
		if (const Restriction *user = all.in_force(topic::user, subject.sub, now_ms);
		    user && subject.issued_s <= user->since_ms / 1000)
			return fail(ErrorKind::unauthenticated, "user disabled");
		return {};
	});
}

Result<std::string> Plane::begin_session(const std::string &token, const identity::Subject &subject)
{
	const auto service = link_named(config_.session_fabric).and_then(&Link::service);
	if (!service) // a token is good on every node too, and nobody is locked out by a fabric that is down
		return token;
	const std::int64_t left_ms =
		subject.expires_s ? *subject.expires_s * 1000 - parts_.now_ms() : retention_ms;
	const std::chrono::milliseconds life(std::clamp<std::int64_t>(left_ms, 1, retention_ms));
	return (*service)->call([&](fabric::Fabric &own) -> std::string {
		std::string cookie = text(session_mark, fabric::name_of_node(own.status().node), '.',
					  crypto::to_base64url(crypto::random_bytes(secret_bytes)));
		const std::string sealed =
			crypto::aead_seal(sealing_key_of(cookie), std::string(nonce_bytes, '\0'), "", token);
		if (!own.put(session_map, key_in_map(cookie), sealed, life))
			return token;
		own.push(); // this node may die as soon as it has answered
		return cookie;
	});
}

Result<> Plane::end_session(const api::Request &request)
{
	const std::string_view cookie =
		identity::presented_token({std::nullopt, request.header("cookie")}).value_or("");
	if (config_.session_fabric.empty() || !owner_of(cookie))
		return {};
	if (const auto token = token_of(cookie); !token)
		return token.error().kind == ErrorKind::unauthenticated ? Result<>()
									: tl::unexpected(token.error());
	const std::string key = key_in_map(cookie);
	auto erased = link_named(config_.session_fabric).value()->call([&](fabric::Fabric &own) {
		return own.erase(session_map, key);
	});
	std::vector<std::string> unheard;
	if (!spread({std::string(topic::session), key, 0, parts_.now_ms()}, config_.session_fabric, unheard))
		return erased;
	(void)keeper_.settle();
	return {};
}

Result<std::string> Plane::token_of(std::string_view session)
{
	await_catching_up();
	const std::string key = key_in_map(session);
	if (keeper_.ask([&](const Restrictions &all) { return all.find(topic::session, key) != nullptr; }))
		return no_session();
	auto sealed = link_named(config_.session_fabric).value()->call([&](fabric::Fabric &own) {
		return own.get(session_map, key);
	});
	if (!sealed && sealed.error().kind == ErrorKind::not_found)
		sealed = fetch(key, owner_of(session).value_or(0));
	else if (!sealed) // this node is no member: its caller logs in again
		return no_session();
	if (!sealed)
		return sealed;
	const auto token =
		crypto::aead_open(sealing_key_of(session), std::string(nonce_bytes, '\0'), "", *sealed);
	return token ? Result<std::string>(*token) : no_session();
}

// From who made it, and from two others: those of this zone first.
Result<std::string> Plane::fetch(const std::string &key, fabric::NodeId owner)
{
	const Link &link = *link_named(config_.session_fabric).value();
	std::vector<fabric::Member> members = link.members();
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
	v1::gossip::Direct question;
	question.set_session(key);
	const bool has_room = fetching_count_++ < fetching_limit_count;
	const auto answers =
		has_room ? questions_.ask(link, asked, question, fetch_limit, Questions::Until::first_success)
			 : Questions::Answers();
	fetching_count_--;
	for (const auto &answer : answers)
		if (answer && answer->status() == 200)
			return answer->body();
	return has_room ? no_session()
			: fail(ErrorKind::unavailable, "too many sessions are being looked for: try again");
}

std::optional<fabric::NodeId> Plane::owner_of_missing_session(const api::Request &request) const
{
	const std::string_view cookie = presented_by(request);
	const auto owner = owner_of(cookie);
	const auto find = [&](Link *link) {
		return link->call(
			[&](fabric::Fabric &own) { return own.get(session_map, key_in_map(cookie)); });
	};
	return owner && !link_named(config_.session_fabric).and_then(find) ? owner : std::nullopt;
}

} // namespace neuwerk::daemon
