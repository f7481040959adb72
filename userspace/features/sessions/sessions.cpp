// Registers the revocation topics, and announces the tokens that the store has revoked.
#include "features/sessions/sessions.h"

#include "api/handling/handling.h"
#include "api/handling/services.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "controller/modes/raft/cluster_node.h"
#include "controller/component/context.h"
#include "features/sessions/affected_tokens.h"
#include "features/sessions/unknown_subjects.h"
#include "store/identity/token.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

Result<> check_token_id(const state::Store &store, const EventRequest &request, EmittedEvent &event)
{
	std::string &subject = event.restriction.subject;
	subject = crypto::canonical_uuid(subject).value_or("");
	if (subject.empty())
		return fail(ErrorKind::invalid_argument,
			    "subject: must be a token or the UUID of a token; to read a file, use `- <FILE`");
	if (!request.is_subject_verified)
		event.warnings = unknown_token_warnings(store, subject);
	return {};
}

bool can_end_tokens(const api::Route &route)
{
	return route.path.ends_with("/keys/{kid}/retire") ||
	       (route.path.starts_with("/api/v1/service-accounts") &&
		(route.method == api::Method::put || route.method == api::Method::erase));
}

void add_delivery(api::Route &route, PeerTokens &tokens)
{
	route.handle = [&tokens, handle = std::move(route.handle)](const api::Call &call) {
		api::Response response = handle(call);
		if (response.status < 300 && tokens.is_active() && !tokens.deliver_changes())
			response.headers.insert(
				response.headers.end(),
				{{"X-Neuwerk-Replicas", "1/1"},
				 {"X-Neuwerk-Pending-At", "the other members: it reached no peer, so they "
							  "still accept the affected tokens"}});
		return response;
	};
}

} // namespace

Sessions::Sessions(Context &context, ClusterNode &cluster, FabricNode &fabric)
    : context_(context), cluster_(cluster), fabric_(fabric), revocations_(fabric.event_log()),
      authenticator_(context.config.gossip, fabric.links(), fabric.messages(), fabric.event_log(),
		     fabric.events(), context.now_ms)
{
	const auto commit = std::bind_front(&Sessions::await_commit, this);
	const auto check_token = [this](const EventRequest &request, EmittedEvent &event) {
		return check_token_id(cluster_.store(), request, event);
	};
	const auto check_user = [this](const EventRequest &request, EmittedEvent &event) {
		if (!request.is_subject_verified)
			event.warnings = unknown_user_warnings(cluster_.store(), request.subject);
		return Result<>();
	};
	const auto end_created = [this](const EventRequest &request, EmittedEvent &event) {
		const std::string &subject = event.restriction.subject;
		end_created_tokens(request.topic == topic::user ? TokenOrigin{"", subject}
								: TokenOrigin{subject, request.token_owner},
				   request, event);
	};
	fabric.events().add_topics(
		{{.name = topic::token,
		  .prepare = std::bind_front(&Sessions::replace_token_by_id, this),
		  .check = check_token,
		  .on_local = commit,
		  .on_emitted = end_created},
		 {.name = topic::user, .check = check_user, .on_local = commit, .on_emitted = end_created},
		 {.name = topic::session, .is_internal = true}});
	fabric.router().set_locator(
		{context.config.gossip.session_fabric,
		 std::bind_front(&Authenticator::owner_of_missing_session, &authenticator_),
		 [this] { return authenticator_.peer_tokens().is_active(); }});
}

Result<> Sessions::start(Phase phase)
{
	if (phase != Phase::connect)
		return {};
	revocations_.follow(cluster_.store(), fabric_.has_any());
	if (may_trust_key(context_.config, context_.config.gossip.session_fabric))
		authenticator_.peer_tokens().start(cluster_.store());
	if (fabric_.has_any())
		token_watch_ = cluster_.store().watch(std::string(records::key::tokens),
						      std::bind_front(&Sessions::announce_revoked, this));
	return {};
}

