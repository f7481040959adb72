// Covers each socket with one that refuses connections, and each file with an empty one.
#include "sandbox/exits.h"

#include "base/files.h"
#include "base/text.h"
#include "sandbox/layout.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <filesystem>

namespace neuwerk::cli {

namespace {

using NamedPath = std::pair<std::string, std::string>;
constexpr mode_t open_to_all = 0666;

// Returns the path in an address such as unix:///run/docker.sock or unix:path=/tmp/bus,guid=1.
std::string path_in(const std::string &address)
{
	if (!address.starts_with("unix:") && !address.starts_with('/'))
		return {};
	const std::size_t begin = std::min(address.find('/'), address.size());
	return address.substr(begin, address.find_first_of(",;", begin) - begin);
}

std::set<NamedPath> socket_paths(const Caller &caller)
{
	std::set<NamedPath> paths{{"docker", "/run/docker.sock"},
				  {"docker", "/var/run/docker.sock"},
				  {"containerd", "/run/containerd/containerd.sock"},
				  {"containerd", "/run/docker/containerd/containerd.sock"},
				  {"containerd", "/run/k3s/containerd/containerd.sock"},
				  {"podman", "/run/podman/podman.sock"},
				  {"bus", "/run/systemd/private"}};
	const std::string usual = text("/run/user/", caller.uid);
	for (const std::string &runtime : {usual, caller.variable("XDG_RUNTIME_DIR").value_or(usual)})
		paths.insert({{"docker", runtime + "/docker.sock"},
			      {"podman", runtime + "/podman/podman.sock"},
			      {"bus", runtime + "/bus"},
			      {"bus", runtime + "/systemd/private"}});
	if (const auto home = caller.variable("HOME"))
		paths.insert({{"docker", *home + "/.docker/run/docker.sock"},
			      {"docker", *home + "/.docker/desktop/docker.sock"}});
	for (const auto &[name, variable] :
	     {std::pair("docker", "DOCKER_HOST"), std::pair("containerd", "CONTAINERD_ADDRESS"),
	      std::pair("podman", "CONTAINER_HOST"), std::pair("bus", "DBUS_SESSION_BUS_ADDRESS")})
		if (const std::string path = path_in(caller.variable(variable).value_or("")); !path.empty())
			paths.emplace(name, path);
	return paths;
}

bool is_same_file(const std::string &path, const struct stat &other)
{
	struct stat file {};
	return stat(path.c_str(), &file) == 0 && file.st_dev == other.st_dev && file.st_ino == other.st_ino;
}

// The command can move a directory above the file, and then write a new file at its path.
Result<> restore_file(const std::string &path, const Fd &original, const struct stat &facts)
{
	std::error_code unused;
	std::filesystem::remove(path, unused);
	NW_TRY(make_directories(directory_of(path)));
	const Fd copy(
		open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, facts.st_mode & ACCESSPERMS));
	off_t start = 0;
	return call_result(
		copy ? sendfile(copy.get(), original.get(), &start, static_cast<std::size_t>(facts.st_size))
		     : -1,
		"restore", path);
}

} // namespace

// Linux sets the access time of a bound socket when a program connects to it, also if nothing listens.
Result<> Exits::add_socket(const std::string &name, const std::string &path)
{
	const std::string stand_in = text(sandbox::shared_directory, "/exit-", name);
	Fd bound;
	if (std::ranges::count(exits_, name, &Exit::name) == 0) {
		sockaddr_un address{.sun_family = AF_UNIX};
		stand_in.copy(address.sun_path, sizeof address.sun_path - 1);
		bound = Fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
		constexpr timespec never[2] = {};
		if (bind(bound.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) != 0 ||
		    chmod(stand_in.c_str(), open_to_all) != 0 ||
		    utimensat(AT_FDCWD, stand_in.c_str(), never, 0) != 0)
			return call_result(-1, "create", stand_in);
	}
	exits_.push_back({name, path, stand_in, std::move(bound)});
	return {};
}

Result<> Exits::add_file(const Caller &caller, const std::string &name, const std::string &path)
{
	std::error_code unused;
	Exit added{name, std::filesystem::absolute(path, unused),
		   text(sandbox::shared_directory, "/exit-", name), Fd(), false};
	const auto opened = caller.with_file_access([&] {
		added.descriptor = Fd(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0644));
		return call_result(added.descriptor.get(), "open", path);
	});
	if (!opened || !std::filesystem::is_regular_file(path, unused)) // No later step reads it either.
		return {};
	const Fd stand_in(open(added.stand_in.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, open_to_all));
	NW_TRY(call_result(fchmod(stand_in.get(), open_to_all), "create", added.stand_in));
	exits_.push_back(std::move(added));
	return {};
}

Result<Exits> Exits::create(const Caller &caller, const std::vector<std::string> &exposed)
{
	Exits made;
	for (const auto &[name, path] : socket_paths(caller))
		if (std::ranges::count(exposed, name) == 0)
			NW_TRY(made.add_socket(name, path));
	for (const auto &[name, variable] :
	     {std::pair("github-env", "GITHUB_ENV"), std::pair("github-path", "GITHUB_PATH")})
		if (const auto path = caller.variable(variable);
		    path && std::ranges::count(exposed, name) == 0)
			NW_TRY(made.add_file(caller, name, *path));
	return made;
}

Result<> Exits::cover() const
{
	Result<> outcome;
	for (const Exit &each : exits_) {
		struct stat found {};
		struct stat own {};
		if (stat(each.path.c_str(), &found) != 0 ||
		    !(each.is_socket ? S_ISSOCK(found.st_mode) : S_ISREG(found.st_mode)) ||
		    (stat(each.stand_in.c_str(), &own) == 0 && own.st_dev == found.st_dev))
			continue;
		std::error_code unused;
		if (auto covered = cover_file(std::filesystem::canonical(each.path, unused), each.stand_in);
		    !covered)
			outcome = std::move(covered);
	}
	return outcome;
}

std::vector<std::string> Exits::finish(const Caller &caller, bool has_failed) const
{
	std::vector<std::string> warnings;
	for (const Exit &each : exits_) {
		struct stat stand_in {};
		struct stat original {};
		if (!each.descriptor || stat(each.stand_in.c_str(), &stand_in) != 0)
			continue;
		const std::string option = ": --expose " + each.name;
		if (each.is_socket && has_failed && stand_in.st_atime != 0)
			warnings.push_back(text("the command tried to use the socket of ",
						each.name == "bus" ? "the user's bus" : each.name,
						", which can start programs outside the run", option));
		if (each.is_socket || fstat(each.descriptor.get(), &original) != 0)
			continue;
		const bool is_replaced = !is_same_file(each.path, original);
		if (is_replaced)
			if (const auto done = caller.with_file_access(
				    [&] { return restore_file(each.path, each.descriptor, original); });
			    !done) {
				warnings.push_back("the command has replaced a file of later steps: " +
						   done.error().what);
				continue;
			}
		if (is_replaced || stand_in.st_size != 0)
			warnings.push_back(
				text("later steps do not get what the command wrote to ", each.path, option));
	}
	return warnings;
}

} // namespace neuwerk::cli
