// Writes a plan to disk, and executes it with renames that can resume after an interruption.
#include "controller/recovery/replacement.h"

#include "base/text.h"

#include <boost/json.hpp>

#include <fcntl.h>
#include <sys/stat.h>

#include <exception>
#include <filesystem>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

using Moves = std::vector<std::pair<std::string, std::string>>; // from, to

std::string successor_of(const std::string &path)
{
	return text(path, successor_suffix);
}

// Also detects a bind mount from the same filesystem.
bool is_mount_point(const std::string &path)
{
	struct statx found {};
	return statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_TYPE, &found) ==
		       0 &&
	       (found.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

// Runs before the first change.
Result<> check_movable(const Replacement &replacement)
{
	for (const auto *paths : {&replacement.replaced, &replacement.dropped})
		for (const std::string &path : *paths) {
			if (is_mount_point(path))
				return fail(ErrorKind::conflict,
					    text(path,
						 " is a mount point, which cannot be set aside: nothing was "
						 "changed; mount the directory above it instead"));
			if (is_there(path) && is_there(path + replacement.aside))
				return fail(ErrorKind::conflict,
					    text(path, replacement.aside,
						 " is there already: nothing was changed; try again"));
		}
	return {};
}

// Skips completed steps: each path is in one of three states, and continues from there.
Result<> carry_out(Files &files, const Replacement &replacement, Moves &moves)
{
	const auto move = [&](const std::string &from, const std::string &to) {
		auto moved = files.rename(from, to);
		if (moved)
			moves.emplace_back(from, to);
		return moved;
	};
	const auto set_aside = [&](const std::string &path) {
		return is_there(path) ? move(path, path + replacement.aside) : Result<>();
	};
	for (const std::string &path : replacement.replaced) {
		Result<> done;
		if (is_there(successor_of(path)))
			done = set_aside(path).and_then([&] { return move(successor_of(path), path); });
		else if (!is_there(path))
			return fail(ErrorKind::corrupt, text(path, " is gone, and so is what replaces it"));
		if (done)
			done = files.sync_directory(directory_of(path));
		if (!done)
			return done;
	}
	for (const std::string &path : replacement.dropped) {
		auto done = set_aside(path);
		if (done && is_there(directory_of(path)))
			done = files.sync_directory(directory_of(path));
		if (!done)
			return done;
	}
	return {};
}

Result<> undo(Files &files, const Moves &moves)
{
	for (auto move = moves.rbegin(); move != moves.rend(); ++move) {
		auto undone = files.rename(move->second, move->first);
		if (undone)
			undone = files.sync_directory(directory_of(move->first));
		if (!undone)
			return undone;
	}
	return {};
}

Result<> forget(Files &files, const std::string &plan_path)
{
	NW_TRY(files.remove(plan_path));
	return files.sync_directory(directory_of(plan_path));
}

std::string written(const Replacement &replacement)
{
	return json::serialize(json::object{{"aside", replacement.aside},
					    {"replaced", json::value_from(replacement.replaced)},
					    {"dropped", json::value_from(replacement.dropped)}}) +
	       '\n';
}

Result<Replacement> read_plan(const std::string &content)
{
	try {
		const json::value plan = json::parse(content);
		const auto paths = [&](std::string_view key) {
			return json::value_to<std::vector<std::string>>(plan.at(key));
		};
		return Replacement{.aside = json::value_to<std::string>(plan.at("aside")),
				   .replaced = paths("replaced"),
				   .dropped = paths("dropped")};
	} catch (const std::exception &) {
		return fail(ErrorKind::corrupt, "its plan is unreadable");
	}
}

} // namespace

bool is_there(const std::string &path)
{
	std::error_code unknown;
	return std::filesystem::exists(std::filesystem::symlink_status(path, unknown));
}

Result<> replace_together(Files &files, const std::string &plan_path, const Replacement &replacement)
{
	NW_TRY(check_movable(replacement));
	for (const std::string &path : replacement.replaced)
		NW_TRY(files.sync_directory(directory_of(path)));
	const auto plan_before = files.read(plan_path); // of a replacement that cannot be completed
	Moves moves;
	auto done = write_whole(files, plan_path, written(replacement));
	if (done)
		done = carry_out(files, replacement, moves);
	if (done) {
		(void)forget(files, plan_path); // a leftover plan has no effect at the next start
		return {};
	}
	const auto undone = undo(files, moves).and_then([&] {
		return plan_before ? write_whole(files, plan_path, *plan_before) : forget(files, plan_path);
	});
	if (undone)
		return done;
	return fail(done.error().kind,
		    text(done.error().what, "; the next start of neuwerkd goes on from here (", plan_path,
			 "): ", undone.error().what));
}

Result<bool> finish_replacement(Files &files, const std::string &plan_path)
{
	const auto content = files.read(plan_path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return false;
	if (!content)
		return std::unexpected(content.error());
	const auto replacement = NW_TRY(read_plan(*content));
	Moves moves;
	NW_TRY(carry_out(files, replacement, moves));
	NW_TRY(forget(files, plan_path));
	return true;
}

} // namespace neuwerk::daemon