void Sessions::stop()
{
	token_watch_.reset();
	authenticator_.peer_tokens().stop();
	revocations_.stop();
}

void Sessions::add_routes(api::Routes &routes, api::Services &services)
{
	services.is_revoked = [this](const identity::Subject &subject) {
		return !authenticator_.admit(subject);
	};
	add_session_routes(routes, services.identity, authenticator_);
	add_affected_tokens_route(routes, services);
}

void Sessions::report_delivery(api::Routes &routes)
{
	for (api::Route &route : routes) {
		if (std::ranges::count(route.documentation.query, "revoke_created") != 0)
			add_created_tokens(route);
		if (can_end_tokens(route))
			add_delivery(route, authenticator_.peer_tokens());
	}
}

Result<identity::Subject> Sessions::authenticate(const identity::Credentials &credentials)
{
	return authenticator_.authenticate(cluster_.identity(), credentials);
}

Result<std::string> Sessions::log_in(const std::string &token)
{
	const auto subject = NW_TRY(authenticator_.check_token(cluster_.identity(), token));
	return authenticator_.admit(subject).transform(
		[&] { return set_cookie_of(authenticator_.begin_session(token, subject)); });
}

// An operator can revoke a leaked token without knowing its id.
Result<> Sessions::replace_token_by_id(EventRequest &request)
{
	if (!request.subject.contains('.'))
		return {};
	const auto subject = authenticator_.check_token(cluster_.identity(), trimmed(request.subject));
	// A token that is refused, for example because it has expired, may have created some that are not.
	const auto claims =
		identity::parse_token(trimmed(request.subject)).value_or(identity::Token()).claims;
	const auto has_created = [&] {
		const auto found = find_created_tokens(cluster_.store(), {claims.token_id, claims.subject},
						       context_.now_ms());
		return found && !claims.token_id.empty() &&
		       !(found->certain.empty() && found->possible.empty());
	};
	if (!subject && !has_created())
		return fail(ErrorKind::invalid_argument,
			    text("subject: this node refuses that token already: ", subject.error().what));
	request.subject = claims.token_id;
	request.token_owner = claims.subject;
	request.is_subject_verified = true;
	if (subject && subject->expires_s && !request.ttl_s)
		request.ttl_s = *subject->expires_s -
				std::min(context_.now_ms(), fabric_.event_log().now_ms()) / 1000 +
				token_skew_s;
	return {};
}

void Sessions::await_commit(EmittedEvent &event)
{
	if (context_.config.subscription)
		event.warnings.emplace_back(
			"it applies only to this node: a data plane needs a fabric to share revocations");
	if (!cluster_.cluster())
		return;
	event.is_committed = revocations_.await_stored(event.restriction);
	if (!event.is_committed)
		event.warnings.emplace_back(
			"the cluster has not committed the revocation, so it applies only to "
			"this node for now: check `neuwerkctl cluster info`");
}

// The revocation of each known token also reaches the nodes that have no records, or an older release.
Result<> Sessions::revoke_created(const TokenOrigin &origin, const EventRequest &request, EmittedEvent &event)
{
	const bool is_user = origin.token_id.empty();
	const auto broadcast = [&](std::string_view topic_name, std::string subject, std::int64_t until_ms) {
		return fabric_.events().broadcast(
			{{std::string(topic_name), std::move(subject), 0, fabric_.event_log().now_ms(),
			  until_ms, event.restriction.by, request.payload}},
			request.fabric);
	};
	const std::int64_t until_ms = is_user ? event.restriction.until_ms : never_ms;
	EmittedEvent last = NW_TRY(broadcast(is_user ? topic::user : topic::token,
					     created_with(is_user ? origin.sub : origin.token_id), until_ms));
	// Both events cover the tokens up to their own second. A token of a second between them would be
	// valid, but could create no valid token.
	if (event.restriction.topic == topic::user &&
	    fabric_.event_log().now_ms() / 1000 != event.restriction.since_ms / 1000)
		last = NW_TRY(broadcast(topic::user, origin.sub, until_ms));
	const auto found = NW_TRY(find_created_tokens(cluster_.store(), origin, context_.now_ms()));
	for (const identity::TokenMeta &token : found.certain) {
		// The list is full, so the tokens that this one has created do not name the origin.
		if (token.creators.size() == identity::creator_limit_count)
			NW_TRY(broadcast(topic::token, created_with(token.id), until_ms));
		last = NW_TRY(broadcast(topic::token, token.id, until_ms));
		event.revoked_tokens.push_back({token.id, token.service_account_id, token.name.value_or("")});
	}
	// The revocation of the origin has already reported a cluster or a fabric that does not answer.
	if (event.has_reached_peer)
		fabric_.events().await_delivery(last);
	std::ranges::move(fabric_.event_log().flush(), std::back_inserter(last.warnings));
	if (event.is_committed)
		await_commit(last);
	for (std::string &warning : last.warnings)
		if (std::ranges::count(event.warnings, warning) == 0)
			event.warnings.push_back(std::move(warning));
	return {};
}

