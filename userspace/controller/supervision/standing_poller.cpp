// Decides whether to adopt or replace the poller of an earlier neuwerkd.
#include "controller/supervision/standing_poller.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/supervision/program_files.h"

#include <csignal>
#include <filesystem>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr Duration end_period = std::chrono::milliseconds(5);
constexpr Duration tick_period = std::chrono::milliseconds(20);
constexpr mode_t note_mode = 0644;

std::string note_of(const Config &config, const Facts &facts)
{
	if (facts.empty()) // There is no poller, and listing its libraries starts a process.
		return "no ports";
	const std::string poller = program_path(config.dataplane.poller_binary, "neuwerk-dataplane");
	std::string note = text("neuwerkd ", file_identity("/proc/self/exe"), "\npoller ",
				binary_identity(helper::Program::poller, poller), "\nlibraries ",
				libraries_identity(helper::Program::poller, poller), "\nlog ",
				log::name(config.log_level), "\npins ", config.paths.bpffs, '\n');
	for (std::size_t i = 0; i < facts.size(); i++) {
		const dataplane::PortSpec &port = config.dataplane.ports[i];
		note += text("port ", port.interface, ' ', facts[i].index, ' ', int{port.side}, ' ',
			     mode_name(port.mode), ' ', int{port.zero_copy}, '\n');
	}
	return note;
}

} // namespace

StandingPoller::StandingPoller(Files &files, const Clock &clock, const Config &config, const Facts &facts)
    : process(poller_of(config)), supervisor(process, clock), files_(files), clock_(clock),
      note_path_(config.paths.run + "/poller-for"), note_(note_of(config, facts))
{
	std::error_code code;
	fits_ = files_.read(note_path_).value_or("") == note_ &&
		std::filesystem::exists(helper::pins_of(config.paths.bpffs) + "/config", code);
}

void StandingPoller::begin()
{
	if (!fits_) {
		(void)files_.remove(note_path_); // The pinned objects are about to change.
		return;
	}
	supervisor.tick();
	ticker_ = std::jthread([this](const std::stop_token &enough) {
		for (; !enough.stop_requested(); std::this_thread::sleep_for(tick_period))
			supervisor.tick();
	});
}

void StandingPoller::take_over(const std::function<bool(Duration)> &wait)
{
	ticker_ = {}; // joined
	if (fits_)
		return;
	const bool has_standby = process.holder().has_value();
	if (has_standby)
		process.launch_standby();
	for (const Instant end = clock_.now() + Supervisor::stop_timeout;
	     process.is_standby_starting() && clock_.now() < end;)
		if (!wait(end_period))
			return;
	const Instant kill_at = clock_.now() + Supervisor::stop_timeout;
	for (bool is_signalled = false; process.lock_is_held();) {
		const auto pid = process.holder(); // none while it starts
		const bool is_late = clock_.now() >= kill_at;
		if (pid && (!is_signalled || is_late))
			process.signal(*pid, is_late ? SIGKILL : SIGTERM);
		if (pid && !std::exchange(is_signalled, true))
			log::info(text("the poller (pid ", *pid,
				       ") is of another version or for other ports: it is replaced"));
		if ((is_late && !pid) || !wait(end_period))
			return;
	}
	if (has_standby)
		supervisor.tick(); // From here on, a port change replaces the poller.
	if (const auto written = write_whole(files_, note_path_, note_, note_mode); !written)
		log::warning(text("the next start will replace the poller: ", written.error().what));
	fits_ = true;
}

} // namespace neuwerk::daemon
