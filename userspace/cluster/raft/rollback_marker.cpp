// Reads and writes the files with a member's start history and its rollback marker.
#include "cluster/raft/rollback_marker.h"

#include "base/log.h"
#include "base/text.h"

#include <sstream>

namespace neuwerk::cluster {

namespace {

constexpr mode_t private_mode = 0600;

std::string marker_of(const std::string &data_directory)
{
	return data_directory + "/set-back";
}

std::string lives_of(const std::string &data_directory)
{
	return data_directory + "/lives";
}

} // namespace

std::optional<RollbackMarker> load_rollback_marker(Files &files, const std::string &data_directory)
{
	const auto content = files.read(marker_of(data_directory));
	if (!content)
		return std::nullopt;
	std::istringstream words(*content);
	RollbackMarker found;
	if (!(words >> found.raft_id) || !std::getline(words >> std::ws, found.why))
		return std::nullopt;
	return found;
}

Result<> save_rollback_marker(Files &files, const std::string &data_directory, const RollbackMarker &found)
{
	return write_whole(files, marker_of(data_directory), text(found.raft_id, ' ', found.why, '\n'),
			   private_mode);
}

Result<> remove_rollback_marker(Files &files, const std::string &data_directory)
{
	if (!files.read(marker_of(data_directory)))
		return {};
	auto removed = files.remove(marker_of(data_directory));
	return removed ? files.sync_directory(data_directory) : removed;
}

Result<consensus::StartHistory> load_start_history(Files &files, const std::string &data_directory)
{
	const std::string path = lives_of(data_directory);
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return consensus::StartHistory();
	if (!content)
		return std::unexpected(content.error());
	auto lives = consensus::StartHistory::decode(*content);
	return lives ? lives : fail(ErrorKind::corrupt, text(path, ": ", lives.error().what));
}

Result<> save_start_history(Files &files, const std::string &data_directory,
			    const consensus::StartHistory &lives)
{
	return write_whole(files, lives_of(data_directory), lives.encode(), private_mode);
}

Result<> remember_in_boot(Files &files, const std::string &data_directory, const std::string &path,
			  consensus::NodeId raft_id)
{
	const auto lives = NW_TRY(load_start_history(files, data_directory));
	const consensus::StartId life = lives.newest();
	return write_whole(files, path, text(raft_id, ' ', life.number, ' ', life.mark, '\n'), private_mode);
}

// The start id in the run directory is no longer needed once the marker exists.
Result<> compare_with_boot(Files &files, const std::string &data_directory, const std::string &path)
{
	const auto content = files.read(path);
	if (!content)
		return {}; // the first start since the machine booted
	std::istringstream words(*content);
	RollbackMarker found;
	consensus::StartId life;
	if (!(words >> found.raft_id >> life.number >> life.mark))
		return {};
	const auto lives = load_start_history(files, data_directory);
	if (lives && lives->knows(life))
		return {};
	found.why = text("since this machine booted it had its start ", life.number,
			 ", which its disk knows nothing of");
	auto done = make_directories(data_directory);
	if (done)
		done = save_rollback_marker(files, data_directory, found);
	return done ? files.remove(path) : done;
}

} // namespace neuwerk::cluster
