// Connects the repository, the loader and the scheduler, and reads the section `feeds` of config.yaml.
#include "features/feeds/feeds.h"

#include "features/blocklist/blocklist.h"
#include "controller/component/metrics_page.h"
#include "controller/config/section.h"
#include "controller/modes/distribution/distribution_node.h"
#include "features/feeds/routes.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t timeout_limit_s = 3600;

Result<std::string> parse_proxy_url(const std::string &written)
{
	const auto url = api::parse_url(written);
	if (!url || url->host.empty() || (url->scheme != "http" && url->scheme != "https"))
		return refuse("expected a URL such as http://proxy.example.com:3128");
	return written;
}

ConfigKeys feeds_keys(Config &config)
{
	auto &out = config.of<FeedsConfig>();
	const std::string proxy = out.proxy.empty() ? "" : feeds::Definition{{}, out.proxy}.source();
	// clang-format off
	return {
		{"feeds.proxy", setting::parsed(out.proxy, "URL", parse_proxy_url).shows(yaml_or_null(proxy)), "An HTTP proxy for downloads, such as `http://proxy.example.com:3128`.", {.fallback = "the variables `https_proxy`, `http_proxy` and `no_proxy`"}},
		{"feeds.ca_file", setting::path(out.ca_file), "PEM file with CA certificates to trust in addition to the system's."},
		{"feeds.timeout_secs", setting::number(out.timeout_s, 1, timeout_limit_s), "Time limit for one download with all its pages."},
	};
	// clang-format on
}

Result<> check_feeds(const Config &config)
{
	const std::string &path = config.of<FeedsConfig>().ca_file;
	const auto read = path.empty() ? "" : SystemFiles().read(path);
	return read ? Result<>() : refuse("feeds.ca_file: " + read.error().what);
}

} // namespace

const ConfigSection Feeds::config_section{feeds_keys, check_feeds};

Result<> Feeds::start(Phase phase)
{
	if (phase == Phase::records && !repository_)
		open();
	if (phase == Phase::serve && loader_) {
		load(); // what a member has received while it caught up
		thread_.start(tick_period, [this] { tick(); });
	}
	return {};
}

// The store of a data plane has no feeds. Its lists come from the control plane.
void Feeds::open()
{
	const auto never_blocked = [this] {
		std::vector<Network> networks;
		for (const Exemption &exemption : blocklist_.exemptions())
			networks.push_back(exemption.network);
		return networks;
	};
	repository_.emplace(feeds::Repository::Dependencies{
		cluster_.store(), cluster_.sealing(), cluster_.node_id(), context_.now_ms, never_blocked,
		[this](const std::string &feed, const feeds::Summary &size) -> Result<> {
			// The policy would no longer compile, also after a reboot.
			if (const auto active = sets_.active_policy();
			    active && active->source_feeds.contains(feed) &&
			    size.network_count > policy::source_feed_limit_count)
				return fail(ErrorKind::resource_exhausted,
					    text("it selects sources, and has more than ",
						 policy::source_feed_limit_count, " networks"));
			return sets_.feeds()->check_size(feed, size.network_count, size.name_count);
		},
		[this](const std::string &feed) {
			read_records(); // A policy that is written next must see a hold.
			return loader_ ? loader_->load(feed) : Result<>();
		}});
	if (context_.config.subscription)
		return;
	scheduler_.emplace(*repository_, cluster_.node_id(), [this] { return download_options(); });
	for (const std::string_view prefix : {records::key::feed_definitions, records::key::feed_statuses})
		watches_.push_back(cluster_.store().watch(std::string(prefix), [this](const auto &) {
			has_changes_ = true;
			wake();
		}));
	loader_.emplace(cluster_.store(), sets_, [this] { wake(); }).load_changed();
}

void Feeds::stop()
{
	watches_.clear();
	thread_.stop();
	scheduler_.reset();
}

void Feeds::wake()
{
	if (!is_woken_.exchange(true))
		(void)thread_.loop.post([this] { tick(); });
}

void Feeds::load()
{
	feeds::Loader &loader = loader_.value();
	loader.load_changed();
	if (std::ranges::all_of(loader.errors(),
				[&](const auto &each) { return sets_.feeds()->states.contains(each.first); }))
		sets_.mark_complete(sets::ListKind::feed);
}

