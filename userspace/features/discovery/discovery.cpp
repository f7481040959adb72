// Connects the groups to the fabrics and to the control plane, and reports their state.
#include "features/discovery/discovery.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/component/context.h"
#include "controller/component/metrics_page.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/leaderless/leaderless_node.h"
#include "features/discovery/discovery_config.h"
#include "features/discovery/registries.h"

namespace neuwerk::daemon {

namespace {

using discovery::DataPlaneDiscovery;
using discovery::Group;

constexpr Duration discovery_tick_period = std::chrono::milliseconds(500);
constexpr Duration instance_id_retry_period = std::chrono::seconds(5);

} // namespace

const ConfigSection TagDiscovery::config_section{discovery::config_keys};

TagDiscovery::TagDiscovery(Context &context, PolicyComponent &policy, DistributionNode &distribution,
			   FabricNode &fabric, LeaderlessNode &leaderless)
    : context_(context), distribution_(distribution), leaderless_(leaderless)
{
	const Config &config = context.config;
	const auto &tags = config.of<FabricTags>().by_fabric;
	for (const FabricConfig &each : config.gossip.fabrics)
		if (const auto tag = tags.find(each.name); tag != tags.end())
			add_fabric(fabric, each, tag->second);
	const auto &own = config.of<DataPlaneDiscovery>();
	reports_instance_ = !groups_.empty() || (config.subscription && own.reports_instance);
	if (config.cluster && !own.tag.key.empty())
		add_data_planes(own.tag, std::chrono::seconds(own.poll_s));
	if (groups_.empty() && !reports_instance_)
		return;
	if (own.reports_instance)
		distribution.instance_id = [this] { return instance_id(); };
	configure_client(config);
	policy.on_reload([this] {
		(void)read_config(context_.files, context_.config_path, context_.config.flags,
				  context_.config.sections)
			.transform([this](const Config &fresh) { configure_client(fresh); });
	});
}

void TagDiscovery::add_fabric(FabricNode &fabric, const FabricConfig &config, const InstanceTag &tag)
{
	Group &group = groups_.emplace_back("fabric:" + config.name, tag, context_.clock);
	const auto find = [this, &group, own = *config.bind] { return group.find_seeds(*client(), own); };
	Links &links = fabric.links();
	links.add_seed_source(config.name, {"aws " + tag.label(), find, [this] { return instance_id(); }});
	const auto run = [this, &group, &links, name = config.name] {
		if (const auto link = links.find(name))
			group.forget_terminated(*client(), discovery::members_of(**link, leaderless_));
	};
	jobs_.push_back({config.poll_interval, run});
}

void TagDiscovery::add_data_planes(const InstanceTag &tag, Duration period)
{
	Group &group = groups_.emplace_back("data_planes", tag, context_.clock);
	const auto run = [this, &group] {
		if (ControlPlane *control_plane = distribution_.control_plane()) {
			const auto registry = discovery::data_planes_of(*control_plane);
			group.find_unreported(*client(), registry);
			group.forget_terminated(*client(), registry);
		}
	};
	jobs_.push_back({period, run});
}

void TagDiscovery::configure_client(const Config &config)
{
	const std::scoped_lock lock(mutex_);
	if (!client_ || client_->settings() != config.of<aws::Settings>())
		client_ = std::make_shared<aws::Client>(
			config.of<aws::Settings>(),
			aws::Client::Dependencies{context_.clock, context_.now_ms,
						  [this] { return is_stopping_.load(); }});
}

std::shared_ptr<aws::Client> TagDiscovery::client() const
{
	const std::scoped_lock lock(mutex_);
	return client_;
}

std::string TagDiscovery::instance_id() const
{
	const std::scoped_lock lock(mutex_);
	return instance_id_;
}

// The id is read early, so that the first record or heartbeat of this node usually contains it.
Result<> TagDiscovery::start(Phase phase)
{
	if (phase == Phase::restore && (reports_instance_ || !jobs_.empty()))
		thread_.start(discovery_tick_period, [this] {
			read_instance_id();
			run_due_jobs();
		});
	return {};
}

void TagDiscovery::stop()
{
	is_stopping_ = true;
	thread_.stop();
}

void TagDiscovery::read_instance_id()
{
	if (!reports_instance_ || !instance_id().empty() || context_.clock.now() < instance_id_due_)
		return;
	const auto id = discovery::read_own_instance_id(*client());
	instance_id_due_ = context_.clock.now() + instance_id_retry_period;
	const std::scoped_lock lock(mutex_);
	if (!id && instance_id_error_.empty())
		log::warning("discovery: " + id.error().what);
	instance_id_ = id.value_or("");
	instance_id_error_ = id ? "" : id.error().what;
}

void TagDiscovery::run_due_jobs()
{
	for (Job &job : jobs_)
		if (context_.startup.is_serving && context_.clock.now() >= job.due) {
			job.run();
			job.due = context_.clock.now() + job.period;
		}
}

void TagDiscovery::add_checks(Checks &checks) const
{
	for (const Group &group : groups_)
		checks.push_back(group.check());
	const auto warn = [&](const char *name, std::string detail) {
		checks.push_back({.name = name, .ok = true, .detail = std::move(detail), .is_warning = true});
	};
	if (!context_.config.cluster && !context_.config.of<DataPlaneDiscovery>().tag.key.empty())
		warn("discovery:data_planes",
		     "cloud.aws.data_planes has no effect: this node is no control plane");
	const std::scoped_lock lock(mutex_);
	if (!instance_id_error_.empty())
		warn("discovery:instance", "this node does not know its instance id, so it is not forgotten "
					   "after its termination: " +
						   instance_id_error_);
}

void TagDiscovery::add_metrics(MetricsPage &page) const
{
	if (groups_.empty())
		return;
	std::vector<std::pair<std::string, Group::Status>> all;
	for (const Group &group : groups_)
		all.emplace_back(group.name(), group.status());
	page.family("discovery_instances", MetricType::gauge,
		    "Pending and running instances with the tag, in the last successful listing.");
	for (const auto &[name, status] : all)
		page.add(static_cast<double>(status.instance_count), {{"group", name}});
	page.family("discovery_failing", MetricType::gauge,
		    "1 while the instances or the nodes of the group cannot be listed.");
	for (const auto &[name, status] : all)
		page.add(status.listing_error.empty() && status.sweep_error.empty() ? 0 : 1,
			 {{"group", name}});
	page.family("discovery_listings_total", MetricType::counter, "Listings of instances by tag.");
	for (const auto &[name, status] : all)
		for (const auto &[outcome, count] :
		     {std::pair{"succeeded", status.listing_count}, {"failed", status.failed_listing_count}})
			page.add(static_cast<double>(count), {{"group", name}, {"outcome", outcome}});
	page.family("discovery_forgotten_total", MetricType::counter,
		    "Nodes that this node has forgotten because their instance is terminated.");
	for (const auto &[name, status] : all)
		page.add(static_cast<double>(status.forgotten_count), {{"group", name}});
}

} // namespace neuwerk::daemon
