// Starts and stops watchers as the policy changes, and reports their state.
#include "features/kubernetes/kubernetes.h"

#include "api/handling/stored_integrations.h"
#include "base/printable.h"
#include "base/timestamps.h"
#include "controller/component/metrics_page.h"
#include "features/kubernetes/routes_integrations.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

using State = kubernetes::WatchStatus::State;

constexpr std::array<std::string_view, 4> state_names{"starting", "watching", "failing", "expired"};

// clang-format off
constexpr std::string_view status_schema = R"({"type": "array", "items": {"type": "object", "properties": {
"integration": {"type": "string"}, "namespace": {"type": ["string", "null"], "description": "null for the nodes"},
"state": {"type": "string", "enum": ["starting", "watching", "failing", "expired"]},
"objects": {"type": "integer", "description": "pods or nodes that have an address"}, "error": {"type": "string"},
"members_expire_at": {"type": ["string", "null"], "description": "while the state is failing"},
"token_expires_at": {"type": ["string", "null"]}}}})";
// clang-format on

} // namespace

Kubernetes::Kubernetes(Context &context, ClusterNode &cluster, NamedSets &sets)
    : context_(context), cluster_(cluster), sets_(sets)
{
	sets.on_new_scopes(std::bind_front(&Kubernetes::prepare, this));
}

Result<> Kubernetes::start(Phase phase)
{
	if (phase != Phase::records || context_.config.subscription)
		return {};
	integration_watch_ =
		cluster_.store().watch(std::string(records::key::integrations),
				       [this](const auto &) { have_integrations_changed_ = true; });
	std::unique_lock lock(mutex_);
	is_running_ = true;
	for (const auto &[name, list] : sets_.lists(sets::ListKind::scope))
		use(*active_scopes_.insert(sets::Scope::of_list(sets::current_list_name(name))).first);
	lock.unlock();
	tick();
	context_.loop.every(tick_period, [this] { tick(); });
	return {};
}

void Kubernetes::stop()
{
	integration_watch_.reset();
	std::unique_lock lock(mutex_);
	is_running_ = false;
	const auto running = std::exchange(watched_, {});
	const auto stopping = std::exchange(stopping_, {});
	lock.unlock();
	for (const auto &[scope, each] : running)
		each.watcher->request_stop();
}

Result<kubernetes::Credentials> Kubernetes::credentials_of(const std::string &integration) const
{
	const auto found = NW_TRY(api::find_integration(cluster_.store(), integration));
	auto token = NW_TRY(crypto::unseal(cluster_.sealing(), found.integration.token_envelope));
	if (token != printable_ascii(token))
		return fail(ErrorKind::invalid_argument, "the token has a line break or another invalid "
							 "character");
	return kubernetes::Credentials{found.integration.api_server_url, found.integration.ca_cert_pem,
				       std::move(token)};
}

std::shared_ptr<kubernetes::Watcher> Kubernetes::use(const sets::Scope &scope)
{
	Watched &entry = watched_[scope];
	entry.used = context_.clock.now();
	if (!entry.watcher)
		entry.watcher = std::make_shared<kubernetes::Watcher>(kubernetes::Watcher::Dependencies{
			scope, context_.clock, [this, scope] { return credentials_of(scope.integration); },
			[this, name = scope.list_name()](sets::SharedList list) {
				publish(name, std::move(list));
			}});
	return entry.watcher;
}

void Kubernetes::publish(const std::string &name, sets::SharedList list)
{
	constexpr auto kind = sets::ListKind::scope;
	if (list) {
		(void)sets_.put(kind, {{name, std::move(list)}, {sets::stale_list_name(name), nullptr}});
	} else if (const sets::Lists known = sets_.lists(kind); known.contains(name)) {
		(void)sets_.put(kind, sets::made_stale({{name, known.at(name)}}));
	}
}

void Kubernetes::prepare(const std::set<sets::Scope> &scopes)
{
	std::vector<std::shared_ptr<kubernetes::Watcher>> awaited;
	const sets::Lists known = sets_.lists(sets::ListKind::scope);
	std::unique_lock lock(mutex_);
	for (const sets::Scope &scope : scopes)
		if (is_running_ && watched_.size() < watcher_limit_count)
			if (auto watcher = use(scope); !known.contains(scope.list_name()))
				awaited.push_back(std::move(watcher));
	lock.unlock();
	const auto deadline = std::chrono::steady_clock::now() + first_list_timeout;
	for (const auto &watcher : awaited)
		watcher->await_first_attempt(deadline);
}

