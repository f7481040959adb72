// Registers the revocation topics, and announces the tokens that the store has revoked.
#include "features/sessions/sessions.h"

#include "api/handling/services.h"
#include "base/json_fields.h"
#include "base/spelling.h"
#include "base/text.h"
#include "controller/modes/raft/cluster_node.h"
#include "controller/component/context.h"
#include "features/sessions/created_tokens.h"
#include "features/sessions/unknown_subjects.h"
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
		std::ranges::move(
			created_token_warnings(cluster_.store(), request.subject, context_.now_ms()),
			std::back_inserter(event.warnings));
		return Result<>();
	};
	fabric.events().add_topics({{.name = topic::token,
				     .prepare = std::bind_front(&Sessions::replace_token_by_id, this),
				     .check = check_token,
				     .on_local = commit},
				    {.name = topic::user, .check = check_user, .on_local = commit},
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
}

void Sessions::report_delivery(api::Routes &routes)
{
	for (api::Route &route : routes)
		if (can_end_tokens(route))
			add_delivery(route, authenticator_.peer_tokens());
}

Result<identity::Subject> Sessions::authenticate(const identity::Credentials &credentials)
{
	return authenticator_.authenticate(cluster_.identity(), credentials);
}

Result<std::string> Sessions::log_in(const std::string &token)
{
	const auto subject = NW_TRY(authenticator_.check_token(cluster_.identity(), token));
	return authenticator_.admit(subject).map(
		[&] { return set_cookie_of(authenticator_.begin_session(token, subject)); });
}

// An operator can revoke a leaked token without knowing its id.
Result<> Sessions::replace_token_by_id(EventRequest &request)
{
	if (request.subject.find('.') == std::string::npos)
		return {};
	const auto subject = authenticator_.check_token(cluster_.identity(), trimmed(request.subject));
	if (!subject)
		return fail(ErrorKind::invalid_argument,
			    text("subject: this node refuses that token already: ", subject.error().what));
	request.subject = subject->token_id;
	request.is_subject_verified = true;
	if (subject->expires_s && !request.ttl_s)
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
