// Creates the writer of each output, and routes records by topic.
#include "features/logs/records/router.h"

namespace neuwerk::logs {

namespace {

// `flows` selects JSON or IPFIX records, depending on the output.
Topics routed_topics(const OutputSettings &settings)
{
	const bool has_ipfix_flows =
		settings.type == OutputType::ipfix && (settings.topics & topic::flows) != 0;
	return has_ipfix_flows ? (settings.topics & ~topic::flows) | topic::ipfix_flows : settings.topics;
}

std::unique_ptr<Writer> writer_of(const OutputSettings &settings, const std::string &node, const Clock &clock)
{
	switch (settings.type) {
	case OutputType::journal:
		return journal_writer(settings);
	case OutputType::file:
		return file_writer(settings);
	case OutputType::syslog:
		return syslog_writer(settings, node, clock);
	case OutputType::ipfix:
		break;
	}
	return ipfix_writer(settings, clock);
}

} // namespace

void Router::add(const OutputSettings &settings, const Clock &clock)
{
	outputs.emplace_back(settings, writer_of(settings, node, clock), clock);
	wanted_ |= routed_topics(settings);
}

void Router::publish(Topics topics, const Record &record)
{
	for (Output &output : outputs)
		if (routed_topics(output.settings) & topics)
			output.push(record);
}

} // namespace neuwerk::logs
