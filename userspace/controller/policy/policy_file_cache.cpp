// Reads and atomically replaces the cached policy and its generation mark.
#include "controller/policy/policy_file_cache.h"

#include "base/text.h"

#include <sstream>
#include <utility>

namespace neuwerk::daemon {

PolicyFileCache::PolicyFileCache(Files &files, std::string directory)
    : files_(files), directory_(std::move(directory)), path_(directory_ + "/policy.json"),
      mark_path_(directory_ + "/policy.generation")
{
}

Result<std::optional<std::string>> PolicyFileCache::load()
{
	auto content = files_.read(path_);
	if (!content && content.error().kind != ErrorKind::not_found)
		return std::unexpected(content.error());
	return content ? std::optional(std::move(*content)) : std::nullopt;
}

Result<> PolicyFileCache::write(const std::string &path, std::string_view content)
{
	return write_whole(files_, path, content);
}

Result<> PolicyFileCache::replace(std::string_view document)
{
	const auto previous = load();
	auto written = write(path_, document);
	if (written)
		return {};
	// A failed rename changed nothing, a failed directory sync may have: both end with the old document.
	const auto restored = previous ? restore(*previous) : std::unexpected(previous.error());
	if (!restored)
		return fail(ErrorKind::internal,
			    text(written.error().what,
				 "; and the previous policy could not be put back: ", restored.error().what));
	return written;
}

Result<> PolicyFileCache::restore(const std::optional<std::string> &document)
{
	const auto stored = files_.read(path_);
	const bool unchanged =
		stored ? document == *stored : !document && stored.error().kind == ErrorKind::not_found;
	if (unchanged)
		return {};
	if (document)
		return write(path_, *document);
	NW_TRY(files_.remove(path_));
	return files_.sync_directory(directory_);
}

Result<> PolicyFileCache::mark(std::uint32_t generation, const PolicyOrigin &origin)
{
	return write(mark_path_, text(generation, ' ', origin.revision, ' ', origin.since_ms, ' ',
				      origin.policy_id, '\n'));
}

bool PolicyFileCache::may_be_older_than(std::uint32_t generation) const
{
	std::uint32_t marked = 0;
	const bool is_marked = std::istringstream(files_.read(mark_path_).value_or("")) >> marked &&
			       (marked == generation || marked == any_generation);
	return generation != 0 && !is_marked;
}

std::optional<PolicyOrigin> PolicyFileCache::take_mark(std::uint32_t generation)
{
	std::istringstream words(files_.read(mark_path_).value_or(""));
	(void)files_.remove(mark_path_);
	std::uint32_t marked = 0;
	PolicyOrigin origin;
	words >> marked >> origin.revision >> origin.since_ms >> origin.policy_id;
	return words && marked == generation ? std::optional(std::move(origin)) : std::nullopt;
}

} // namespace neuwerk::daemon
