// Connects the subscriber to its stream and to the policy controller.
#include "controller/modes/distribution/subscription.h"

#include "base/timestamps.h"
#include "cluster/enrolment/enrolment.h"
#include "controller/modes/distribution/fleet_json.h"
#include "controller/recovery/recovery.h"
#include "controller/sets/named/named_sets.h"

#include <unistd.h>

#include <climits>
#include <random>

namespace neuwerk::daemon {

Subscription::Subscription(Dependencies deps)
    : deps_(std::move(deps)), config_(*deps_.config.subscription),
      tls_(tls_paths_of(config_.tls, config_.cache_directory)), node_(describe_node()),
      uplink_(distribution::StreamClient::make(tls_, thread_.loop))
{
	if (config_.relay)
		relay_.emplace(*config_.relay, tls_, deps_.clock, deps_.version);
	subscriber_.emplace(distribution::Subscriber::Dependencies{
		.node = node_,
		.dial = {.parents = [this] { return find_parents(); },
			 .neighbours = config_.neighbours,
			 .retry_interval = config_.retry_interval,
			 .seed = std::random_device()(),
			 .rank_of = [this](const std::string &address) { return parent_ranks_[address]; }},
		.keeper = {{deps_.files, config_.cache_directory}, config_.signing_key},
		.uplink = *uplink_,
		.clock = deps_.clock,
		.now_ms = deps_.now_ms,
		.enforce = std::bind_front(&Subscription::enforce, this),
		.vitals = [this] { return vitals(); },
		.relay = relay_ ? &relay_->distributor : nullptr,
		.lists = {std::bind_front(&NamedSets::lists, &deps_.sets),
			  std::bind_front(&Subscription::replace_lists, this)},
		.on_query = deps_.on_query});
	status_ = subscriber_->status();
	if (!status_.report.has_release())
		enforce_boot_policy();
	deps_.sets.expect_control_plane();
	if (!config_.join_seeds.empty())
		certificate_.emplace(config_, node_, deps_.clock, deps_.now_ms);
	uplink_->deliver_to(*subscriber_);
	thread_.start(tick_period, [this] { tick(); });
}

Subscription::~Subscription()
{
	stop();
}

void Subscription::stop()
{
	thread_.stop();
	uplink_->hang_up();
}

// Nothing here may keep the cached policy from being enforced.
v1::NodeFacts Subscription::describe_node() const
{
	(void)make_private_directory(config_.cache_directory +
				     "/history"); // the first bundle reports a failure
	Result<std::string> node_id = config_.node_id;
	if (const auto identity = distribution::read_identity(tls_); identity && node_id->empty())
		node_id = identity->node_id;
	if (node_id->empty())
		node_id = load_or_generate_node_id(deps_.files, config_.cache_directory + "/node_id");
	if (!node_id)
		log::error(node_id.error().what + "; this node has another id at each start");
	std::array<char, HOST_NAME_MAX + 1> hostname{};
	(void)gethostname(hostname.data(), hostname.size() - 1);
	v1::NodeFacts node;
	node.set_node_id(node_id.value_or(crypto::random_uuid()));
	node.set_hostname(distribution::is_node_id(hostname.data()) ? hostname.data() : "");
	node.set_version(deps_.version);
	node.set_answers_queries(true);
	node.set_feature_level(state::command_version);
	node.set_instance_id(crypto::random_uuid());
	node.set_heartbeat_ms(distribution::in_ms(config_.heartbeat_interval));
	node.set_has_data_ports(!deps_.config.dataplane.ports.empty());
	const auto format =
		deps_.policies.with_controller([](PolicyController &controller) -> Result<std::string> {
			return controller.tables_format();
		});
	node.set_compiled_for(format.value_or(""));
	return node;
}

std::vector<std::string> Subscription::find_parents()
{
	decltype(parent_ranks_) ranks;
	auto found = cluster::unfold_seeds(config_.parents, [&](const std::string &name) {
		auto targets = cluster::look_up_service(name);
		for (const auto &target : targets.value_or(std::vector<cluster::ServiceTarget>()))
			ranks.insert({text(target.host, ':', target.port), {target.priority, target.weight}});
		return targets;
	});
	name_fault_.set(found);
	if (found) {
		parents_ = std::move(*found);
		parent_ranks_ = std::move(ranks);
	}
	return parents_;
}

Result<> Subscription::enforce(const v1::Manifest &manifest, const distribution::Content &content) const
{
	if (!manifest.has_release()) {
		enforce_boot_policy();
		return {};
	}
	const std::string time = format_time(manifest.release().created_ms());
	return deps_.policies.with_controller([&](PolicyController &controller) {
		return controller.adopt({.revision = manifest.release().version(),
					 .id = manifest.policy_id(),
					 .created_at = time,
					 .document = content.document,
					 .author = "the control plane",
					 .source = manifest.source(),
					 .time = time},
					{manifest.compiled_for(), content.compiled});
	});
}

void Subscription::enforce_boot_policy() const
{
	const auto adopt = [&](const std::string &document) {
		return deps_.policies.with_controller([&](PolicyController &controller) {
			return controller.adopt({.id = nil_uuid, .document = document}, {});
		});
	};
	if (!config_.boot_policy.empty()) {
		const auto adopted = deps_.files.read(config_.boot_policy).and_then(adopt);
		if (adopted)
			return;
		log::error(text("boot policy ", config_.boot_policy, ": ", adopted.error().what,
				"; everything is denied"));
	}
	if (const auto denied = adopt(first_document); !denied)
		log::error("boot policy: " + denied.error().what);
}

distribution::Vitals Subscription::vitals() const
{
	distribution::Vitals read = deps_.vitals();
	if (const auto identity = distribution::read_identity(tls_))
		read.certificate = identity->validity;
	return read;
}

void Subscription::report_observations(v1::Observations observations)
{
	(void)thread_.loop.post([this, observations = std::move(observations)] {
		subscriber_->report_observations(observations);
	});
}

void Subscription::report_lost_name(v1::Release release, std::string name)
{
	(void)thread_.loop.post([this, release = std::move(release), name = std::move(name)] {
		subscriber_->report_lost_name(release, name);
	});
}

void Subscription::request_intermediate(std::string request)
{
	(void)thread_.loop.post(
		[this, request = std::move(request)] { subscriber_->request_intermediate(request); });
}

void Subscription::report_interception(std::string ca_fingerprint, std::string fault)
{
	(void)thread_.loop.post([this, ca_fingerprint = std::move(ca_fingerprint), fault = std::move(fault)] {
		subscriber_->report_interception(ca_fingerprint, fault);
	});
}

// Attempts that failed with other files say nothing about the next one.
void Subscription::notice_new_certificates()
{
	if (subscriber_->status().is_connected)
		return tls_files_.reset();
	std::string content;
	for (const std::string *path : {&tls_.certificate, &tls_.key, &tls_.ca})
		content += deps_.files.read(*path).value_or("");
	if (tls_files_ && *tls_files_ != content)
		subscriber_->reset_backoff();
	tls_files_ = std::move(content);
}

void Subscription::replace_lists(const distribution::SignedLists &next) const
{
	const auto active = next.kind == sets::ListKind::scope ? deps_.sets.active_policy() : nullptr;
	const auto used = active ? scopes_of(active->written) : std::set<sets::Scope>();
	sets::Lists changes = next.lists;
	for (const auto &[name, list] : deps_.sets.lists(next.kind)) {
		// A control plane that is new or of an older release has no list during an outage.
		if (const auto current = sets::current_list_name(name);
		    used.contains(sets::Scope::of_list(current)) && !next.lists.contains(current))
			changes.emplace(sets::stale_list_name(name), list);
		changes.emplace(name, nullptr);
	}
	(void)deps_.sets.put(next.kind, changes); // It reports and retries what it cannot enforce.
	deps_.sets.mark_complete(next.kind);
}

// Other pods may have these addresses by now.
void Subscription::expire_scopes()
{
	if (subscriber_->status().has_current_scopes)
		scopes_current_at_ = deps_.clock.now();
	if (deps_.clock.now() - scopes_current_at_ <=
	    std::chrono::seconds(deps_.config.kubernetes_grace_s) + tick_period)
		return;
	const sets::Lists stale = sets::made_stale(deps_.sets.lists(sets::ListKind::scope));
	if (stale.empty())
		return;
	log::warning("distribution: no control plane within runtime.kubernetes.stale_grace_secs: Kubernetes "
		     "members keep only the denies of their groups");
	(void)deps_.sets.put(sets::ListKind::scope, stale);
}

void Subscription::tick()
{
	expire_scopes();
	notice_new_certificates();
	subscriber_->tick();
	if (relay_)
		relay_->tick();
	const distribution::SubscriberStatus &now = subscriber_->status();
	stream_fault_.set(now.last_error);
	reload_fault_.set(reload_error_of(now.report));
	if (!now.report.cache_error().empty()) // the disk may have space by now
		(void)make_directories(config_.cache_directory + "/history");
	if (certificate_)
		certificate_->set_tls_failing(now.is_about_certificates);
	const std::scoped_lock lock(mutex_);
	if (now.is_connected && (!status_.is_connected || status_.address != now.address))
		log::info(text("distribution: connected to ", now.address, " as node ", node_.node_id()));
	if (const std::string &key = status_.report.signing_key();
	    !key.empty() && key != now.report.signing_key())
		log::warning(text("distribution: ", now.address,
				  " has adopted this node or rotated its key; the signing key is now ",
				  crypto::to_base64(now.report.signing_key())));
	status_ = now;
}

distribution::SubscriberStatus Subscription::status() const
{
	std::unique_lock lock(mutex_);
	distribution::SubscriberStatus now = status_;
	lock.unlock();
	for (const std::string &cause : {name_fault_.get(), certificate_ ? certificate_->fault() : ""})
		if (!now.is_connected && !cause.empty())
			now.last_error += (now.last_error.empty() ? "" : "; ") + cause;
	return now;
}

Subscription::Health Subscription::health() const
{
	const distribution::SubscriberStatus now = status();
	const Duration offline =
		now.cut_off_since ? deps_.clock.now() - *now.cut_off_since : Duration::zero();
	const std::string cut_off =
		text("no control plane for ", distribution::in_ms(offline) / 1000, " s: ", now.address, ": ",
		     now.has_foreign_parent ? "it signs with another key: see `neuwerkctl nodes list` there"
		     : now.is_connected     ? "it is cut off itself"
					    : now.last_error);
	Health health{now.report.has_release(), now.is_drained_by_directive};
	health.warning = joined_faults(
		{reload_error_of(now.report), now.lists_error, now.deferral, now.cut_off_since ? cut_off : "",
		 certificate_warning(tls_, deps_.now_ms()), relay_ ? relay_->fault() : ""});
	if (!health.has_config)
		health.fault = "no policy yet: " +
			       (health.warning.empty() ? "the control plane has sent none" : health.warning);
	else if (config_.max_offline != Duration::zero() && offline > config_.max_offline)
		health.fault = "beyond max_offline: " + cut_off;
	return health;
}

void Subscription::add_metrics(MetricsPage &page) const
{
	page.gauge("dist_connected", status().cut_off_since ? 0 : 1,
		   "1 while a newer policy would reach this data plane.");
	if (relay_)
		relay_->add_metrics(page);
}

} // namespace neuwerk::daemon
