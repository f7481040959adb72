// Collects the inputs of the rank. Whatever may block is read on a second thread.
#include "features/pair/election.h"

#include "base/crypto/crypto.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/component/context.h"
#include "controller/host/host.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/pair_config.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration inspection_period = 500ms, keepalived_timeout = 3s, master_timeout = 400ms;
constexpr Duration foreign_timeout = 4s;         // Most routers advertise once a second.
constexpr Duration control_thread_timeout = 10s; // It may be compiling a large policy.
// After a boot, the node waits this long for a peer that is booting too, and then for that peer's policy.
constexpr Duration boot_peer_timeout = 3s, boot_policy_timeout = 15s;
constexpr std::size_t cause_limit_count = 8, identity_bytes = 12;

} // namespace

Election::Election(Context &context, const PolicyController &policy, NodeMonitor &monitor)
    : context_(context), policy_(policy), monitor_(monitor),
      digest_(context.config.of<PairConfig>().node == 0 ? "" : keepalived_digest(context.config)),
      uses_active_marker_(all_floating_addresses(context.config).empty()),
      lead_(context.files, common_policy_path(context.config)),
      backstop_({uses_active_marker_, has_route_takeover(context.config)})
{
	if (!digest_.empty())
		monitor.on_http = std::bind_front(&Election::answer_keepalived, this);
}

void Election::start()
{
	started_ = context_.clock.now();
	has_booted_ = context_.enforcer.generation() == 0;
	lead_.load();
	thread_.start(inspection_period, [this] { inspect(); });
}

void Election::stop()
{
	thread_.stop();
	if (!digest_.empty())
		(void)public_source_.update({}, {});
}

void Election::inspect()
{
	std::unique_lock lock(mutex_);
	const Facts ports = ports_;
	lock.unlock();
	if (ports.empty())
		return;
	const auto routed = public_source_.update(floating_addresses(context_.config, ports), ports);
	if (const std::string fault = routed ? "" : routed.error().what;
	    std::exchange(source_fault_, fault) != fault && !routed)
		log::warning("pair: " + fault);
	const auto status = monitor_.status();
	if (!status)
		return;
	const auto is_policy_ready = [](const Check &check) {
		return check.name == "policy_ready" && check.ok;
	};
	Inspection found{probed_faults_of(context_.config, ports, kernel_routes(), status->checks),
			 std::ranges::any_of(status->checks, is_policy_ready)};
	// A port that has just gone down has no routes, which must not count as a second fault.
	if (const auto fresh = found.faults.weight == 0 ? ports : facts_of(context_.config.dataplane);
	    fresh && *fresh != ports)
		found.faults = probed_faults_of(context_.config, *fresh, kernel_routes(), status->checks);
	lock.lock();
	inspection_ = std::move(found);
}

// The configuration of releases up to 9c8df257 requests /ready/failover instead.
std::optional<api::Response> Election::answer_keepalived(const std::string &path)
{
	const Instant now = context_.clock.now();
	const std::lock_guard lock(mutex_);
	if (path == "/ready/failover" && !heartbeat_.has_digest)
		heartbeat_.at = now;
	if (!path.starts_with(heartbeat_path))
		return std::nullopt;
	heartbeat_ = {now, path.substr(heartbeat_path.size()) == digest_, true};
	if (priority_written_ && now - *priority_written_ < control_thread_timeout)
		return api::Response{.body = R"({"status":"ok"})"};
	return api::error_response(503, "the priority of this node is not up to date");
}

v1::PairState::Keepalived Election::keepalived_state(Instant now) const
{
	const std::lock_guard lock(mutex_);
	if (heartbeat_.at != Instant() && now - heartbeat_.at < keepalived_timeout)
		return heartbeat_.is_current ? v1::PairState::RUNNING : v1::PairState::OUTDATED;
	// keepalived reaches this process only after the metrics listener has opened.
	const bool is_early =
		heartbeat_.at == Instant() && (!priority_written_ || now - started_ < 2 * keepalived_timeout);
	return is_early ? v1::PairState::UNKNOWN : v1::PairState::SILENT;
}

