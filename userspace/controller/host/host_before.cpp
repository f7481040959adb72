// Saves and restores the host's original settings.
#include "controller/host/host_before.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <utility>

namespace neuwerk::daemon {

namespace {

// Normalises a sysctl value: it drops the trailing newline and replaces tabs with spaces.
std::string value_of(std::string content)
{
	std::ranges::replace(content, '\t', ' ');
	while (content.ends_with('\n') || content.ends_with(' '))
		content.pop_back();
	return content;
}

} // namespace

Result<> write_note(Files &files, const std::string &path, const std::string &content)
{
	return write_whole(files, path, content);
}

// The path may come from host-before, which the user of neuwerkd can write.
Result<> write_setting(const std::string &path, const std::string &content)
{
	const bool is_network_setting =
		path.starts_with("/proc/sys/net/ipv4/") || path.starts_with("/proc/sys/net/ipv6/");
	if (!(is_network_setting && !path.contains("/../")) && path != "/sys/kernel/rcu_expedited")
		return fail(ErrorKind::forbidden, text(path, " is not a setting that Neuwerk changes"));
	const Fd file(open(path.c_str(), O_WRONLY | O_CLOEXEC));
	if (!file || write(file.get(), content.data(), content.size()) != std::ssize(content))
		return std::unexpected(system_error("write", path, errno));
	return {};
}

HostBefore::HostBefore(Files &files, const std::string &state_directory, bool is_late, WriteSetting write)
    : files_(files), path_(state_directory + "/host-before"), is_late_(is_late), write_(std::move(write))
{
	std::istringstream lines(files_.read(path_).value_or(""));
	for (std::string line; std::getline(lines, line);)
		if (const auto space = line.find(' '); space != std::string::npos && !line.starts_with('#'))
			values_.emplace(line.substr(0, space), line.substr(space + 1));
}

Result<bool> HostBefore::change(const std::string &path, const std::string &content)
{
	const auto now = NW_TRY(files_.read(path));
	const std::string value = value_of(now);
	const bool is_so = value == content;
	if (!is_so || !is_late_)
		remember(path, value);
	if (is_so)
		return false;
	NW_TRY(write_(path, content));
	return true;
}

void HostBefore::remember(const std::string &key, const std::string &value)
{
	if (!values_.emplace(key, value).second)
		return;
	if (const auto written = save(); !written)
		log::warning(text("neuwerkd uninstall will not put back ", key, " (", value,
				  "): ", written.error().what));
}

Result<> HostBefore::forget(const std::string &key)
{
	return values_.erase(key) == 0 ? Result<>() : save();
}

Result<> HostBefore::save() const
{
	std::string content = "# What `neuwerkd uninstall` puts back.\n";
	for (const auto &[name, before] : values_)
		content += text(name, ' ', before, '\n');
	return write_note(files_, path_, content);
}

Result<bool> HostBefore::restore(const std::string &path)
{
	const auto found = values_.find(path);
	if (found == values_.end())
		return false;
	NW_TRY(write_(path, found->second));
	log::info(text("put back ", path, ": ", found->second));
	values_.erase(found);
	return save().transform([] { return true; });
}

std::string HostBefore::recall(const std::string &key) const
{
	const auto found = values_.find(key);
	return found == values_.end() ? std::string() : found->second;
}

Result<bool> HostBefore::restore()
{
	for (const auto &[path, before] : values_) {
		if (!path.starts_with('/'))
			continue;
		const auto now = files_.read(path);
		if (now ? value_of(*now) == before : now.error().kind == ErrorKind::not_found)
			continue; // or the interface that it belonged to is gone
		NW_TRY(write_(path, before));
		log::info(text("put back ", path, ": ", before));
	}
	const bool had_any = !values_.empty();
	values_.clear();
	NW_TRY(files_.remove(path_));
	return had_any;
}

} // namespace neuwerk::daemon
