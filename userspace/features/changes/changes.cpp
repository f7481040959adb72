// Writes each change to the log and to the table, and merges the tables of all members.
#include "features/changes/changes.h"

#include "base/log.h"
#include "base/printable.h"
#include "controller/config/node_name.h"
#include "controller/modes/raft/cluster_node.h"
#include "controller/policy/policy_component.h"
#include "features/changes/change_copier.h"
#include "features/changes/descriptions.h"
#include "features/history/views.h"
#include "features/users/users.h"
#include "store/identity/account_records.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

// clang-format off
constexpr std::string_view changes_schema = NW_ENVELOPE_SCHEMA R"("next": {"type": ["string", "null"]},
"items": {"type": "array", "items": {"title": "Change", "type": "object", "properties": {"time": {"type": "string", "format": "date-time"},
"time_ms": {"type": "integer"}, "id": {"type": "integer"}, "kind": {"type": "string", "enum": ["change", "login", "refusal"]},
"node": {"type": "string"}, "author": {"type": "string"}, "sub": {"type": "string"}, "peer": {"type": "string"},
"action": {"type": "string"}, "request": {"type": "string"}, "detail": {"type": "string"}, "status": {"type": "integer"},
"description": {"type": "string", "description": "a sentence for people; absent in entries of earlier releases"},
"position": {"type": "string", "description": "internal"}}, "optional": ["description", "position"]}}},
"optional": ["next"]})";
// clang-format on

constexpr std::size_t description_limit_bytes = 1024;

std::string short_text(std::string_view value, std::size_t limit_bytes = history::text_limit_bytes)
{
	return printable(printable(value.substr(0, limit_bytes)).substr(0, limit_bytes));
}

} // namespace

Changes::Changes(Context &context, PolicyComponent &policy, ClusterNode &cluster, Users &users)
    : context_(context), cluster_(cluster), users_(users),
      table_(std::make_unique<ChangeTable>(context.config.paths.state + "/changes.db"))
{
	policy.on_reload([this] {
		report(table_->add(ChangeTable::Kind::change, context_.now_ms(),
				   {{"node", own_node_name(context_.config)},
				    {"author", "neuwerkd"},
				    {"action", "Reload"},
				    {"description", "Reloaded the configuration"},
				    {"detail", "config.yaml and policy.file were read again"}}));
	});
}

Changes::~Changes() = default;

void Changes::stop()
{
	copier_.reset();
}

void Changes::report(const Result<> &stored)
{
	if (!has_failed_.exchange(!stored) && !stored)
		log::warning("changes appear only in this log: " + stored.error().what);
}

// Names a user, a service account or one of its tokens. Returns any other id as it is.
std::string Changes::name_of(const std::string &id) const
{
	const auto record = cluster_.store().get(text(records::key::tokens, id));
	if (!record || !*record)
		return users_.name_of(id);
	const auto token = identity::token_of(**record);
	return token ? text(token->meta.name.value_or(id), " of the service account ",
			    users_.name_of(token->meta.service_account_id))
		     : id;
}

void Changes::record(const AdminRequest &ended, const ChangedObject &object)
{
	using Kind = ChangeTable::Kind;
	context_.events.publish([&] { return ended; });
	if (ended.path.starts_with("/api/v1/caches/")) // These hold the data of applications.
		return;
	const Kind kind = !ended.is_success ? Kind::refusal : ended.is_login ? Kind::login : Kind::change;
	const std::string sub = short_text(ended.subject.sub),
			  author = short_text(users_.name_of(ended.subject.sub)),
			  request = short_text(text(ended.method, ' ', ended.path));
	std::string detail = ended.reason;
	for (const auto &[key, value] : ended.object)
		detail += text(detail.empty() ? "" : ", ", key, ' ', short_text(value));
	if (kind == Kind::login)
		users_.on_login(ended.subject, std::string(ended.peer));
	if (kind == Kind::change)
		log::info(text("change by ", author, author == sub ? "" : text(" (", sub, ')'), " from ",
			       ended.peer, ": ", request, detail.empty() ? "" : ": ", detail));
	const std::string sentence = describe_change(ended, object, std::bind_front(&Changes::name_of, this));
	const std::string description = short_text(sentence, description_limit_bytes) +
					(sentence.size() > description_limit_bytes ? "…" : "");
	const std::string_view action =
		ended.is_login ? "Log in" : ended.summary.substr(0, ended.summary.find(';'));
	report(table_->add(kind, context_.now_ms(),
			   {{"node", own_node_name(context_.config)},
			    {"author", author},
			    {"sub", sub},
			    {"peer", ended.peer},
			    {"action", action},
			    {"description", description.empty() ? action : description},
			    {"request", request},
			    {"detail", detail},
			    {"status", ended.status}}));
}

api::Response Changes::list(api::Services &services, const api::Call &call)
{
	if (!context_.startup.is_serving)
		return api::error_response(503, "neuwerkd is starting");
	QueryReader query(call);
	const history::Filter filter = read_times_and_word(query);
	const auto kind = query.enumerator<ChangeTable::Kind>("kind", ChangeTable::kind_names);
	const std::size_t limit = read_page_size(query);
	if (query.refusal)
		return *query.refusal;
	const bool is_own_list = call.request.path == own_changes_path;
	const auto own = is_own_list && !query.text("after").empty()
				 ? ChangeCopier::answer(*table_, cluster_.node_id(), query.text("after"))
				 : table_->list(filter, kind, limit);
	if (!own || is_own_list)
		return api::own_report(own.transform(
			[](const boost::json::array &items) { return boost::json::serialize(items); }));
	history::Page page(limit);
	const auto add = std::bind_front(&history::Page::add, &page);
	std::ranges::for_each(*own, add);
	const auto coverage = api::visit_peer_items(
		services, call,
		{api::Report::Kind::changes, std::string(own_changes_path), call.request.query}, add);
	return coverage ? api::Response{.body = boost::json::serialize(page.finish(*coverage))}
			: api::error_response(coverage.error());
}

void Changes::add_routes(api::Routes &routes, api::Services &services)
{
	if (!copier_ && (services.cluster || !context_.config.gossip.records_fabric.empty()))
		copier_ = std::make_unique<ChangeCopier>(*table_, services.peers);
	for (const auto &[path, summary] :
	     {std::pair("/api/v1/changes", "List administrative changes, logins and refusals, newest first"),
	      {"/api/v1/changes/local", "Internal: list the changes of this member"}})
		routes.push_back(
			{.method = api::Method::get,
			 .path = path,
			 .access = api::Access::admin,
			 .reads = api::Reads::no_body,
			 .documentation = {.tag = "Diagnostics",
					   .summary = summary,
					   .response = changes_schema,
					   .query = {"since", "until", "kind", "search", "limit", "cursor"}},
			 .handle = std::bind_front(&Changes::list, this, std::ref(services))});
}

} // namespace neuwerk::daemon
