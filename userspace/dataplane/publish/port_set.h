// Keeps all data ports in one mode, and falls back to generic mode when a driver refuses native XDP.
#pragma once

#include "base/result.h"
#include "dataplane/publish/port.h"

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
	[[nodiscard]] PortsState reconcile(const PinnedMaps &maps);

private:
	struct Round {
		PortsState state;
		std::vector<std::string> missing;
		std::vector<Error> errors;
	};
	[[nodiscard]] Plan plan() const;
	[[nodiscard]] Round apply(const PinnedMaps &maps);

	const CorridorSpec &spec_;
	std::vector<Port> ports_;
	std::string logged_mode_;
};

} // namespace neuwerk::dataplane
