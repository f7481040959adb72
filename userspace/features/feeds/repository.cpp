// Guards each write with the revision of the status record, so that a later writer stops an earlier one.
#include "features/feeds/repository.h"

#include "base/heap.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/records/records.h"

namespace neuwerk::feeds {

namespace {

using Operations = std::vector<state::Operation>;

constexpr const char *own_actor = "neuwerkd";
constexpr const char *changed_meanwhile = "the feed was changed meanwhile: try again";

std::string definition_key(std::string_view name)
{
	return text(records::key::feed_definitions, name);
}

std::string status_key(std::string_view name)
{
	return text(records::key::feed_statuses, name);
}

void append(Operations &to, Operations more)
{
	std::ranges::move(more, std::back_inserter(to));
}

} // namespace

std::vector<std::string> pages_of(std::string content)
{
	std::vector<std::string> pages;
	pages.push_back(std::move(content));
	return pages;
}

Result<StoredFeed> Repository::stored_of(const state::Record &definition) const
{
	auto feed = NW_TRY(Definition::of_record(definition.value, deps_.sealing));
	return deps_.store.get(status_key(feed.name))
		.transform([&](const std::optional<state::Record> &status) {
			return StoredFeed{std::move(feed), Status::parse(status ? status->value : ""),
					  status ? status->revision : 0};
		});
}

Result<StoredFeed> Repository::get(const std::string &name) const
{
	const auto record = check_feed_name(name) ? deps_.store.get(definition_key(name)) : std::nullopt;
	if (record && !*record)
		return fail(ErrorKind::not_found, "feed not found: see `neuwerkctl feed list`");
	return record.and_then([&](const std::optional<state::Record> &found) { return stored_of(*found); });
}

// One damaged record must not stop the other feeds.
Result<std::vector<StoredFeed>> Repository::list() const
{
	return deps_.store.list(records::key::feed_definitions)
		.transform([&](const std::vector<state::Record> &records) {
			std::vector<StoredFeed> all;
			for (const state::Record &record : records)
				if (auto feed = stored_of(record))
					all.push_back(std::move(*feed));
				else
					all.push_back(
						{{record.key.substr(records::key::feed_definitions.size())},
						 {.error = feed.error().what}});
			return all;
		});
}

Result<> Repository::write(StoredFeed &feed, Operations operations, const std::string &actor)
{
	const std::string key = status_key(feed.definition.name);
	append(operations, {state::require(key, feed.revision), state::put(key, feed.status.json())});
	const auto written = deps_.store.write({std::move(operations), actor});
	if (!written && written.error().kind == ErrorKind::conflict)
		return fail(ErrorKind::conflict, changed_meanwhile);
	return written.transform([&](state::Index) { feed.revision++; });
}

Result<Version> Repository::read(const Definition &feed, std::vector<std::string> pages)
{
	const std::scoped_lock lock(read_mutex_);
	const LargeWork work(pages.front().size() * pages.size());
	auto version = read_version(std::move(pages), feed, deps_.never_blocked(), deps_.now_ms() / 1000);
	if (!version)
		return fail(version.error().kind, "the list was refused: " + version.error().what);
	if (const auto fits = deps_.check_size(feed.name, version->summary); !fits)
		return fail(ErrorKind::invalid_argument, "the list was refused: " + fits.error().what);
	return version;
}

Result<> Repository::store_version(StoredFeed &feed, Version version, Operations more,
				   const std::string &actor)
{
	const std::string &name = feed.definition.name;
	Status &status = feed.status;
	ContentStore content(deps_.store, name);
	const auto loaded = deps_.load(name);
	const auto old = content.head(false);
	auto operations = NW_TRY(old.and_then([&](const auto &) {
		return content.stage(version.parts, version.head,
				     state::require(status_key(name), feed.revision),
				     !loaded && loaded.error().kind == ErrorKind::corrupt);
	}));
	sets::FeedHead &head = version.head;
	const bool is_same = *old && has_same_parts(**old, head);
	head.version = (*old ? (*old)->version : 0) + (is_same ? 0 : 1);
	head.updated_ms = is_same ? (*old)->updated_ms : deps_.now_ms();
	head.source = feed.definition.source();
	head.severity = feed.definition.severity;
	// A hold keeps the enforced version. Without one, it would leave a block list empty.
	const bool is_new_source = std::exchange(status.has_new_source, false);
	status.hold_reason =
		status.has_entries()
			? reason_to_hold(is_new_source ? Summary() : status.enforced, version.summary)
			: "";
	const bool is_held = !status.hold_reason.empty();
	status.held = is_held ? version.summary : Summary();
	if (!is_held) {
		status.enforced = version.summary;
		status.succeeded_ms = deps_.now_ms();
	}
	version.parts = {};
	return content.keep(is_held ? *old : head, is_held ? std::optional(head) : std::nullopt)
		.and_then([&](Operations &&heads) {
			append(operations, std::move(heads));
			append(operations, std::move(more));
			return write(feed, std::move(operations), actor);
		})
		.transform([&] {
			(void)deps_.load(name);
		}); // /ready reports a failure, and the node tries again.
}

Result<> Repository::put(const Definition &feed, std::optional<std::string> content, const std::string &actor,
			 bool may_replace, const Precondition &precondition)
{
	if (content && !feed.url.empty())
		return fail(ErrorKind::invalid_argument, "a feed has either a url or uploaded content");
	std::optional<Version> version;
	if (content) {
		version = NW_TRY(read(feed, pages_of(std::move(*content))));
	}
	const std::scoped_lock lock(write_mutex_);
	NW_TRY(precondition ? precondition() : Result<>());
	const auto all = NW_TRY(list());
	const auto old = std::ranges::find(all, feed.name,
					   [](const StoredFeed &each) { return each.definition.name; });
	if (old != all.end() && !may_replace)
		return fail(ErrorKind::conflict,
			    text("feed ", feed.name,
				 " exists: edit it, refresh it, or replace all its settings (--replace)"));
	if (old == all.end() && all.size() >= sets::feed_limit_count)
		return fail(ErrorKind::conflict,
			    text("the limit is ", sets::feed_limit_count, " feeds: delete one"));
	const bool is_new_source = old == all.end() || !old->definition.reads_like(feed);
	if (is_new_source && feed.url.empty() && !version)
		return fail(ErrorKind::invalid_argument,
			    old != all.end() && old->definition.url.empty()
				    ? "this change affects how the list is read: upload its file again"
				    : "the feed needs a url, or content to upload");
	const auto status = deps_.store.get(status_key(feed.name)).value_or(std::nullopt);
	StoredFeed next{feed, Status::parse(status ? status->value : ""), status ? status->revision : 0};
	Operations operations{state::put(definition_key(feed.name), feed.record(deps_.sealing))};
	if (is_new_source)
		next.status = {.started_ms = next.status.started_ms,
			       .succeeded_ms = next.status.succeeded_ms,
			       .requested_ms = feed.url.empty() ? 0 : deps_.now_ms(),
			       .has_new_source = true,
			       .node_id = deps_.node_id,
			       .enforced = next.status.enforced};
	next.status.is_downloading = false;
	if (version) {
		next.status.started_ms = next.status.finished_ms = deps_.now_ms();
		return store_version(next, std::move(*version), std::move(operations), actor);
	}
	const ContentStore stored(deps_.store, feed.name);
	auto enforced = stored.head(false), held = is_new_source ? std::nullopt : stored.head(true);
	if (!enforced || !held)
		return std::unexpected(enforced ? held.error() : enforced.error());
	if (*enforced)
		(*enforced)->severity = feed.severity;
	return stored.keep(*enforced, *held)
		.and_then([&](Operations &&heads) {
			append(operations, std::move(heads));
			return write(next, std::move(operations), actor);
		})
		.transform([&] { (void)deps_.load(feed.name); });
}

Result<> Repository::edit(const std::string &name, std::string_view json, std::optional<std::string> content,
			  const std::string &actor, const Precondition &precondition)
{
	const Definition before = NW_TRY(get(name)).definition, after = NW_TRY(before.edited(json));
	return put(after, std::move(content), actor, true, [&]() -> Result<> {
		NW_TRY(precondition ? precondition() : Result<>());
		const auto now = NW_TRY(get(name));
		return now.definition == before ? Result<>() : fail(ErrorKind::conflict, changed_meanwhile);
	});
}

Result<> Repository::upload(const std::string &name, std::string content, const std::string &actor)
{
	const auto feed = NW_TRY(get(name));
	if (!feed.definition.url.empty())
		return fail(ErrorKind::invalid_argument, "the feed has a url, so it takes no upload");
	return edit(name, "{}", std::move(content), actor);
}

Result<> Repository::request_download(const std::string &name, bool is_forced, const std::string &actor)
{
	const std::scoped_lock lock(write_mutex_);
	auto feed = NW_TRY(get(name));
	const std::int64_t now_ms = deps_.now_ms(),
			   earliest_ms = feed.status.earliest_ms(feed.definition, now_ms);
	if (feed.definition.url.empty())
		return fail(ErrorKind::invalid_argument, "the feed has no url: upload a file instead");
	if (now_ms < earliest_ms && !is_forced)
		return fail(ErrorKind::conflict,
			    text("the publisher allows the next download at ",
				 format_time_s(earliest_ms / 1000),
				 "; an earlier one needs force, and may get this address blocked"));
	feed.status.requested_ms = now_ms;
	feed.status.is_downloading = false;
	feed.status.validators = {};
	feed.status.node_id = deps_.node_id;
	return write(feed, {}, actor);
}

Result<> Repository::approve(const std::string &name, std::string_view id, const std::string &actor)
{
	const std::scoped_lock lock(write_mutex_);
	auto feed = get(name);
	const ContentStore content(deps_.store, name);
	auto held = feed.and_then([&](const StoredFeed &) { return content.head(true); });
	if (!held || !*held)
		return held ? fail(ErrorKind::conflict, "no version of the feed awaits approval")
			    : std::unexpected(held.error());
	if (!id.empty() && id != feed->status.held.id)
		return fail(ErrorKind::conflict, "another version awaits approval now: review that one");
	if (auto fits = deps_.check_size(name, feed->status.held); !fits)
		return fail(ErrorKind::conflict, fits.error().what);
	(*held)->updated_ms = deps_.now_ms();
	(*held)->severity = feed->definition.severity;
	feed->status.enforced = std::exchange(feed->status.held, {});
	feed->status.hold_reason.clear();
	feed->status.succeeded_ms = feed->status.finished_ms;
	feed->status.is_downloading = false;
	auto heads = NW_TRY(content.keep(*held, std::nullopt));
	NW_TRY(write(*feed, std::move(heads), actor));
	(void)deps_.load(name);
	return {};
}

Result<> Repository::erase(const std::string &name, const std::string &actor,
			   const Precondition &precondition)
{
	const std::scoped_lock lock(write_mutex_);
	NW_TRY(precondition ? precondition() : Result<>());
	if (const auto feed = get(name); !feed && feed.error().kind == ErrorKind::not_found)
		return std::unexpected(feed.error());
	Operations operations = ContentStore(deps_.store, name).erase_all();
	append(operations, {state::erase(definition_key(name)), state::erase(status_key(name))});
	return deps_.store.write({std::move(operations), actor}).transform([&](state::Index) {
		(void)deps_.load(name);
	});
}

std::optional<Download> Repository::reuse_preview(const Definition &feed)
{
	const std::scoped_lock lock(previewed_mutex_);
	if (previewed_.url != feed.url ||
	    std::abs(deps_.now_ms() - previewed_.time_ms) >= feed.shortest_pause_s() * 1000)
		return std::nullopt;
	return Download{previewed_.pages};
}

Download Repository::preview(const Definition &feed, const DownloadOptions &options)
{
	if (auto reused = reuse_preview(feed))
		return std::move(*reused);
	Download result = download(feed, {}, options);
	const std::scoped_lock lock(previewed_mutex_);
	if (result.pages && feed.shortest_pause_s() != 0)
		previewed_ = {feed.url, deps_.now_ms(), *result.pages};
	return result;
}

Result<> Repository::refresh(StoredFeed feed, const DownloadOptions &options)
{
	feed.status.failure_count += feed.status.is_downloading ? 1 : 0;
	feed.status.is_downloading = true;
	feed.status.started_ms = deps_.now_ms();
	feed.status.node_id = deps_.node_id;
	std::unique_lock lock(write_mutex_);
	NW_TRY(write(feed, {}, own_actor));
	lock.unlock();
	const bool is_intact = deps_.load(feed.definition.name).has_value();
	auto reused = feed.status.has_new_source ? reuse_preview(feed.definition) : std::nullopt;
	Download result = reused ? std::move(*reused)
				 : download(feed.definition,
					    is_intact && feed.status.has_entries() ? feed.status.validators
										   : Validators(),
					    options);
	if (options.is_cancelled && options.is_cancelled())
		return {};
	return finish(feed, std::move(result));
}

Result<> Repository::finish(StoredFeed &feed, Download download)
{
	const bool is_modified = !download.pages || !download.pages->empty();
	auto version = download.pages.and_then([&](std::vector<std::string> &pages) {
		return pages.empty() ? Result<Version>() : read(feed.definition, std::move(pages));
	});
	const std::scoped_lock lock(write_mutex_);
	// A deleted feed's revision starts again, so the revision alone does not identify the claim.
	if (const auto now = get(feed.definition.name);
	    !now || now->definition != feed.definition || now->status.started_ms != feed.status.started_ms)
		return {};
	Status &status = feed.status;
	status.is_downloading = false;
	status.requested_ms = 0;
	status.download_count++;
	status.finished_ms = deps_.now_ms();
	status.not_before_ms =
		status.finished_ms +
		std::clamp<std::int64_t>(download.retry_after_s, 0, Status::longest_retry_after_s) * 1000;
	StoredFeed good = feed;
	good.status.error.clear();
	good.status.failure_count = 0;
	good.status.validators = download.validators;
	if (status.hold_reason.empty() && !is_modified)
		good.status.succeeded_ms = status.finished_ms;
	const auto stored = version.and_then([&](Version &each) {
		return is_modified ? store_version(good, std::move(each), {}, own_actor)
				   : write(good, {}, own_actor);
	});
	const std::string problem = stored ? good.status.hold_reason : stored.error().what;
	if (!problem.empty() && problem != status.error && problem != status.hold_reason)
		log::warning(text("feed ", feed.definition.name,
				  stored ? ": a new version awaits approval: " : ": ", problem));
	status.error = problem;
	status.failure_count++;
	status.failed_download_count++;
	return stored ? Result<>() : write(feed, {}, own_actor);
}

} // namespace neuwerk::feeds
