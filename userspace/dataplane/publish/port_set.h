// Keeps all data ports in one mode, and falls back to generic mode when a driver refuses native XDP.
#pragma once

#include "base/result.h"
#include "dataplane/publish/port.h"

#include <atomic>
#include <mutex>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

class PortSet {
public:
	explicit PortSet(const CorridorSpec &spec); // `spec` must outlive the set

	// Fails with every problem of every port. Changes nothing.
	[[nodiscard]] Result<> check();
	// Serves every port that exists, and releases the interfaces that are no data ports any more.
	[[nodiscard]] Result<> open(const PinnedMaps &maps);
	[[nodiscard]] Result<bool> attach_loaded_programs(const PinnedMaps &maps);
	[[nodiscard]] PortsState reconcile(const PinnedMaps &maps);

	// These three are safe from every thread after open(). Call stop_capture() also after a failure.
	[[nodiscard]] Result<> start_capture(const PinnedMaps &maps, const CaptureMaps &capture);
	void stop_capture();
	[[nodiscard]] bool is_capturing() const // on every port that has a program
	{
		return is_capturing_;
	}

private:
	struct Round {
		PortsState state;
		std::vector<std::string> missing;
		std::vector<Error> errors;
	};
	[[nodiscard]] Plan plan() const;
	[[nodiscard]] Round apply(const PinnedMaps &maps);

	const CorridorSpec &spec_;
	std::atomic<bool> is_capturing_ = false;
	std::mutex mutex_; // for the ports
	std::vector<Port> ports_;
	std::optional<PortPrograms> programs_;
	std::string logged_mode_;
};

} // namespace neuwerk::dataplane