void Sessions::end_created_tokens(const TokenOrigin &origin, const EventRequest &request, EmittedEvent &event)
{
	const auto revoked =
		request.keeps_created_tokens ? Result<>() : revoke_created(origin, request, event);
	const auto found = revoked.and_then(
		[&] { return find_created_tokens(cluster_.store(), origin, context_.now_ms()); });
	if (!found)
		return event.warnings.push_back("the tokens that it has created may stay valid: " +
						found.error().what);
	if (request.keeps_created_tokens)
		std::ranges::move(kept_token_warnings(found->certain, "the created"),
				  std::back_inserter(event.warnings));
	std::ranges::move(kept_token_warnings(found->possible, "the possibly created"),
			  std::back_inserter(event.warnings));
}

// The route revokes the record of one token, or those of an account.
void Sessions::add_created_tokens(api::Route &route)
{
	route.handle = [this, handle = std::move(route.handle)](const api::Call &call) {
		const std::string choice = call.query_value("revoke_created").value_or("false");
		if (choice != "true" && choice != "false")
			return api::error_response(400, "revoke_created must be true or false");
		api::Response response = handle(call);
		if (response.status >= 300)
			return response;
		const auto id = [&](std::size_t at) {
			return at < call.parameters.size() ? api::parse_uuid(call.parameters[at]).value_or("")
							   : "";
		};
		EmittedEvent event{.restriction = {.by = printable(call.subject.sub)},
				   .is_committed = !fabric_.has_any(),
				   .has_reached_peer = fabric_.has_any()};
		end_created_tokens({id(1), id(0)}, {.keeps_created_tokens = choice == "false"}, event);
		if (!event.revoked_tokens.empty())
			event.warnings.push_back(
				text("created tokens that are revoked too: ", event.revoked_tokens.size()));
		for (const std::string &warning : event.warnings)
			response.headers.emplace_back("X-Neuwerk-Warning", printable_ascii(warning));
		return response;
	};
}

// Runs on the store's thread. The events reach the members of the fabric that Raft does not reach.
void Sessions::announce_revoked(const std::vector<state::Change> &tokens)
{
	std::vector<std::string> revoked;
	for (const state::Change &change : tokens)
		if (const auto fields = json_fields::object_of(change.value.value_or(""));
		    fields && json_fields::member(*fields, "revoked_at"))
			revoked.push_back(change.key.substr(records::key::tokens.size()));
	if (revoked.empty())
		return;
	fabric_.messages().post([this, revoked = std::move(revoked)] {
		const std::int64_t now_ms = fabric_.event_log().now_ms();
		if (cluster_.store().status().role == consensus::Role::leader)
			for (const std::string &token_id : revoked)
				(void)fabric_.events().broadcast(
					{{std::string(topic::token), token_id, 0, now_ms,
					  now_ms + retention_ms, "neuwerkd", "", true}});
	});
}

} // namespace neuwerk::daemon
