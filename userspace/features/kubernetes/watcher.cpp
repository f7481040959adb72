// Lists again after every error, because the server may have been restarted or restored meanwhile.
#include "features/kubernetes/watcher.h"

#include "base/percent_encoding.h"
#include "store/records/integration_record.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/spelling.h"

namespace neuwerk::kubernetes {

namespace {

using State = WatchStatus::State;

constexpr long request_timeout_ms = 20'000;
constexpr std::size_t page_limit_bytes = std::size_t{64} << 20;
constexpr int page_limit_count = 2000;
// The end of a pod then arrives as a deletion.
constexpr std::string_view unfinished_pods =
	"fieldSelector=status.phase!%3DSucceeded,status.phase!%3DFailed&";

std::string url_of(std::string_view server, const sets::Scope &scope)
{
	server = trimmed(server);
	server = server.substr(0, server.find_last_not_of('/') + 1);
	return scope.pod_namespace.empty()
		       ? text(server, "/api/v1/nodes?")
		       : text(server, "/api/v1/namespaces/", scope.pod_namespace, "/pods?", unfinished_pods);
}

Error error_of(const api::OutboundResponse &response)
{
	const char *advice = response.status == 401   ? "; the token has expired or was revoked"
			     : response.status == 403 ? "; the account needs list and watch on pods and nodes"
						      : "";
	return {response.status == 410 ? ErrorKind::conflict : ErrorKind::unavailable,
		text("status ", response.status, ": ", message_of_status(response.body), advice)};
}

} // namespace

Watcher::Watcher(Dependencies deps)
    : deps_(std::move(deps)), status_{.since = deps_.clock.now()}, thread_([this] { run(stop_.get_token()); })
{
}

Watcher::~Watcher()
{
	request_stop();
}

void Watcher::request_stop()
{
	stop_.request_stop();
	const std::scoped_lock lock(mutex_); // waits for a list that is being published
}

void Watcher::await_first_attempt(std::chrono::steady_clock::time_point deadline) const
{
	std::unique_lock lock(mutex_);
	changed_.wait_until(lock, deadline,
			    [this] { return status_.state != State::starting || status_.object_count != 0; });
}

void Watcher::expire_after(Duration grace)
{
	const std::scoped_lock lock(mutex_);
	if (status_.state != State::failing || deps_.clock.now() - status_.since < grace)
		return;
	status_.state = State::expired;
	status_.object_count = 0;
	deps_.publish(nullptr);
}

void Watcher::retry_now()
{
	const std::scoped_lock lock(mutex_);
	is_retry_wanted_ = true;
	changed_.notify_all();
}

WatchStatus Watcher::status() const
{
	const std::scoped_lock lock(mutex_);
	return status_;
}

void Watcher::publish(ObjectTable &table, bool is_watching)
{
	sets::SharedList list = table.take_list();
	const std::scoped_lock lock(mutex_);
	if (stop_.stop_requested())
		return;
	if (list)
		deps_.publish(std::move(list));
	status_.object_count = table.size();
	status_.state = State::watching;
	status_.since = deps_.clock.now();
	if (is_watching) // An account that may list but not watch keeps its error.
		status_.error.clear();
	changed_.notify_all();
}

Result<std::string> Watcher::get(const Credentials &credentials, const std::string &query,
				 std::function<bool(std::string_view)> on_data, const std::stop_token &stop)
{
	const bool is_watch = static_cast<bool>(on_data);
	const auto is_cancelled = [&] {
		const std::scoped_lock lock(mutex_);
		return stop.stop_requested() || is_retry_wanted_;
	};
	auto response = deps_.fetch(
		{.url = url_of(credentials.url, deps_.scope) + query,
		 .timeout_ms = request_timeout_ms + (is_watch ? watch_timeout_s * 1000L : 0),
		 .headers = {"Authorization: Bearer " + credentials.token, "Accept: application/json"},
		 .ca_pem = credentials.ca_pem,
		 .limit_bytes = page_limit_bytes,
		 .accepts_compression = !is_watch,
		 .on_data = std::move(on_data),
		 .is_cancelled = is_cancelled});
	if (!response)
		return is_cancelled() ? fail(ErrorKind::conflict, "cancelled")
				      : std::unexpected(response.error());
	retry_after_ = std::chrono::steady_clock::now() +
		       std::chrono::seconds(
			       std::clamp<std::int64_t>(response->retry_after_s, 0, longest_retry_after_s));
	if (response->status != 200)
		return std::unexpected(error_of(*response));
	return std::move(response->body);
}

// A quiet watch has no bookmark, so its clean end is the only sign of success.
Result<> Watcher::watch(const Credentials &credentials, ObjectTable &table, const std::stop_token &stop)
{
	Result<> applied;
	table.begin_watch();
	const auto on_data = [&](std::string_view bytes) {
		applied = table.add_events(bytes);
		if (applied)
			publish(table, true);
		return applied.has_value();
	};
	const auto ended = get(credentials,
			       text("watch=true&allowWatchBookmarks=true&timeoutSeconds=", watch_timeout_s,
				    "&resourceVersion=", percent_encoded(table.resource_version())),
			       on_data, stop);
	return applied.and_then(
		[&] { return ended.transform([&](const std::string &) { publish(table, true); }); });
}

// Returns when it is time for the next list. The old members stay until that list is complete.
Result<> Watcher::follow(const std::stop_token &stop, Duration &retry)
{
	const bool has_watch_failed = std::exchange(has_watch_failed_, false);
	const auto credentials = NW_TRY(deps_.credentials());
	std::unique_lock lock(mutex_);
	status_.token_expires_s = records::expiry_of_token(credentials.token);
	lock.unlock();
	ObjectTable table;
	std::string next_page;
	for (int count = 0; count == 0 || !next_page.empty(); count++) {
		const auto read =
			get(credentials,
			    text("limit=", page_size,
				 next_page.empty() ? "" : "&continue=", percent_encoded(next_page)),
			    {}, stop)
				.and_then([&](const std::string &page) { return table.add_page(page); });
		if (!read || count == page_limit_count)
			return read ? fail(ErrorKind::unavailable, "the list does not end")
				    : std::unexpected(read.error());
		next_page = *read;
	}
	publish(table, !has_watch_failed);
	for (const Instant end = deps_.clock.now() + relist_period; deps_.clock.now() < end;) {
		const Instant started = deps_.clock.now();
		if (auto watched = watch(credentials, table, stop); !watched) {
			has_watch_failed_ = watched.error().kind != ErrorKind::conflict;
			return watched;
		}
		retry = first_retry;
		if (deps_.clock.now() - started < first_retry) // The server is shutting down.
			break;
	}
	return {};
}

void Watcher::run(const std::stop_token &stop)
{
	for (Duration retry = first_retry; !stop.stop_requested();) {
		const auto started = std::chrono::steady_clock::now();
		const Result<> outcome = follow(stop, retry);
		std::unique_lock lock(mutex_);
		const bool has_failed = !outcome && outcome.error().kind != ErrorKind::conflict;
		if (has_failed && status_.state != State::failing && status_.state != State::expired) {
			status_.state = State::failing;
			status_.since = deps_.clock.now();
		}
		if (has_failed && std::exchange(status_.error, outcome.error().what).empty())
			log::warning(text("kubernetes: ", printable(deps_.scope.list_name()), ": ",
					  status_.error));
		changed_.notify_all();
		changed_.wait_until(lock, stop, std::max(started + retry, retry_after_),
				    [this] { return is_retry_wanted_; });
		retry = std::exchange(is_retry_wanted_, false) || !has_failed
				? first_retry
				: std::min(2 * retry, longest_retry);
	}
	has_stopped_ = true;
}

} // namespace neuwerk::kubernetes