void Election::follow_ports()
{
	if (ports_ == policy_.facts())
		return;
	const Config &config = context_.config;
	std::unique_lock lock(mutex_);
	const bool is_first = std::exchange(ports_, policy_.facts()).empty();
	lock.unlock();
	floating_ = floating_addresses(config, ports_);
	link_faults_ = link_faults_of(config, ports_);
	const std::vector<std::uint32_t> before = std::exchange(vrrp_indexes_, {});
	for (const std::size_t port : vrrp_ports(config, ports_))
		vrrp_indexes_.push_back(ports_[port].index);
	// keepalived 2.2 never listens on an interface that was created after it had read its configuration.
	if (!is_first && vrrp_indexes_ != before && std::ranges::count(vrrp_indexes_, 0U) == 0)
		(void)write_whole(context_.files, reload_path(config), reload_file_content(unix_ms() / 1000));
	if (is_first && !has_booted_ && has_floating_address())
		rank_.assume_state(context_.clock.now());
}

bool Election::has_floating_address() const
{
	if (uses_active_marker_)
		return has_marker(active_marker);
	return std::ranges::any_of(floating_, [this](const auto &each) { return each.is_on(ports_); });
}

std::string Election::policy_identity()
{
	const PolicyStatus status = policy_.status();
	if (status.revision != 0 && status.enforced_revision == status.revision && !status.pending)
		enforced_policy_ = crypto::to_hex(
			crypto::sha256(text(status.revision, ' ', policy_.current_record().time))
				.substr(0, identity_bytes));
	return enforced_policy_;
}

// A node that has just booted may have an old policy, which a peer that is booting too would replace.
bool Election::may_take_over(const Inspection &inspection, const Inputs &inputs, Instant now)
{
	if (!has_booted_)
		return inspection.has_policy || !context_.startup.is_serving;
	const auto &peer = inputs.pair.peer;
	const bool has_peer_policy = peer && !enforced_policy_.empty() && peer->policy() == enforced_policy_;
	has_started_ |= has_peer_policy || inputs.has_records ||
			now - started_ >= (inputs.is_peer_up ? boot_policy_timeout : boot_peer_timeout);
	return has_started_ && inspection.has_policy;
}

void Election::write_priority(unsigned priority)
{
	priority_ = priority;
	const std::string path = priority_path(context_.config), content = priority_file_content(priority);
	const auto written = context_.files.read(path) == content
				     ? Result<>()
				     : write_whole(context_.files, path, content, 0644);
	if (const std::string fault = written ? "" : written.error().what;
	    std::exchange(write_fault_, fault) != fault && !written)
		log::error("pair: keepalived cannot get the priority: " + fault);
	const std::lock_guard lock(mutex_);
	if (written)
		priority_written_ = context_.clock.now();
}

bool Election::hears_master() const
{
	return master_heard_ != Instant() && context_.clock.now() - master_heard_ < master_timeout;
}

std::string Election::foreign_speaker() const
{
	const bool is_heard =
		foreign_heard_ != Instant() && context_.clock.now() - foreign_heard_ < foreign_timeout;
	return is_heard ? format_address(foreign_speaker_) : "";
}

// Until the peer has reported its addresses, every sender may be the peer.
void Election::listen(const PairStatus &pair, v1::PairState &own, Instant now)
{
	const auto &config = context_.config.of<PairConfig>();
	own.clear_vrrp_sources();
	for (const DataPortState &port : ports_)
		for (const auto &each : port.addresses)
			if (std::ranges::count(vrrp_indexes_, port.index) != 0 && each.address.is_ipv4() &&
			    std::ranges::count(floating_, each.address, &FloatingAddress::address) == 0)
				own.add_vrrp_sources(each.address.to_ipv4());
	if (pair.peer)
		peer_sources_.assign(pair.peer->vrrp_sources().begin(), pair.peer->vrrp_sources().end());
	for (const Address &sender :
	     listener_.poll(vrrp_indexes_, config.router_id,
			    config.is_unicast ? std::optional(config.peer) : std::nullopt))
		if (sender == config.peer || peer_sources_.empty() ||
		    std::ranges::count(peer_sources_, sender.to_ipv4()) != 0) {
			master_heard_ = now;
		} else {
			foreign_speaker_ = sender;
			foreign_heard_ = now;
		}
}

