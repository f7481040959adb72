// Reads the section `history`, and connects the recorder, the store and the routes.
#include "features/history/history.h"

#include "base/disk_space.h"
#include "controller/component/metrics_page.h"
#include "controller/config/section.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/modes/distribution/distribution_routes.h"
#include "features/dns/dns.h"
#include "features/history/client_routes.h"
#include "features/history/history_routes.h"
#include "features/history/recorder.h"

#include <filesystem>
#include <random>
#include <sys/stat.h>

namespace neuwerk::daemon {

namespace {

// The history pauses this far before the store refuses writes.
constexpr std::uint64_t disk_margin_mib = 64;

struct HistoryConfig {
	std::optional<bool> is_enabled;
	std::uint32_t max_age_days = 30, max_size_mib = 512, client_records_per_minute = 600;
};

ConfigKeys history_keys(Config &config)
{
	auto &own = config.of<HistoryConfig>();
	const auto set_enabled = [&own](bool is_on) { own.is_enabled = is_on; };
	// clang-format off
	return {
		{"history.enabled", setting::flag(set_enabled).shows(own.is_enabled ? yaml_boolean(*own.is_enabled) : "null"), "An upgrade leaves the history off until you set this key, so that it does not start to store personal data.", {.otherwise = "on for a new installation"}},
		{"history.max_age_days", setting::number(own.max_age_days, 1, 3650), "Age at which records are deleted."},
		{"history.max_size_mib", setting::number(own.max_size_mib, 16, 1 << 20), "Size of `history.db` with its WAL. The default holds about 4 million records."},
		{"history.client_records_per_minute", setting::number(own.client_records_per_minute, 10, 30'000), "Records of one client for each kind, verdict and direction. Raise it if a router or resolver hides many clients."},
	};
	// clang-format on
}

// An upgrade must not start to store personal data. Every node that has run before has audit.db.
bool is_history_on(const Config &config)
{
	std::error_code ignored;
	const auto has = [&](const char *name) {
		return std::filesystem::exists(config.paths.state + name, ignored);
	};
	return config.of<HistoryConfig>().is_enabled.value_or(has("/history.db") || !has("/audit.db"));
}

} // namespace

const ConfigSection History::config_section{history_keys};

History::History(Context &context, DistributionNode &distribution, Dns &dns, Status &status)
    : context_(context), distribution_(distribution), dns_(dns), status_(status),
      views_(std::make_unique<HistoryViews>(context))
{
	distribution.on_query = [this](const v1::HistoryQuery &query) {
		if (waiting_query_count_ == distribution::QueryTable::limit_count ||
		    !context_.startup.is_serving)
			return;
		waiting_query_count_++;
		(void)writer_.loop.post([this, query] { answer_control_plane(query.id(), query.target()); });
	};
}

History::~History()
{
	recorder_.reset();
	if (views_->store)
		views_->store->tick();
}

Result<> History::start(Phase phase)
{
	const Config &config = context_.config;
	const auto &own = config.of<HistoryConfig>();
	if (phase != Phase::restore)
		return {};
	const bool is_on = is_history_on(config);
	const std::string path = config.paths.state + "/history.db";
	if (is_on) // The file keeps the choice for a node that gets its data ports later.
		(void)mknod(path.c_str(), S_IFREG | S_IRUSR | S_IWUSR, 0);
	if (is_on && !config.dataplane.ports.empty()) {
		const auto has_space = [&config] {
			return free_bytes_of(config.paths.state).value_or(UINT64_MAX) >> 20 >=
			       config.free_space_min_mib + disk_margin_mib;
		};
		views_->aggregator = std::make_unique<history::Aggregator>(own.client_records_per_minute,
									   std::random_device()());
		views_->store = std::make_unique<history::Store>(
			*views_->aggregator,
			history::Store::Options{path, std::int64_t{own.max_size_mib} << 20,
						own.max_age_days * history::day_ms, context_.clock, unix_ms,
						has_space,
						std::bind_front(&HistoryViews::count_bytes, views_.get())});
		recorder_ = std::make_unique<HistoryRecorder>(context_, dns_, status_, *views_->aggregator);
		views_->refresh = std::bind_front(&HistoryRecorder::refresh, recorder_.get());
		scanner_.start(history::Store::tick_period, [this] { recorder_->scan_flows_if_due(); });
	}
	if (views_->store || config.subscription)
		writer_.start(history::Store::tick_period, [this] {
			if (views_->store)
				views_->store->tick();
		});
	return {};
}

void History::stop()
{
	scanner_.stop();
	writer_.stop();
	if (recorder_)
		recorder_->record_last_bytes();
}

void History::answer_control_plane(std::uint64_t id, const std::string &target)
{
	waiting_query_count_--;
	const api::Request request{.method = api::Method::get, .query = target.substr(target.find('?') + 1)};
	v1::Observations answer;
	answer.set_query_id(id);
	*answer.mutable_answer() = distribution::pack_items(views_->own_json({request}));
	distribution_.subscription()->report_observations(std::move(answer));
}

void History::add_routes(api::Routes &routes, api::Services &services)
{
	add_history_routes(routes, services, *views_,
			   context_.config.of<HistoryConfig>().max_age_days * history::day_ms);
	add_client_routes(routes, services, {*views_, context_.config, status_, dns_});
}

void History::add_checks(Checks &checks) const
{
	if (const std::string fault = views_->store ? views_->store->health().fault : ""; !fault.empty())
		checks.push_back({.name = "history",
				  .ok = true,
				  .detail = fault,
				  .gating = false,
				  .is_warning = true});
}

void History::add_metrics(MetricsPage &page) const
{
	const auto health = views_->store ? views_->store->health() : history::Store::Health();
	page.gauge("neuwerk_history_bytes", static_cast<double>(health.file_bytes),
		   "Bytes of history.db and its WAL.");
	page.counter("neuwerk_history_lost_records_total", health.lost_count,
		     "Records that the history could not store.");
}

} // namespace neuwerk::daemon
