// Plans the mode of all data ports and applies the plan to each.
#include "dataplane/publish/port_set.h"

#include "base/log.h"
#include "base/text.h"
#include "dataplane/nic/attachments.h"
#include "dataplane/publish/attach.h"

#include <algorithm>
#include <utility>

namespace neuwerk::dataplane {

namespace {

// The result has the kind of the first error.
Result<> joined(const std::vector<Error> &errors)
{
	if (errors.empty())
		return {};
	std::string all;
	for (const Error &error : errors)
		if (!all.ends_with(error.what)) // A fault that names no port is the same for all.
			all += text(all.empty() ? "" : "; ", error.what);
	return fail(errors.front().kind, all);
}

} // namespace

PortSet::PortSet(const CorridorSpec &spec) : spec_(spec)
{
	for (std::size_t i = 0; i < spec.ports.size(); i++)
		ports_.emplace_back(spec, static_cast<std::uint8_t>(i));
}

Plan PortSet::plan() const
{
	std::vector<std::optional<Nic>> nics;
	std::ranges::transform(ports_, std::back_inserter(nics), &Port::nic);
	return plan_ports(spec_.ports, nics);
}

Result<> PortSet::check()
{
	std::vector<Error> errors;
	for (Port &port : ports_)
		(void)port.inspect();
	const Plan wanted = plan();
	for (std::size_t i = 0; i < ports_.size(); i++) {
		const auto &nic = ports_[i].nic();
		if (!nic)
			continue;
		if (auto free = check_unoccupied(spec_.bpffs, *nic); !free)
			errors.push_back(free.error());
		if (auto free = wanted.is_generic ? check_tc_priority(nic->index) : Result<>(); !free)
			errors.push_back(
				{free.error().kind, text("interface ", nic->name, ": ", free.error().what)});
		if (!wanted.ports[i].problem.empty())
			errors.push_back({ErrorKind::invalid_argument, wanted.ports[i].problem});
	}
	return joined(errors);
}

Result<> PortSet::open(const PinnedMaps &maps)
{
	for (Port &port : ports_)
		port.recall_native_failure(maps);
	programs_.emplace(PortPrograms{spec_, maps});
	if (spec_.starts_quickly && plan().is_generic && maps.config.as<nw_config>()->port_count == 0)
		programs_->load_generic_in_background();
	NW_TRY(joined(apply(maps).errors));
	nw_config &config = *maps.config.as<nw_config>();
	std::ranges::fill(std::span(config.port).subspan(ports_.size()), nw_port{});
	std::ranges::fill(std::span(config.trunk_tag).subspan(ports_.size()), 0);
	return detach_all_except(spec_.bpffs, spec_.ports);
}

Result<bool> PortSet::attach_loaded_programs(const PinnedMaps &maps)
{
	const std::scoped_lock lock(mutex_);
	if (programs_->is_loading())
		return false;
	if (spec_.starts_quickly)
		NW_TRY(joined(apply(maps).errors));
	return true;
}

PortsState PortSet::reconcile(const PinnedMaps &maps)
{
	const std::scoped_lock lock(mutex_);
	Round round = apply(maps);
	is_capturing_ = std::ranges::none_of(ports_, &Port::evades_capture);
	round.state.lacks_only_interfaces = round.errors.empty();
	for (const std::string &name : round.missing)
		round.errors.push_back({ErrorKind::unavailable,
					text("interface ", name, ": No such device: see `ip link`")});
	if (const auto sound = joined(round.errors); !sound)
		round.state.fault = sound.error().what;
	return round.state;
}

Result<> PortSet::start_capture(const PinnedMaps &maps, const CaptureMaps &capture)
{
	PortPrograms programs{spec_, maps, &capture};
	std::unique_lock lock(mutex_);
	for (std::uint32_t i = 0; i < ports_.size(); i++) {
		const auto kind = ports_[i].kind();
		if (!kind)
			continue;
		lock.unlock(); // The control thread must not wait for the verifier.
		auto program = programs.load(spec_.ports[i].interface, i, *kind);
		lock.lock();
		if (!program)
			return std::unexpected(program.error());
		if (ports_[i].kind() != kind)
			return fail(ErrorKind::unavailable,
				    "the data ports are changing their mode: try again");
		NW_TRY(ports_[i].start_capture(std::move(*program)));
	}
	is_capturing_ = std::ranges::none_of(ports_, &Port::evades_capture);
	return {};
}

void PortSet::stop_capture()
{
	const std::scoped_lock lock(mutex_);
	std::ranges::for_each(ports_, &Port::stop_capture);
	is_capturing_ = false;
}

PortSet::Round PortSet::apply(const PinnedMaps &maps)
{
	Round round;
	std::vector<std::size_t> present;
	for (std::size_t i = 0; i < ports_.size(); i++) {
		maps.config.as<nw_config>()->port[i].side = static_cast<std::uint8_t>(spec_.ports[i].side);
		if (ports_[i].inspect()) {
			present.push_back(i);
		} else {
			round.missing.push_back(spec_.ports[i].interface);
			maps.config.as<nw_config>()->trunk_tag[i] = 0;
		}
	}
	const auto apply_to_all = [&](const Plan &wanted) {
		round.errors.clear();
		for (const std::size_t i : present) {
			const auto is_new = ports_[i].apply(wanted.ports[i], wanted.is_generic, *programs_);
			if (is_new)
				round.state.is_new |= *is_new;
			else
				round.errors.push_back(is_new.error());
			if (!is_new && !wanted.is_generic && plan().is_generic)
				return false;
		}
		return true;
	};
	Plan wanted = plan();
	if (!apply_to_all(wanted)) { // A driver has refused native mode.
		(void)apply_to_all(plan());
		// A driver takes its old MTU and queues back only after the XDP program is gone.
		std::ranges::for_each(ports_, &Port::revert_settings);
		wanted = plan();
		(void)apply_to_all(wanted);
	}
	round.state.is_generic = wanted.is_generic;
	round.state.mode_reason = wanted.reason;
	const std::string mode = text("the data ports use ", wanted.is_generic ? "generic" : "native",
				      " mode: ", wanted.reason);
	if (round.errors.empty() && std::exchange(logged_mode_, mode) != mode)
		log::write(wanted.overrides_native ? log::Level::warning : log::Level::info, mode);
	return round;
}

} // namespace neuwerk::dataplane
