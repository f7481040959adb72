// Reads, writes and deletes the take-over file.
#include "controller/recovery/take_over.h"

#include "base/text.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

std::string_view name_of(TakeOver choice)
{
	return choice == TakeOver::cluster ? "cluster" : "mine";
}

std::optional<TakeOver> take_over_of(std::string_view name)
{
	for (const TakeOver choice : {TakeOver::cluster, TakeOver::mine})
		if (name == name_of(choice))
			return choice;
	return std::nullopt;
}

std::string take_over_path_of(const Config &config)
{
	return config.paths.state + "/take-over";
}

Result<std::optional<TakeOver>> read_take_over(Files &files, const Config &config)
{
	const std::string path = take_over_path_of(config);
	const auto content = files.read(path);
	if (!content && content.error().kind == ErrorKind::not_found)
		return std::nullopt;
	if (!content)
		return std::unexpected(content.error());
	const auto choice = take_over_of(content->substr(0, content->find('\n')));
	if (!choice)
		return fail(ErrorKind::invalid_argument,
			    text(path, ": neither cluster nor mine: `neuwerkctl node take-over` writes it"));
	return choice;
}

Result<> choose_take_over(Files &files, const Config &config, TakeOver choice)
{
	NW_TRY(make_directories(config.paths.state));
	return write_whole(files, take_over_path_of(config), text(name_of(choice), '\n'));
}

Result<> forget_take_over(Files &files, const Config &config)
{
	NW_TRY(files.remove(take_over_path_of(config)));
	return files.sync_directory(config.paths.state);
}

} // namespace neuwerk::daemon