void Feeds::read_records()
{
	const std::scoped_lock reading(read_mutex_);
	auto all = repository_.value().list();
	if (!all) {
		has_changes_ = true;
		return;
	}
	sets::FeedRecords records;
	for (const auto &[definition, status, revision] : *all)
		records[definition.name] = {!status.hold_reason.empty(), !definition.severity.empty()};
	sets_.set_feed_records(std::move(records));
	const std::scoped_lock lock(mutex_);
	recent_ = std::make_shared<const std::vector<feeds::StoredFeed>>(std::move(*all));
}

void Feeds::tick()
{
	is_woken_ = false;
	if (!loader_ || !scheduler_ || !repository_)
		return;
	load();
	if (has_changes_.exchange(false))
		read_records();
	if (!cluster_.cluster() || cluster_.cluster()->raft_view().leads)
		scheduler_->start_due(*recent(), context_.now_ms(), cluster_.store().is_intercepted());
}

std::shared_ptr<const std::vector<feeds::StoredFeed>> Feeds::recent() const
{
	const std::scoped_lock lock(mutex_);
	return recent_;
}

feeds::DownloadOptions Feeds::download_options() const
{
	const auto &values = context_.config.of<FeedsConfig>();
	feeds::DownloadOptions options{values.proxy, {}, values.timeout_s};
	if (values.ca_file.empty())
		return options;
	if (const auto own = context_.files.read(values.ca_file))
		options.ca_pem = text(*own, '\n',
				      context_.files.read("/etc/ssl/certs/ca-certificates.crt").value_or(""));
	else
		options.fetch = [error = own.error()](const api::OutboundRequest &) {
			return fail(error.kind, "feeds.ca_file: " + error.what);
		};
	return options;
}

bool Feeds::is_policy_provisional() const
{
	return cluster_.store().get(records::key::policy_confirmation).value_or(std::nullopt) ||
	       distribution_.is_rolling_out();
}

void Feeds::add_routes(api::Routes &routes, api::Services &services)
{
	feeds::add_feed_routes(
		routes, services.store,
		{repository_, loader_, sets_, context_.now_ms, [this] { return download_options(); },
		 context_.config.subscription.has_value(), [this] { return is_policy_provisional(); }});
}

// All nodes would fail together, so a fault is only a warning.
void Feeds::add_checks(Checks &checks) const
{
	const auto all = recent();
	Check check{"feeds", true, {}};
	for (const auto &[definition, status, revision] : *all) {
		const std::string fault =
			loader_ && context_.startup.is_serving ? loader_->fault_of(definition.name) : "";
		if (const std::string problem = fault.empty() ? feeds::problem_of(status) : fault;
		    !problem.empty())
			check.detail +=
				text(check.detail.empty() ? "" : "; ", definition.name, ": ", problem);
	}
	check.is_warning = !check.detail.empty();
	if (!check.is_warning)
		check.detail = "all feeds are current";
	if (!all->empty())
		set_check(checks, std::move(check));
}

void Feeds::add_metrics(MetricsPage &page) const
{
	const auto all = recent();
	const auto add = [&](std::string_view name, std::string_view help, const auto &value_of) {
		page.family(name, MetricType::gauge, help);
		for (const feeds::StoredFeed &feed : *all)
			page.add(static_cast<double>(value_of(feed.status)),
				 {{"feed", feed.definition.name}});
	};
	using feeds::Status;
	add("feed_entries", "Networks and hostnames in the enforced version of a feed",
	    [](const Status &status) { return status.enforced.network_count + status.enforced.name_count; });
	add("feed_last_success_timestamp_seconds",
	    "When the enforced version was last known to be current; 0: never",
	    [](const Status &status) { return status.succeeded_ms / 1000; });
	add("feed_failures", "Failed downloads in a row",
	    [](const Status &status) { return status.failure_count; });
	add("feed_held", "1 while a version awaits approval",
	    [](const Status &status) { return !status.hold_reason.empty(); });
}

} // namespace neuwerk::daemon
