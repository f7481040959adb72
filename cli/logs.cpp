// Implements `neuwerkctl logs`, which shows the state of the log outputs.
#include "nouns.h"

#include "base/text.h"

namespace neuwerk::cli {

namespace {

Result<> show_log_outputs(Session &session)
{
	const std::vector<Column> columns{{"NAME", "name"},     {"DESTINATION", "destination"},
					  {"STATE", "state"},   {"SENT", "sent"},
					  {"QUEUED", "queued"}, {"LOST", "lost"},
					  {"ERROR", "error"}};
	return session.show("/api/v1/logs/status", [&](const Json &status) {
		if (!session.is_table())
			return described(status, session.style);
		std::string table = listed(status["outputs"], columns,
					   "no outputs: see log_export in config.yaml", session.style);
		if (const auto lost = status["poller_events_lost"].number(); lost > 0)
			table += text(lost,
				      " events of the poller were lost before they reached the outputs\n");
		return table;
	});
}

} // namespace

std::vector<Handler> logs_handlers()
{
	return {{.words = "log-export status", .run = show_log_outputs}};
}

} // namespace neuwerk::cli
