// The program neuwerkctl: gives the real world to run().
#include "base/error_codes.h"
#include "base/own_directory.h"
#include "base/read_limit.h"
#include "base/text.h"
#include "client/hop_transport.h"
#include "client/listener_at.h"
#include "nouns.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <sstream>
#include <thread>

namespace {

using namespace neuwerk::cli;

bool write_to(std::FILE *file, std::string_view text)
{
	return std::fwrite(text.data(), 1, text.size(), file) == text.size() && std::fflush(file) == 0;
}

// The neuwerkd beside this program, or in the sbin beside its bin; empty: there is none.
std::string find_neighbour()
{
	if (const auto directory = neuwerk::own_directory(); !directory.empty())
		for (const char *beside : {"neuwerkd", "../sbin/neuwerkd"})
			if (access((directory / beside).c_str(), X_OK) == 0)
				return directory / beside;
	return {};
}

// After `run` has left its mount namespace, /proc/self/exe may lack the mount point.
const std::string neighbour = find_neighbour();

// Also where it is packaged for a service: PATH of a user often lacks sbin.
bool has_neuwerkd()
{
	if (!neighbour.empty())
		return true;
	const char *path = std::getenv("PATH");
	std::istringstream directories(neuwerk::text(path ? path : "", ":/usr/sbin:/usr/local/sbin"));
	for (std::string directory; std::getline(directories, directory, ':');)
		if (!directory.empty() && access((directory + "/neuwerkd").c_str(), X_OK) == 0)
			return true;
	return false;
}

// The neighbour, else that of PATH.
neuwerk::Result<> become_neuwerkd(const std::vector<std::string> &words)
{
	const std::string name = "neuwerkd";
	std::string own_name = "neuwerkctl"; // neuwerkd starts its error messages with argv[0]
	std::vector<char *> arguments = {own_name.data()};
	std::vector<std::string> copies = words;
	for (std::string &word : copies)
		arguments.push_back(word.data());
	arguments.push_back(nullptr);
	if (!neighbour.empty())
		execv(neighbour.c_str(), arguments.data());
	execvp(name.c_str(), arguments.data());
	neuwerk::Error error = neuwerk::system_error("run", name, errno);
	error.what += ": searched the directory of neuwerkctl and PATH";
	return std::unexpected(std::move(error));
}

void exit_after(std::chrono::milliseconds time)
{
	std::thread([time] {
		std::this_thread::sleep_for(time);
		std::_Exit(neuwerk::exit_ok);
	}).detach();
}

} // namespace

int main(int argc, char **argv)
{
	neuwerk::SystemFiles files;
	int write_fault = 0; // errno of the first output that was lost, as on a full disk
	World world{
		.variable = [](const char *name) -> std::optional<std::string> {
			const char *value = std::getenv(name);
			return value ? std::optional<std::string>(value) : std::nullopt;
		},
		.out =
			[&](std::string_view text) {
				if (!write_to(stdout, text) && write_fault == 0)
					write_fault = errno;
			},
		.error = [](std::string_view text) { (void)write_to(stderr, text); },
		.is_out_terminal = isatty(STDOUT_FILENO) != 0,
		.is_error_terminal = isatty(STDERR_FILENO) != 0,
		.is_input_terminal = isatty(STDIN_FILENO) != 0,
		.standard_input = [] { return neuwerk::read_to_end(STDIN_FILENO, "standard input"); },
		.now_s = [] { return static_cast<std::int64_t>(std::time(nullptr)); },
		.pause =
			[](std::chrono::seconds time) {
				std::this_thread::sleep_for(time);
				return true;
			},
		.connect = [&](TransportOptions options) -> std::unique_ptr<Transport> {
			if (options.target.cluster.empty())
				return curl_transport(std::move(options));
			Dial dial = dial_by_tls(files, options.target.cluster_tls);
			return hop_transport(std::move(options), std::move(dial));
		},
		.files = &files,
		.become_neuwerkd = become_neuwerkd,
		.reach = reach_by_tcp,
		.listener_at = [](const std::string &endpoint) { return listener_at(endpoint); },
		.has_neuwerkd = has_neuwerkd,
		.exit_after = exit_after,
	};
	const int exit_code = run({argv + 1, argv + argc}, world);
	if (exit_code != neuwerk::exit_ok || write_fault == 0)
		return exit_code;
	std::fprintf(stderr, "neuwerkctl: standard output: %s\n", std::strerror(write_fault));
	return neuwerk::exit_failed;
}