// During a staged roll-out, data planes still enforce the scopes of the previous policy.
void Kubernetes::tick()
{
	const auto active = sets_.active_policy();
	const sets::Lists known = sets_.lists(sets::ListKind::scope);
	const std::scoped_lock lock(mutex_);
	if (!is_running_)
		return;
	if (active != seen_policy_ || !std::exchange(has_ticked_, true))
		if (auto scopes =
			    (seen_policy_ = active) ? scopes_of(active->written) : std::set<sets::Scope>();
		    scopes != active_scopes_)
			previous_scopes_ = std::exchange(active_scopes_, std::move(scopes));
	if (!context_.config.publication)
		previous_scopes_.clear();
	bool is_complete = true;
	for (const auto *scopes : {&active_scopes_, &previous_scopes_})
		for (const sets::Scope &scope : *scopes)
			is_complete &= use(scope)->status().state == State::expired ||
				       known.contains(scope.list_name());
	if (is_complete && context_.startup.is_serving)
		sets_.mark_complete(sets::ListKind::scope);
	const bool reconnects = have_integrations_changed_.exchange(false);
	std::erase_if(stopping_, [](const auto &watcher) { return watcher->has_stopped(); });
	std::erase_if(watched_, [&](const auto &entry) {
		const auto &[scope, each] = entry;
		const std::string stale = sets::stale_list_name(scope.list_name());
		each.watcher->expire_after(
			std::chrono::seconds(known.contains(stale) ? 0 : context_.config.kubernetes_grace_s));
		if (reconnects)
			each.watcher->retry_now();
		if (context_.clock.now() - each.used < unused_timeout)
			return false;
		stopping_.emplace_back(each.watcher)->request_stop();
		(void)sets_.put(sets::ListKind::scope, {{scope.list_name(), nullptr}, {stale, nullptr}});
		return true;
	});
}

std::map<sets::Scope, kubernetes::WatchStatus> Kubernetes::statuses() const
{
	std::map<sets::Scope, kubernetes::WatchStatus> all;
	const auto active = sets_.active_policy();
	const std::scoped_lock lock(mutex_);
	for (const sets::Scope &scope : active ? scopes_of(active->written) : std::set<sets::Scope>())
		if (const auto found = watched_.find(scope); found != watched_.end())
			all[scope] = found->second.watcher->status();
	return all;
}

std::string Kubernetes::status_json() const
{
	namespace json = boost::json;
	json::array all;
	for (const auto &[scope, status] : statuses()) {
		const std::int64_t failing_s =
			std::chrono::duration_cast<std::chrono::seconds>(context_.clock.now() - status.since)
				.count();
		const std::int64_t end_s =
			context_.now_ms() / 1000 - failing_s + context_.config.kubernetes_grace_s;
		all.push_back(
			{{"integration", scope.integration},
			 {"namespace",
			  scope.pod_namespace.empty() ? json::value() : json::value(scope.pod_namespace)},
			 {"state", state_names.at(static_cast<std::size_t>(status.state))},
			 {"objects", status.object_count},
			 {"error", status.error},
			 {"members_expire_at",
			  status.state == State::failing ? json::value(format_time_s(end_s)) : json::value()},
			 {"token_expires_at", status.token_expires_s == 0
						      ? json::value()
						      : json::value(format_time_s(status.token_expires_s))}});
	}
	return json::serialize(all);
}

void Kubernetes::add_routes(api::Routes &routes, api::Services &services)
{
	api::add_integrations_routes(routes, services);
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/kubernetes/watches",
		 .access = api::Access::user,
		 .reads = api::Reads::no_body,
		 .documentation =
			 {.tag = "Integrations",
			  .summary = "List the namespaces and nodes that this node watches for the policy",
			  .response = status_schema},
		 .handle = [this](const api::Call &) { return api::Response{.body = status_json()}; }});
}

// All nodes would fail together, so a fault is only a warning.
void Kubernetes::add_checks(Checks &checks) const
{
	const auto all = statuses();
	Check check{"kubernetes", true, text("watching ", all.size(), " namespaces and node lists")};
	for (const auto &[scope, status] : all) {
		const std::string name = printable(scope.integration);
		const bool is_token_ending =
			status.token_expires_s != 0 &&
			status.token_expires_s < context_.now_ms() / 1000 + token_warning_s;
		if (!status.error.empty())
			check.detail =
				text(name, ": ", status.error,
				     status.state == State::expired
					     ? "; its last known members keep only the denies of their groups"
					     : "");
		else if (is_token_ending && !check.is_warning)
			check.detail = text("the token of ", name, " expires at ",
					    format_time_s(status.token_expires_s));
		check.is_warning |= is_token_ending || !status.error.empty();
	}
	if (!all.empty())
		set_check(checks, std::move(check));
}

void Kubernetes::add_metrics(MetricsPage &page) const
{
	const auto all = statuses();
	const auto add = [&](std::string_view name, std::string_view help, const auto &value_of) {
		page.family(name, MetricType::gauge, help);
		for (const auto &[scope, status] : all)
			page.add(static_cast<double>(value_of(status)),
				 {{"integration", scope.integration}, {"namespace", scope.pod_namespace}});
	};
	add("kubernetes_watch_up", "1 while the pods of a namespace, or the nodes, are current",
	    [](const auto &status) { return status.state == State::watching; });
	add("kubernetes_objects", "Pods or nodes that have an address",
	    [](const auto &status) { return status.object_count; });
	add("kubernetes_token_expiry_timestamp_seconds", "End of the integration's token; 0 if it names none",
	    [](const auto &status) { return status.token_expires_s; });
}

} // namespace neuwerk::daemon
