// Writes and mounts the command's resolv.conf and hosts, and the stand-ins for hidden files.
#include "sandbox/name_files.h"

#include "base/files.h"
#include "base/spelling.h"
#include "base/text.h"
#include "relay/addresses.h"
#include "sandbox/layout.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <filesystem>

namespace neuwerk::cli {

namespace {

constexpr int retry_limit_ms = 256, keeper_nice = -15;

// The mount would not follow a rename, so the file is written in place.
Result<> write_readable(const std::string &path, const std::string &content)
{
	constexpr mode_t readable = 0644;
	const Fd file(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, readable));
	const auto size = static_cast<ssize_t>(content.size());
	const bool is_written = write(file.get(), content.data(), content.size()) == size &&
				ftruncate(file.get(), size) == 0 && fchmod(file.get(), readable) == 0;
	return call_result(is_written ? 0 : -1, "write", path);
}

Result<> cover_with_copy(const std::string &path)
{
	std::error_code unused;
	return std::filesystem::equivalent(path, copy_of(path), unused) ? Result<>()
									: cover_file(path, copy_of(path));
}

// A hidden directory stays hidden while a file in it is replaced. So a file that is alone in its directory is
// hidden together with it.
class StandIn {
public:
	StandIn(const HiddenFile &file, std::size_t number) : content_(file.content)
	{
		std::error_code unused;
		path_ = std::filesystem::absolute(file.path, unused);
		const std::filesystem::path real = canonical(path_, unused), directory = real.parent_path();
		copy_ = text(sandbox::shared_directory, "/secret-", number, '/', real.filename().string());
		const auto is_sticky =
			status(directory, unused).permissions() & std::filesystem::perms::sticky_bit;
		hides_directory_ =
			is_sticky == std::filesystem::perms::none && !equivalent(directory, ".", unused) &&
			std::distance(std::filesystem::directory_iterator(directory, unused), {}) == 1;
	}

	[[nodiscard]] Result<> write() const
	{
		const std::string directory = copy_.parent_path();
		NW_TRY(make_directories(directory));
		NW_TRY(set_mode(directory, 0755));
		return write_readable(copy_, content_);
	}

	[[nodiscard]] Result<> cover() const
	{
		std::error_code error;
		if (equivalent(path_, copy_, error))
			return {};
		const std::filesystem::path real = canonical(path_, error);
		if (error)
			return std::unexpected(system_error("hide", path_.string(), error.value()));
		return hides_directory_ && real.filename() == copy_.filename()
			       ? cover_file(real.parent_path(), copy_.parent_path())
			       : cover_file(real, copy_);
	}

private:
	std::filesystem::path path_, copy_;
	std::string content_;
	bool hides_directory_ = false;
};

// Java and sudo resolve the machine's name. That must not need an option, nor count as a denial.
std::string own_name_line(const relay::Hosts &hosts)
{
	utsname machine{};
	const std::string name = uname(&machine) == 0 ? lower(machine.nodename) : "";
	return name.empty() || hosts.contains(name) ? "" : text("127.0.1.1 ", name, '\n');
}

// The mount table becomes readable with priority when it changes. A new socket does not change it.
[[noreturn]] void keep_mounted(int mount_table, const std::vector<StandIn> &stand_ins, const Step &cover_more)
{
	dup2(mount_table, STDIN_FILENO);
	close_range(STDOUT_FILENO, ~0U, 0);
	setsid();
	(void)setpriority(PRIO_PROCESS, 0, keeper_nice);
	for (int timeout_ms = 0;;) {
		pollfd table{STDIN_FILENO, POLLPRI, 0};
		if (poll(&table, 1, timeout_ms) > 0)
			timeout_ms = 0;
		bool is_done = cover_more().has_value();
		for (const StandIn &each : stand_ins)
			is_done &= each.cover().has_value();
		for (const std::string &path : {relay::resolver_path, relay::hosts_path})
			is_done &= cover_with_copy(path).has_value();
		timeout_ms = is_done ? retry_limit_ms : std::clamp(2 * timeout_ms, 1, retry_limit_ms);
	}
}

// The command must not find a child that it has not started, so init adopts the process.
Result<> start_keeper(const std::vector<StandIn> &stand_ins, const Step &cover_more)
{
	const Fd mount_table(open("/proc/self/mounts", O_RDONLY | O_CLOEXEC));
	const pid_t child = mount_table ? fork() : -1;
	if (child == 0) {
		if (fork() == 0)
			keep_mounted(mount_table.get(), stand_ins, cover_more);
		_exit(0);
	}
	return call_result(child < 0 ? child : waitpid(child, nullptr, 0), "start", "a process");
}

} // namespace

std::string copy_of(const std::string &path)
{
	return sandbox::shared_directory + path.substr(path.rfind('/'));
}

Result<> write_name_files(const relay::NameSettings &names, const std::string &proxy_host)
{
	const std::string proxy_line =
		proxy_host.empty() ? "" : text(relay::gateway_address, ' ', proxy_host, '\n');
	NW_TRY(write_readable(copy_of(relay::resolver_path),
			      text("nameserver ", relay::gateway_address, '\n', names.resolvers.settings)));
	return write_readable(copy_of(relay::hosts_path),
			      proxy_line + own_name_line(names.hosts) + names.hosts.local_lines);
}

Result<> mount_name_files(const std::vector<HiddenFile> &hidden, const Step &cover_more)
{
	NW_TRY(cover_more());
	std::vector<StandIn> stand_ins;
	for (const HiddenFile &file : hidden) {
		const StandIn &added = stand_ins.emplace_back(file, stand_ins.size());
		NW_TRY(added.write());
		NW_TRY(added.cover());
	}
	(void)cover_with_copy(relay::hosts_path); // Not every machine has that file.
	NW_TRY(cover_with_copy(relay::resolver_path));
	return start_keeper(stand_ins, cover_more);
}

} // namespace neuwerk::cli
