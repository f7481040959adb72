// Lists the files and commands of the support archive.
#include "controller/diagnosis/sysdump.h"

#include "base/text.h"
#include "controller/diagnosis/sysdump_collector.h"
#include "controller/diagnosis/sysdump_summaries.h"

#include <algorithm>
#include <filesystem>

namespace neuwerk::daemon {

namespace {

constexpr const char *host_files[] = {
	"/etc/hostname",
	"/etc/hosts",
	"/etc/resolv.conf",
	"/etc/os-release",
	"/etc/machine-id",
	"/etc/default/neuwerk",
	"/etc/systemd/system/neuwerkd.service",
	"/lib/systemd/system/neuwerkd.service",
	"/lib/systemd/system/neuwerk.target",
	"/proc/cmdline",
	"/proc/cpuinfo",
	"/proc/meminfo",
	"/proc/mounts",
	"/proc/uptime",
	"/proc/version",
	"/proc/net/dev",
	"/proc/net/route",
	"/proc/pressure/cpu",
	"/proc/pressure/io",
	"/proc/pressure/memory",
	"/proc/sys/kernel/hostname",
	"/proc/sys/net/ipv4/ip_forward",
};

constexpr const char *interface_files[] = {"address", "carrier", "flags",     "ifindex",     "mtu",
					   "speed",   "type",    "operstate", "tx_queue_len"};

struct Command {
	const char *archive_path;
	std::vector<std::string> words;
};

std::vector<Command> commands()
{
	return {
		{"system/commands/systemctl-status-neuwerk.txt",
		 {"systemctl", "status", "--no-pager", "neuwerkd.service"}},
		{"system/commands/systemctl-show-neuwerk.txt", {"systemctl", "show", "neuwerkd.service"}},
		{"system/commands/ip-addr.txt", {"ip", "-details", "address"}},
		{"system/commands/ip-link.txt", {"ip", "-details", "-statistics", "link"}},
		{"system/commands/ip-route.txt", {"ip", "route", "show", "table", "all"}},
		{"system/commands/ip-rule.txt", {"ip", "rule"}},
		{"system/commands/ip-neighbour.txt", {"ip", "-statistics", "neighbour"}},
		{"system/journal/neuwerk-service.log", journal_command()},
	};
}

void collect_interfaces(const SysdumpSources &sources, SysdumpCollector &collector)
{
	namespace fs = std::filesystem;
	std::error_code error;
	std::vector<std::string> names;
	for (fs::directory_iterator walk(sources.root + "/sys/class/net", error), end; !error && walk != end;
	     walk.increment(error))
		names.push_back(walk->path().filename());
	std::ranges::sort(names);
	names.resize(std::min(names.size(), dump_interface_limit_count));
	for (const std::string &name : names)
		for (const char *file : interface_files)
			collector.file(text("/sys/class/net/", name, '/', file));
}

} // namespace

std::vector<std::string> journal_command()
{
	return {"journalctl", "--no-pager", "--lines", "2000", "--unit", "neuwerkd.service"};
}

Result<std::string> sysdump(const SysdumpSources &sources)
{
	const auto records = NW_TRY(sources.store.list(""));
	SysdumpCollector collector(sources);
	for (const std::string &directory : sources.directories)
		collector.tree(directory);
	if (!sources.config_path.empty())
		collector.file(sources.config_path);
	for (const char *path : host_files)
		collector.file(path);
	collect_interfaces(sources, collector);
	for (const Command &command : commands())
		collector.command(command.archive_path, command.words);
	for (const SupportFile &answer : sources.answers)
		collector.answer(answer);
	if (sources.cluster)
		collector.answer({"summary/cluster.json", sources.cluster});
	add_summaries(sources, records, collector);
	return collector.finish();
}

} // namespace neuwerk::daemon
