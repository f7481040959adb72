// Stores the operator's drain as the empty file <state>/drained.
#include "features/balancer/drain_state.h"

namespace neuwerk::daemon {

DrainState::DrainState(Files &files, const Clock &clock, const std::string &state_directory)
    : files_(files), clock_(clock), path_(state_directory + "/drained")
{
}

// Only the presence of the file counts, so one that cannot be read drains too.
void DrainState::restore()
{
	const auto stored = files_.read(path_);
	set(&DrainReasons::by_operator, stored || stored.error().kind != ErrorKind::not_found);
}

Result<> DrainState::store(bool is_drained)
{
	if (is_drained)
		return write_whole(files_, path_, "");
	NW_TRY(files_.remove(path_));
	return files_.sync_directory(directory_of(path_));
}

Result<> DrainState::set_by_operator(bool is_drained)
{
	const std::scoped_lock lock(file_mutex_);
	if (reasons().by_operator == is_drained)
		return {};
	if (auto stored = store(is_drained); !stored) {
		(void)store(!is_drained); // Only the sync of the directory may have failed.
		return stored;
	}
	set(&DrainReasons::by_operator, is_drained);
	return {};
}

void DrainState::set_by_control_plane(bool is_drained)
{
	set(&DrainReasons::by_control_plane, is_drained);
}

void DrainState::set_by_stop()
{
	set(&DrainReasons::by_stop, true);
}

void DrainState::set(bool DrainReasons::*reason, bool value)
{
	const std::scoped_lock lock(mutex_);
	if (!reasons_.any())
		since_ = clock_.now();
	reasons_.*reason = value;
}

DrainReasons DrainState::reasons() const
{
	const std::scoped_lock lock(mutex_);
	return reasons_;
}

Duration DrainState::elapsed() const
{
	const std::scoped_lock lock(mutex_);
	return reasons_.any() ? clock_.now() - since_ : Duration::zero();
}

} // namespace neuwerk::daemon
