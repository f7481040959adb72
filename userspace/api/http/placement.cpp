// Handles a request locally, forwards it to the leader, or answers it without a leader.
#include "api/http/placement.h"

#include "base/error_cause.h"
#include "base/spelling.h"
#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <array>
#include <utility>

namespace neuwerk::api {

namespace {

constexpr std::string_view index_header = "x-cluster-index";
constexpr std::string_view min_index_header = "x-cluster-min-index";
constexpr std::string_view stale_header = "x-cluster-stale";
constexpr std::string_view hop_header = "x-neuwerk-hop";
constexpr std::string_view leader_header = "x-cluster-leader";
constexpr std::string_view retry_after_header = "retry-after";
constexpr std::string_view retry_after_s = "1";

// The hop-by-hop headers (RFC 9110 §7.6.1), and those that only a member may set.
constexpr std::array<std::string_view, 12> own_headers{"host",
						       "content-length",
						       "connection",
						       "keep-alive",
						       "proxy-authenticate",
						       "proxy-authorization",
						       "te",
						       "trailer",
						       "transfer-encoding",
						       "upgrade",
						       "expect",
						       hop_header};

bool has_header(const Headers &headers, std::string_view name)
{
	return std::ranges::any_of(headers,
				   [&](const auto &header) { return equal_names(header.first, name); });
}

// Returns the headers that the client's Connection header declares as hop-by-hop.
std::vector<std::string> named_by_connection(const Headers &headers)
{
	std::vector<std::string> names;
	for (const auto &[name, value] : headers) {
		if (!equal_names(name, "connection"))
			continue;
		std::string_view rest = value;
		while (!rest.empty()) {
			const std::string_view token = rest.substr(0, rest.find(','));
			rest.remove_prefix(std::min(rest.size(), token.size() + 1));
			names.emplace_back(trimmed(token));
		}
	}
	return names;
}

Response later(const std::string &what, ErrorCause cause = {})
{
	Response response = error_response(503, what, cause);
	response.headers.emplace_back(retry_after_header, retry_after_s);
	return response;
}

bool is_read(const Request &request)
{
	return request.method == Method::get;
}

// Returns whether the response leaves the outcome of the request unknown.
bool is_lost(const Response &response)
{
	return response.status >= 502 && response.status <= 504;
}

// Returns whether a second attempt has no second effect. An idempotency key counts only if it is forwarded.
bool is_retryable(const Request &request)
{
	static constexpr std::string_view name_header = "idempotency-key";
	if (is_read(request))
		return true;
	const auto own = named_by_connection(request.headers);
	return request.header(name_header) &&
	       std::ranges::none_of(own, [](const auto &name) { return equal_names(name, name_header); });
}

} // namespace

PassedRequest passed_request(const Head &head)
{
	PassedRequest passed{.method = head.method_name,
			     .request = head.request,
			     .is_local = head.is_local,
			     .is_retryable = is_retryable(head.request)};
	Headers &headers = passed.request.headers;
	const std::vector<std::string> named = named_by_connection(headers);
	std::erase_if(headers, [&](const auto &header) {
		const auto is_it = [&](std::string_view name) { return equal_names(header.first, name); };
		return std::ranges::any_of(own_headers, is_it) || std::ranges::any_of(named, is_it);
	});
	headers.emplace_back(hop_header, "1");
	return passed;
}

Head head_of(PassedRequest passed)
{
	Head head{.request = std::move(passed.request),
		  .method = method_named(passed.method),
		  .method_name = std::move(passed.method),
		  .is_local = passed.is_local};
	head.request.method = head.method.value_or(Method::get);
	return head;
}

bool Placing::is_here(const Router::Match &match) const
{
	return !cluster_ || !match.route || match.route->placement == Placement::here;
}

void Placing::stamp(Response &response) const
{
	if (cluster_ && !has_header(response.headers, index_header))
		response.headers.emplace_back(index_header, text(cluster_->applied_index()));
}

Result<Placing::Freshness> Placing::freshness_of(const Request &request)
{
	Freshness freshness;
	const Call call{.request = request, .subject = {}, .parameters = {}};
	if (const auto consistency = call.query_value("consistency")) {
		if (*consistency != "local" && *consistency != "leader")
			return fail(ErrorKind::invalid_argument,
				    text("consistency: '", *consistency, "' is neither leader nor local"));
		freshness.is_local = *consistency == "local" && is_read(request);
	}
	if (const auto index = request.header(min_index_header)) {
		const auto number = parse_number(trimmed(*index), INT64_MAX);
		if (!number)
			return fail(ErrorKind::invalid_argument,
				    text("X-Cluster-Min-Index: '", *index, "' is not an index"));
		freshness.index = *number;
	}
	return freshness;
}

// A read reports the applied index from before the handler ran, and a write the index after it.
Response Placing::handle(const Router::Decision &decision, const Request &request) const
{
	const std::uint64_t before = cluster_->applied_index();
	Response response = Router::handle(decision, request);
	const bool is_leaders = decision.route->placement != Placement::here;
	if (response.status == 507 && is_leaders && !cluster_->raft_view().leads)
		response = later("the disk of this node is full, and another one leads now: try again");
	if (is_read(request))
		response.headers.emplace_back(index_header, text(before));
	else if (response.status == 503 && is_leaders && !has_header(response.headers, retry_after_header))
		response.headers.emplace_back(retry_after_header, retry_after_s); // leadership was lost
	stamp(response);
	return response;
}

Response Placing::handle_from(const Freshness &freshness, const Router::Decision &decision,
			      const Request &request) const
{
	if (freshness.index && !cluster_->wait_for(*freshness.index))
		return later(text("index ", *freshness.index, " is not applied on this node, which is at ",
				  cluster_->applied_index()));
	// A partitioned leader steps down only after an election timeout. A new leader may have committed
	// writes by then.
	if (is_read(request) && !freshness.is_local && !cluster_->confirm_leadership())
		return without_leader(freshness, decision, request);
	return handle(decision, request);
}

Response Placing::without_leader(const Freshness &freshness, const Router::Decision &decision,
				 const Request &request) const
{
	const bool may_be_old = decision.route->placement == Placement::leader_or_stale &&
				freshness.index.value_or(0) <= cluster_->applied_index();
	if (!may_be_old)
		return later("leader unknown", ErrorCause::no_leader);
	Response response = handle(decision, request);
	response.headers.emplace_back(stale_header, "true");
	return response;
}

template <typename Otherwise>
Response Placing::handle_or(const Router::Decision &decision, const Head &head, bool goes_on,
			    const Otherwise &otherwise) const
{
	if (!cluster_)
		return Router::handle(decision, head.request);
	if (decision.route->placement == Placement::here)
		return handle(decision, head.request);
	const auto freshness = freshness_of(head.request);
	if (!freshness)
		return error_response(freshness.error());
	RaftView raft_view = cluster_->raft_view();
	if (freshness->is_local || raft_view.leads) {
		Response response = handle_from(*freshness, decision, head.request);
		if (freshness->is_local || !goes_on || !is_lost(response) || !is_retryable(head.request))
			return response;
		raft_view = cluster_->raft_view();
		if (raft_view.leads)
			return response;
	}
	return otherwise(*freshness, raft_view);
}

Response Placing::answer(const Router::Decision &decision, const Head &head) const
{
	return handle_or(decision, head, true, [&](const Freshness &freshness, const RaftView &raft_view) {
		// A client that names an index needs nothing newer, so this node may be able to answer.
		if (freshness.index && decision.route->placement == Placement::leader_or_stale &&
		    cluster_->wait_for(*freshness.index))
			return handle(decision, head.request);
		return elsewhere(freshness, raft_view, decision, head);
	});
}

// During a leadership change, the request waits for the next leader instead of being refused.
RaftView Placing::await_leader(const std::string &last) const
{
	const Place place{passing_count_};
	return place.before < pass_limit_count_ ? cluster_->await_leader(last) : cluster_->raft_view();
}

Response Placing::overloaded() const
{
	return later(
		text("too many requests wait for the leader: at most ", pass_limit_count_, " at a time"));
}

Result<Response> Placing::pass(const std::string &node_id, const Head &head) const
{
	const Place place{passing_count_};
	if (place.before >= pass_limit_count_)
		return overloaded();
	return cluster_->pass(node_id, passed_request(head));
}

// Answers 421 with the leader's address, which the client then contacts. Only the leader knows that address.
Response Placing::misdirected(const Freshness &freshness, const std::string &leader,
			      const Router::Decision &decision, const Request &request) const
{
	const Place place{passing_count_};
	if (place.before >= pass_limit_count_)
		return overloaded();
	const auto address = cluster_->address_of(leader);
	if (!address && decision.route->placement == Placement::leader_or_stale)
		return without_leader(freshness, decision, request);
	if (!address)
		return error_response(502, address.error().what);
	Response response = error_response(421, text("api.routing is off: ask the leader, ", *address));
	response.headers.emplace_back(leader_header, *address);
	return response;
}

Response Placing::elsewhere(const Freshness &freshness, RaftView raft_view, const Router::Decision &decision,
			    const Head &head) const
{
	const bool may_be_old = decision.route->placement == Placement::leader_or_stale;
	std::optional<Response> lost; // a response with an unknown outcome
	std::string asked;            // the last leader tried; "": none
	for (int attempt = 0; attempt < pass_attempt_count; attempt++) {
		if (attempt > 0)
			raft_view = cluster_->raft_view();
		if (!raft_view.leads && raft_view.leader == asked && !may_be_old)
			raft_view = await_leader(asked);
		if (raft_view.leads)
			return handle_from(freshness, decision, head.request);
		if (raft_view.leader.empty() || raft_view.leader == asked)
			break;
		if (!passes_requests_)
			return misdirected(freshness, raft_view.leader, decision, head.request);
		asked = raft_view.leader;
		auto passed = pass(asked, head);
		const bool did_nothing = passed ? passed->status == passed_twice_status
						: passed.error().kind == ErrorKind::conflict;
		if (did_nothing) {
			lost.reset();
			continue;
		}
		Response answer = passed ? std::move(*passed) : error_response(502, passed.error().what);
		if (!is_lost(answer) || !is_retryable(head.request))
			return answer;
		lost = std::move(answer);
	}
	// A dead leader remains the known leader until the next election. Stale reads must work meanwhile.
	if (lost && (!may_be_old || lost->status == 503))
		return std::move(*lost);
	return without_leader(freshness, decision, head.request);
}

Response Placing::answer_passed(const Router::Decision &decision, const Head &head) const
{
	return handle_or(decision, head, false, [&](const Freshness &freshness, RaftView raft_view) {
		if (raft_view.leader.empty() && decision.route->placement != Placement::leader_or_stale)
			raft_view = await_leader("");
		if (raft_view.leads)
			return handle_from(freshness, decision, head.request);
		if (!raft_view.leader.empty())
			return error_response(passed_twice_status, "passed on to a node that does not lead");
		return without_leader(freshness, decision, head.request);
	});
}

} // namespace neuwerk::api
