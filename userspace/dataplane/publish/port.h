// Keeps one data port in the planned state: its settings, its program and its entry in the config map.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/nic/plan.h"
#include "dataplane/publish/attach.h"
#include "dataplane/publish/pinned_maps.h"
#include "dataplane/publish/program.h"

#include <cstdint>
#include <optional>
#include <vector>

namespace neuwerk::dataplane {

class Port {
public:
	// `spec` must outlive the port. `index` is its place in CorridorSpec::ports and nw_config.port.
	Port(const CorridorSpec &spec, std::uint8_t index) : spec_(spec), index_(index) {}

	// Reads the interface again. Returns false if it is missing; nic() then keeps its last properties.
	[[nodiscard]] bool inspect();
	[[nodiscard]] const std::optional<Nic> &nic() const
	{
		return nic_;
	}
	// Takes over an earlier neuwerkd's finding that native mode fails on this device.
	void recall_native_failure(const PinnedMaps &maps);

	// Applies the plan, which is cheap when nothing differs. Returns true if the poller needs new
	// sockets. When the driver refuses native mode, nic() has the failure afterwards.
	[[nodiscard]] Result<bool> apply(const PortPlan &plan, bool is_generic, PortPrograms &programs);

	// Reverts the settings that only native mode needed.
	void revert_settings();

	// Returns nullopt until the port has a program.
	[[nodiscard]] std::optional<ProgramKind> kind() const
	{
		return program_ ? std::optional(kind_) : std::nullopt;
	}
	// Attaches a program of kind() in place of the usual one, until stop_capture() or a change of kind().
	[[nodiscard]] Result<> start_capture(Fd program);
	void stop_capture();
	[[nodiscard]] bool evades_capture() const
	{
		return program_ && !capture_program_;
	}

private:
	[[nodiscard]] const Fd &active_program() const
	{
		return capture_program_ ? capture_program_ : program_;
	}
	void inspect_after_change();
	[[nodiscard]] Result<> change_settings(const PortPlan &plan, bool is_generic);
	[[nodiscard]] Result<> load(ProgramKind kind, PortPrograms &programs);
	[[nodiscard]] Result<Attached> attach(ProgramKind kind, PortPrograms &programs);
	[[nodiscard]] Result<Attached> attach_natively(bool is_multi_buffer);
	[[nodiscard]] std::unexpected<Error> refused(const Error &error, bool is_generic);
	[[nodiscard]] const PortSpec &port() const
	{
		return spec_.ports[index_];
	}

	const CorridorSpec &spec_;
	std::uint8_t index_;
	std::optional<Nic> nic_;
	std::vector<NicSetting> old_settings_; // at most one entry for each setting of the port
	std::string mode_warning_;             // that was logged last
	bool is_lro_stuck_ = false; // the driver refused to turn it off, which generic mode tolerates
	Fd program_;                // every device of this port gets the same
	Fd capture_program_;
	ProgramKind kind_ = ProgramKind::native;
};

} // namespace neuwerk::dataplane
