// Calls sudo, and serves the process that it starts.
#include "sandbox/sudo.h"

#include "base/address.h"
#include "base/files.h"
#include "base/text.h"
#include "sandbox/confined_command.h"
#include "sandbox/sudo_socket.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <filesystem>

namespace neuwerk::cli {

namespace {

constexpr int backlog_count = 8;
// sudo needs these to ask for a password. It gets no others, because sudoers may let it keep them.
constexpr std::array prompt_variables{"PATH",          "TERM",           "LANG",        "LANGUAGE",
				      "LC_ALL",        "LC_MESSAGES",    "SUDO_PROMPT", "SUDO_ASKPASS",
				      "DISPLAY",       "XAUTHORITY",     "KRB5CCNAME",  "WAYLAND_DISPLAY",
				      "SSH_AUTH_SOCK", "XDG_RUNTIME_DIR"};

class SudoCall {
public:
	explicit SudoCall(const Words &words) : words_(words) {}

	Result<int> run()
	{
		if (descriptors_.size() > descriptor_limit_count)
			return fail(
				ErrorKind::invalid_argument,
				text("run passes on at most ", descriptor_limit_count, " open descriptors"));
		sigset_t before{};
		const sigset_t signals = block_forwarded_signals(before);
		signals_ = Fd(signalfd(-1, &signals, SFD_CLOEXEC));
		NW_TRY(listen_at_free_name());
		sudo_ = signals_ ? fork() : -1;
		if (sudo_ < 0)
			return std::unexpected(system_error("start", "sudo", errno));
		if (sudo_ == 0) {
			pthread_sigmask(SIG_SETMASK, &before, nullptr);
			become_sudo();
		}
		int status = 0;
		while (waitpid(sudo_, &status, WNOHANG) == 0)
			serve();
		if (connection_ || WIFSIGNALED(status))
			return status;
		return fail(ErrorKind::forbidden,
			    "run needs root to create its appliance, and did not get it from sudo");
	}

private:
	// The kernel chooses the name.
	Result<> listen_at_free_name()
	{
		listener_ = Fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
		sockaddr_un address{AF_UNIX, {}};
		auto *const generic = reinterpret_cast<sockaddr *>(&address);
		socklen_t size = sizeof address;
		if (bind(listener_.get(), generic, sizeof address.sun_family) != 0 ||
		    listen(listener_.get(), backlog_count) != 0 ||
		    getsockname(listener_.get(), generic, &size) != 0)
			return call_result(-1, "create", "a socket");
		name_.assign(&address.sun_path[1], size - name_offset);
		return {};
	}

	// The options and the program appear in sudo's log. The command's arguments may contain a secret.
	[[noreturn]] void become_sudo() const
	{
		std::error_code unused;
		std::vector<std::string> line{"sudo", std::filesystem::read_symlink("/proc/self/exe", unused),
					      "run"};
		for (const Option &option : command_of("run")->options)
			if (!option.is_positional())
				for (const std::string &value : words_.all(option.long_name()))
					line.push_back(option.long_name() +
						       (option.is_flag() ? "" : '=' + value));
		line.insert(line.end(), {"--caller=" + name_, "--", words_.all("COMMAND").front()});
		const Variables variables = own_variables();
		clearenv(); // NOLINT(concurrency-mt-unsafe): a child has one thread
		for (const char *name : prompt_variables)
			if (const auto found = variables.find(name); found != variables.end())
				set_variable(name, found->second);
		execute(std::move(line));
	}

	void serve()
	{
		std::array<pollfd, 2> watched{{{signals_.get(), POLLIN, 0}, {listener_.get(), POLLIN, 0}}};
		poll(watched.data(), watched.size(), -1);
		if (watched[1].revents != 0)
			accept_root();
		signalfd_siginfo info{};
		if (watched[0].revents == 0 || read(signals_.get(), &info, sizeof info) <= 0)
			return;
		if (const int number = static_cast<int>(info.ssi_signo); is_for_child(number, info.ssi_code))
			forward(number);
	}

	// sudo takes the user's signals only until it has checked the password.
	void forward(int number)
	{
		if (connection_)
			(void)send(connection_.get(), &number, sizeof number, MSG_NOSIGNAL | MSG_DONTWAIT);
		else if (kill(sudo_, number) != 0)
			early_signal_ = number;
	}

	// Every user can connect. The root process reports a failed handover, because its socket closes.
	void accept_root()
	{
		Fd accepted(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
		if (peer_of(accepted).uid != 0)
			return;
		listener_.reset();
		connection_ = std::move(accepted);
		const std::string state = own_state();
		const Fd file(memfd_create("handover", MFD_CLOEXEC));
		const auto sends = [&](int each) {
			return each <= STDERR_FILENO || send_descriptor(connection_, each, each);
		};
		if (!std::ranges::all_of(descriptors_, sends) ||
		    pwrite(file.get(), state.data(), state.size(), 0) != std::ssize(state) ||
		    !send_descriptor(connection_, state_number, file.get()))
			shutdown(connection_.get(), SHUT_RDWR);
		if (early_signal_ != 0)
			forward(early_signal_);
	}

	[[nodiscard]] std::string own_state() const
	{
		const mode_t mask = umask(0);
		umask(mask);
		const std::vector<std::string> command = words_.all("COMMAND");
		std::string state = text(mask, '\0', command.size() - 1, '\0');
		for (const std::string &argument : std::span(command).subspan(1))
			state += argument + '\0';
		for (const auto &[name, value] : own_variables())
			state += text(name, '=', value, '\0');
		return state;
	}

	const Words &words_;
	const std::vector<int> descriptors_ = inherited_descriptors();
	Fd signals_, listener_, connection_;
	std::string name_;
	pid_t sudo_ = 0;
	int early_signal_ = 0;
};

} // namespace

void add_variable(Variables &variables, std::string_view entry)
{
	if (const std::size_t equals = entry.find('='); equals != 0 && equals != std::string_view::npos)
		variables.emplace(entry.substr(0, equals), entry.substr(equals + 1));
}

Variables own_variables()
{
	Variables variables;
	for (char **each = environ; each != nullptr && *each != nullptr; each++)
		add_variable(variables, *each);
	return variables;
}

std::vector<int> inherited_descriptors()
{
	std::vector<int> found;
	std::error_code unused;
	for (const auto &entry : std::filesystem::directory_iterator("/proc/self/fd", unused))
		if (const auto number = parse_number(entry.path().filename().string(), INT32_MAX);
		    number && fcntl(static_cast<int>(*number), F_GETFD) == 0)
			found.push_back(static_cast<int>(*number));
	return found;
}

Result<int> run_through_sudo(const Words &words)
{
	return SudoCall(words).run();
}

} // namespace neuwerk::cli