std::string Election::missing_address() const
{
	for (const FloatingAddress &each : floating_)
		if (!each.is_on(ports_) && ports_[each.port].up)
			return format_address(each.address);
	return {};
}

void Election::guard_addresses(const PairStatus &pair, const v1::PairState &own, bool resigns, Instant now)
{
	// Another configuration has no marker, or has other addresses.
	const bool runs = own.keepalived() == v1::PairState::RUNNING;
	const bool is_known = runs || own.keepalived() == v1::PairState::SILENT;
	const auto &peer = pair.peer;
	const AddressGuard::Inputs inputs{
		.has_any = own.is_active(),
		.lacks_any = !missing_address().empty(),
		.is_master = runs && has_marker(master_marker),
		.hears_master = hears_master(),
		.is_peer_active = peer && peer->is_active(),
		.yields_to_peer = peer ? peer->priority() > priority_ ||
						  (!runs && peer->keepalived() != v1::PairState::SILENT)
				       : own.node() != 1,
		.may_take_over = priority_ != 0 && !context_.startup.is_stopping,
		.hears_stranger = !foreign_speaker().empty(),
		.resigns = resigns};
	backstop_.apply(guard_.update(is_known ? inputs : AddressGuard::Inputs(), now), floating_, ports_,
			inputs.hears_stranger, now);
}

void Election::update(const Inputs &inputs, v1::PairState &own)
{
	const Instant now = context_.clock.now();
	follow_ports();
	listen(inputs.pair, own, now);
	own.set_is_active(has_floating_address());
	own.set_keepalived(keepalived_state(now));
	own.set_policy(policy_identity());
	std::unique_lock lock(mutex_);
	std::optional<Inspection> inspection = inspection_;
	lock.unlock();
	if (!inspection)
		return;
	fault_weight_ = link_faults_.weight + inspection->faults.weight;
	if (!inputs.takeover_fault.empty()) {
		inspection->faults.weight +=
			inspection->faults.weight < Rank::cannot_serve ? Rank::cannot_serve : 0;
		inspection->faults.causes.push_back(inputs.takeover_fault);
	}

	const auto &peer = inputs.pair.peer;
	const PolicyLead lead = lead_.update(
		{own.policy(), peer ? std::optional(peer->policy()) : std::nullopt, inputs.is_peer_up}, now);
	rank_.update(
		{.is_first = own.node() == 1,
		 .is_active = own.is_active(),
		 .is_in_sync = inputs.pair.is_in_sync() && inputs.has_records,
		 .is_in_maintenance = inputs.is_in_maintenance,
		 .lag = std::max<Duration>(std::chrono::milliseconds(inputs.pair.sharing.lag_ms()),
					   inputs.pair.peer_age),
		 .started_count = context_.enforcer.poller_verdicts()[NW_VERDICT_forwarded_by_poller].packets,
		 .link_faults = link_faults_.weight,
		 .probed_faults = inspection->faults.weight,
		 // A staged rollout gives two data planes different policies on purpose.
		 .lead = peer && context_.config.subscription ? PolicyLead::none : lead},
		now);
	const bool resigns = resignation_.update(
		{.is_active = own.is_active(),
		 .is_peer_better = peer && peer->is_ready() && peer->keepalived() == v1::PairState::RUNNING &&
				   Rank::differs_in_health(peer->priority(), rank_.priority()),
		 .is_peer_active = peer && peer->is_active(),
		 .report_age = inputs.pair.peer_age},
		now);
	write_priority(may_take_over(*inspection, inputs, now) && !resigns ? rank_.priority() : 0);
	own.set_priority(priority_);
	own.clear_faults();
	for (const auto *causes : {&link_faults_.causes, &inspection->faults.causes})
		for (const std::string &cause : *causes)
			if (static_cast<std::size_t>(own.faults_size()) < cause_limit_count)
				own.add_faults(cause);
	guard_addresses(inputs.pair, own, resigns, now);
}

} // namespace neuwerk::daemon
