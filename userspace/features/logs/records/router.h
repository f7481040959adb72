// Owns the outputs, and gives each record to those that have selected its topic.
#pragma once

#include "features/logs/outputs/output.h"

namespace neuwerk::logs {

// After the last add(), it is safe from every thread.
class Router {
public:
	explicit Router(std::string name) : node(std::move(name)) {}

	void add(const OutputSettings &settings, const Clock &clock);
	void publish(Topics topics, const Record &record);
	[[nodiscard]] bool wants(Topics topics) const
	{
		return (wanted_ & topics) != 0;
	}

	const std::string node; // the name of this host in records
	std::deque<Output> outputs;

private:
	Topics wanted_ = 0;
};

} // namespace neuwerk::logs
