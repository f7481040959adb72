// Runs one poll: read the history, download, read the history again, decide, write.
//
// Every member polls. In a Raft cluster the expected revision lets only one of them write a version. In a
// leaderless cluster each member waits for those of a lower rank.
#include "features/policy_source/follower.h"

#include "base/crypto/crypto.h"
#include "base/printable.h"
#include "base/text.h"
#include "policy/policy.h"

namespace neuwerk::policy_source {

namespace {

constexpr std::size_t shown_digest_count = 12, error_limit_bytes = 1000;
constexpr Duration shortest_pause = std::chrono::milliseconds(200);

std::string digest_of(std::string_view content)
{
	return crypto::to_hex(crypto::sha256(content));
}

} // namespace

Follower::Follower(const SourceConfig &config, Dependencies deps)
    : deps_(std::move(deps)), url_(config.shown_url()), period_(std::chrono::seconds(config.poll_s))
{
}

void Follower::force()
{
	is_forced_ = true;
	etag_.clear();
}

Poll Follower::poll()
{
	auto done = try_poll();
	if (!done)
		done = Poll{Outcome::failed, has_policy_ ? period_ : std::min(period_, first_retry),
			    printable(done.error().what.substr(0, error_limit_bytes))};
	is_forced_ = is_forced_ && done->outcome == Outcome::waiting;
	if (const auto history = read_history()) {
		done->matching_revision = matching_revision(*history);
		done->loaded_revision = history->loaded_revision;
	}
	return *done;
}

Result<Follower::History> Follower::read_history() const
{
	const auto records = NW_TRY(deps_.history());
	const Peers peers = deps_.peers();
	History history{.rank = std::min(peers.rank, rank_limit_count)};
	if (!records.empty()) {
		history.head = records.front().revision;
		history.is_head_loaded = records.front().source == url_source;
	}
	for (const api::PolicyRecord &record : records) {
		const auto version = version_of(record);
		if (!version || peers.lost_revisions.contains(record.revision))
			continue;
		if (history.loaded.empty())
			history.loaded_revision = record.revision;
		history.loaded.push_back(*version);
	}
	return history;
}

Result<Poll> Follower::try_poll()
{
	const auto before = NW_TRY(read_history());
	has_policy_ = before.head != 0;
	const auto document = download();
	if (!document) {
		progress_.held_count = 0;
		return std::unexpected(document.error());
	}
	const auto history = NW_TRY(read_history());
	// Another member has loaded a version meanwhile, which may be later than this download.
	if (history.loaded != before.loaded)
		return Poll{Outcome::waiting, shortest_pause};
	return act(history, *document);
}

// Returns nullopt if the document is still `seen_`.
Result<std::optional<std::string>> Follower::download()
{
	auto got = NW_TRY(deps_.download(deps_.clock.now() < etag_expiry_ ? etag_ : ""));
	if (!got.document)
		return std::nullopt;
	const Version version{digest_of(url_), digest_of(*got.document), got.modified_s};
	if (version.digest != seen_.digest)
		progress_ = {};
	if (is_forced_ || deps_.clock.now() >= etag_expiry_ || version.digest != seen_.digest) {
		progress_.rejection.reset();
		etag_expiry_ = deps_.clock.now() + etag_lifetime;
	}
	seen_ = version;
	etag_ = got.etag;
	return std::move(got.document);
}

Result<Poll> Follower::act(const History &history, const std::optional<std::string> &document)
{
	const bool is_edited = !history.loaded.empty() && matching_revision(history) == 0;
	is_forced_ = is_forced_ && !is_edited;
	const Decision decision =
		is_forced_ ? Decision::apply : decide(seen_, history.loaded, progress_.was_current);
	if (decision == Decision::current) {
		progress_ = {.was_current = true};
		return Poll{Outcome::unchanged, period_};
	}
	if (progress_.rejection)
		return std::unexpected(*progress_.rejection);
	// Uploading the same content again changes Last-Modified, which only a full response shows.
	const std::string etag = std::exchange(etag_, "");
	if (!document)
		return Poll{Outcome::waiting, shortest_pause};
	if (decision == Decision::other_address)
		return fail(ErrorKind::conflict,
			    text("revision ", history.loaded_revision,
				 " came from another URL; set the same policy.url on all members"));
	if (decision == Decision::outdated)
		return fail(ErrorKind::conflict,
			    text("the server sends a version that revision ", history.loaded_revision,
				 " has replaced; to return to it, upload it again",
				 is_edited ? "" : " or reload neuwerkd"));
	if (decision == Decision::hold && progress_.held_count < hold_poll_count) {
		progress_.held_count++;
		return Poll{Outcome::waiting, period_,
			    text("the server sends a version that may be older than revision ",
				 history.loaded_revision, "; it is applied if it stays for ", hold_poll_count,
				 " polls", is_edited ? "" : ", or at a reload")};
	}
	// Within one period, the first member has polled too. All members poll at once when they start.
	const Duration delay = history.rank == 0 || is_forced_
				       ? Duration()
				       : static_cast<int>(history.rank) * rank_delay +
						 (history.loaded.empty() ? Duration() : period_);
	const Instant now = deps_.clock.now(), due = progress_.write_due.value_or(now + delay);
	progress_.write_due = due;
	if (now < due && !is_forced_)
		return Poll{Outcome::waiting, std::min(due - now, period_)};
	auto applied = apply(history, *document);
	if (progress_.rejection || (applied && applied->outcome == Outcome::applied))
		etag_ = etag;
	return applied;
}

Result<Poll> Follower::apply(const History &history, const std::string &document)
{
	// Without a request, the write makes a revision only if the policy changes.
	const bool is_recorded = history.is_head_loaded && !history.loaded.empty() &&
				 history.loaded.front().digest == seen_.digest;
	const auto written =
		holds_nothing(document)
			? Result<>(fail(ErrorKind::invalid_argument, "the document is empty"))
			: deps_.write({.document = document,
				       .is_yaml = policy::syntax_of(document) == policy::Syntax::yaml,
				       .author = "neuwerkd",
				       .message = text(url_, " with SHA-256 ",
						       seen_.digest.substr(0, shown_digest_count)),
				       .source = url_source,
				       .expected_revision = history.head,
				       .request = is_recorded ? "" : request_of(seen_)});
	if (written) {
		progress_ = {.was_current = true};
		return Poll{Outcome::applied, period_};
	}
	if (written.error().kind == ErrorKind::invalid_argument)
		progress_.rejection = written.error();
	else if (const auto now = read_history(); now && now->head != history.head)
		return Poll{Outcome::waiting, shortest_pause};
	return std::unexpected(written.error());
}

// A rollback can restore the policy of the loaded version under a new number.
std::uint64_t Follower::matching_revision(const History &history)
{
	if (history.loaded.empty() || history.is_head_loaded)
		return history.is_head_loaded ? history.head : 0;
	if (const std::pair pair(history.head, history.loaded_revision); pair != compared_) {
		const auto head = deps_.revision(pair.first), loaded = deps_.revision(pair.second);
		if (!head || !loaded)
			return 0;
		compared_ = pair;
		are_compared_equal_ = head->document == loaded->document && head->mode == loaded->mode;
	}
	return are_compared_equal_ ? history.head : 0;
}

} // namespace neuwerk::policy_source
