// Handles the data plane's side of a stream.
#include "cluster/distribution/subscriber.h"

#include "base/previous_release.h"
#include "base/printable.h"
#include "base/text.h"
#include "cluster/distribution/key_changes.h"

#include <utility>

namespace neuwerk::distribution {

namespace {

constexpr std::string_view baseline_file = "baseline";

// Returns ASCII, because protobuf rejects a whole message for one invalid UTF-8 character.
std::string clipped(const std::string &detail, std::size_t limit_bytes = Subscriber::detail_limit_bytes)
{
	return printable_ascii(detail.substr(0, limit_bytes));
}

} // namespace

Subscriber::Subscriber(Dependencies deps)
    : deps_(std::move(deps)), order_(deps_.node.node_id(), deps_.dial), trust_(deps_.keeper.cache()),
      started_(deps_.clock.now())
{
	deps_.node.set_is_relay(deps_.relay != nullptr);
	status_.cut_off_since = deps_.clock.now();
	deps_.keeper.restore(metered(), deps_.now_ms());
	if (v1::TrafficBaseline saved; saved.ParseFromString(deps_.keeper.cache().read_file(baseline_file)))
		denials_.restore(saved);
	is_baseline_saved_ = true;
	trust_.restore(deps_.keeper.key());
	status_.trust = trust_.list();
	status_.report.set_cache_error(clipped(deps_.keeper.cache_error()));
	fresh_report();
	pass_on_welcome();
	pass_on_bundle();
}

Enforce Subscriber::metered()
{
	return [this](const v1::Manifest &manifest, const Content &content) {
		return deps_.enforce(manifest, content).transform([&] {
			active_since_ = deps_.clock.now();
			denials_.changed(active_since_, deps_.vitals().traffic, manifest);
			is_baseline_saved_ = false;
			status_.report.clear_traffic();
		});
	};
}

v1::Report Subscriber::fresh_report()
{
	v1::Report &report = status_.report;
	const Instant now = deps_.clock.now();
	const Vitals vitals = deps_.vitals();
	status_.active = deps_.keeper.active_bundle();
	status_.stable = deps_.keeper.stable();
	report.set_awaits_confirmation(deps_.keeper.awaits_confirmation());
	report.clear_release();
	if (const auto &bundle = status_.active) {
		*report.mutable_release() = bundle->manifest.release();
		report.set_valid_until_ms(bundle->manifest.valid_until_ms());
		report.set_in_force_ms(in_ms(now - active_since_));
	}
	denials_.sample(now, vitals.traffic);
	denials_.fill(report);
	report.set_uptime_ms(in_ms(now - started_));
	report.set_signing_key(deps_.keeper.key());
	report.set_is_key_configured(deps_.keeper.is_key_configured());
	report.set_is_adoptable(is_adoptable());
	report.set_hostname_fault(clipped(vitals.hostname_fault, remark_limit_bytes));
	*report.mutable_certificate() = vitals.certificate;
	report.set_ec2_instance_id(vitals.ec2_instance_id);
	report.set_rules(vitals.rules);
	report.set_active_connections(vitals.active_connections);
	status_.is_drained_by_directive =
		std::ranges::binary_search(deps_.keeper.directives().drained(), deps_.node.node_id());
	report.set_is_draining(status_.is_drained_by_directive || vitals.is_drained_locally);
	heartbeat_due_ = now + std::chrono::milliseconds(deps_.node.heartbeat_ms());
	v1::Report sent = report;
	if (deps_.keeper.has_former_signature()) // The versions of two signers cannot be compared.
		sent.clear_release();
	return sent;
}

void Subscriber::report_observations(v1::Observations observations)
{
	observations.set_node_id(deps_.node.node_id());
	if (observations.query_id() != 0) {
		v1::NodeMessage message;
		*message.mutable_observations() = std::move(observations);
		if (status_.is_connected)
			deps_.uplink.send(std::move(message));
		return;
	}
	if (!observations_ || observations_->SerializeAsString() != observations.SerializeAsString())
		observations_due_ = deps_.clock.now();
	observations_ = std::move(observations);
}

void Subscriber::report_lost_name(const v1::Release &release, const std::string &name)
{
	if (order(release, status_.report.release()) != 0)
		return;
	status_.report.mutable_traffic()->set_lost_name(clipped(name, remark_limit_bytes));
	heartbeat_due_ = deps_.clock.now();
}

void Subscriber::request_intermediate(const std::string &request)
{
	v1::IntermediateRequest own;
	own.set_node_id(deps_.node.node_id());
	own.set_request(request);
	send_request(std::move(own));
}

void Subscriber::send_request(v1::IntermediateRequest request)
{
	if (!status_.interception_ca)
		return;
	v1::NodeMessage message;
	*message.mutable_intermediate_request() = std::move(request);
	deps_.uplink.send(std::move(message));
}

void Subscriber::report_interception(const std::string &ca_fingerprint, const std::string &fault)
{
	status_.report.set_interception_ca(clipped(ca_fingerprint, remark_limit_bytes));
	status_.report.set_interception_fault(clipped(fault, interception_fault_limit_bytes));
	heartbeat_due_ = deps_.clock.now();
}

void Subscriber::tick()
{
	const Instant now = deps_.clock.now();
	if (denials_.wants_sample(now))
		denials_.sample(now, deps_.vitals().traffic);
	if (now >= rollback_due_)
		roll_back_unconfirmed(now);
	if (now >= save_due_)
		save();
	if (deferred_ && now >= deferred_due_)
		take(*deferred_);
	if (target_ && !welcome_ && now - dialled_ >= dial_timeout)
		leave("no answer");
	else if (welcome_ && !target_->is_neighbour && status_.cut_off_since && order_.has_choice() &&
		 now - std::max(dialled_, *status_.cut_off_since) >= cut_off_timeout)
		leave("it is cut off from the cluster");
	else if (distrusted_since_ && order_.has_choice() && now - *distrusted_since_ >= distrust_timeout)
		leave("its bundle was refused");
	if (!target_)
		dial(now);
	else if (welcome_ && !deps_.uplink.is_congested())
		speak(now);
}

void Subscriber::roll_back_unconfirmed(Instant now)
{
	auto refused = deps_.keeper.roll_back_unconfirmed(metered(), deps_.now_ms());
	if (!refused)
		return;
	rollback_due_ = now + save_retry;
	refused->set_detail(clipped(refused->detail()));
	*status_.report.mutable_refusal() = std::move(*refused);
	fresh_report();
	save();
	if (deps_.keeper.awaits_confirmation())
		return;
	pass_on_bundle();
	if (target_) // The unconfirmed policy may have broken the stream.
		leave("it has not confirmed the policy");
	order_.reset_backoff();
}

void Subscriber::dial(Instant now)
{
	target_ = order_.next(now, deps_.keeper.active_bundle() != nullptr);
	if (!target_)
		return;
	dialled_ = deps_.clock.now(); // DNS may have taken long
	observations_due_ = now;
	if (!target_->is_neighbour)
		status_.address = target_->address;
	v1::NodeMessage message;
	*message.mutable_connect()->mutable_node() = deps_.node;
	*message.mutable_connect()->mutable_report() = fresh_report();
	if (!target_->is_neighbour)
		lists_.describe(*message.mutable_connect());
	deps_.uplink.dial(target_->address);
	deps_.uplink.send(std::move(message));
	if (deps_.relay)
		deps_.relay->mark_all_updated();
}

void Subscriber::speak(Instant now)
{
	if (now >= heartbeat_due_) {
		v1::NodeMessage message;
		*message.mutable_heartbeat() = fresh_report();
		deps_.uplink.send(std::move(message));
	}
	if (auto changed = lists_.own_change())
		send_lists_report(std::move(*changed));
	v1::NodeMessage updates;
	if (deps_.relay)
		*updates.mutable_behind() = deps_.relay->take_updates();
	const int update_count = updates.behind().nodes_size();
	if (update_count != 0)
		deps_.uplink.send(std::move(updates));
	// The parent drops the observations and requests of a node that it does not know yet.
	if (std::cmp_greater_equal(update_count, behind_batch_count))
		return;
	if (status_.finding_limit != 0)
		send_observations(now);
	for (int count = 0; deps_.relay && count < relayed_requests_count; count++)
		if (auto request = deps_.relay->take_intermediate_request())
			send_request(std::move(*request));
}

void Subscriber::send_observations(Instant now)
{
	const auto send = [this](v1::Observations observations) {
		v1::NodeMessage message;
		*message.mutable_observations() = std::move(observations);
		deps_.uplink.send(std::move(message));
	};
	if (observations_ && now >= observations_due_) {
		observations_due_ = now + observations_repeat;
		send(*observations_);
	}
	for (int count = 0; deps_.relay && count < relayed_observations_count; count++) {
		auto relayed = deps_.relay->take_observations();
		if (!relayed)
			break;
		send(std::move(*relayed));
	}
}

void Subscriber::received(v1::ControlMessage message)
{
	if (message.has_trust() && status_.is_connected) {
		offered_trust_ = std::move(*message.mutable_trust());
		apply_trust();
		return save();
	}
	if (message.has_secrets() && status_.is_connected) {
		offered_secrets_ = std::make_shared<const v1::InjectedSecrets>(message.secrets());
		return apply_secrets();
	}
	if (message.has_query() && status_.is_connected && deps_.on_query) {
		if (deps_.relay)
			deps_.relay->send_query(message.query());
		return deps_.on_query(message.query());
	}
	const bool is_intermediate = message.has_intermediate() && status_.interception_ca;
	if (message.has_welcome())
		welcomed(std::move(*message.mutable_welcome()));
	else if (message.has_bundle() && welcome_)
		take(std::move(*message.mutable_bundle()));
	else if (message.has_lists() && status_.is_connected)
		take_lists(message.lists());
	else if (is_intermediate && message.intermediate().node_id() == deps_.node.node_id())
		status_.intermediate = std::make_shared<const v1::IntermediateAnswer>(message.intermediate());
	else if (is_intermediate && deps_.relay)
		deps_.relay->send_intermediate(message.intermediate());
}

// After a rotation, the node keeps its key until the first bundle with the new signature is active.
std::string Subscriber::expected_key() const
{
	return follow_key_changes(deps_.keeper.key(), welcome_->key_changes());
}

// A node without a key trusts the same one as for its first bundle.
void Subscriber::take_lists(const v1::ListsUpdate &update)
{
	const std::string key = deps_.keeper.key().empty() ? welcome_->signing_key() : expected_key();
	auto taken = lists_.take(update, key, trust_.is_control_plane(deps_.uplink.parent_key()));
	const bool is_forged = !taken && taken.error().kind == ErrorKind::corrupt && !key.empty();
	status_.lists_error = is_forged ? taken.error().what : "";
	send_lists_report(lists_.report(update.kind(), !taken));
	if (taken && deps_.relay)
		deps_.relay->offer_lists(std::move(*taken));
	if (deferred_)
		take(*deferred_);
}

void Subscriber::send_lists_report(v1::ListsReport report)
{
	v1::NodeMessage message;
	*message.mutable_lists_report() = std::move(report);
	deps_.uplink.send(std::move(message));
}

void Subscriber::welcomed(v1::Welcome welcome)
{
	if (target_->is_neighbour || welcome.depth() != 0)
		welcome.clear_signing_key();
	if (target_->is_neighbour) {
		welcome_ = std::move(welcome);
		if (!welcome_->has_bundle())
			leave("it has no policy either");
		return;
	}
	if (!welcome.accepts_rule_hits()) // A parent does not send its version.
		return leave(too_old_message("its release"));
	// The parent's depth may have grown since it accepted the stream. This check also breaks a relay
	// loop.
	if (const auto too_deep = check_depth(welcome.depth(), deps_.node.is_relay()))
		return leave(too_deep->what);
	if (welcome.is_cut_off() && !welcome.has_bundle() && !deps_.keeper.active_bundle())
		return leave("it has no policy, and is cut off from the cluster");
	depth_ = welcome.depth() + 1;
	status_.is_connected = true;
	status_.last_error.clear();
	status_.is_about_certificates = false;
	status_.finding_limit = welcome.finding_limit();
	welcome_ = std::move(welcome);
	apply_welcome();
	save();
}

// A parent that is cut off or newly installed may know less than this node, so its directives are ignored.
void Subscriber::apply_welcome()
{
	const std::string ours = expected_key(), &theirs = welcome_->signing_key();
	status_.has_foreign_parent = !ours.empty() && !theirs.empty() && ours != theirs;
	status_.has_current_scopes =
		!status_.has_foreign_parent && (!welcome_->is_cut_off() || welcome_->depth() == 0);
	status_.interception_ca.reset();
	if (welcome_->has_interception_ca() && !status_.has_foreign_parent)
		status_.interception_ca = welcome_->interception_ca().fingerprint();
	if (!welcome_->is_cut_off() && !status_.has_foreign_parent) {
		status_.cut_off_since.reset();
		deps_.keeper.direct(welcome_->directives());
	} else if (!status_.cut_off_since) {
		status_.cut_off_since = deps_.clock.now();
	}
	heartbeat_due_ = deps_.clock.now();
	apply_trust();
	pass_on_welcome();
	apply_secrets();
}

// The control plane of another cluster must not delete or replace them.
void Subscriber::apply_secrets()
{
	if (!offered_secrets_ || status_.cut_off_since)
		return;
	status_.secrets = std::exchange(offered_secrets_, nullptr);
	if (deps_.relay)
		deps_.relay->offer_secrets(*status_.secrets);
}

void Subscriber::apply_trust()
{
	auto list = offered_trust_ && !status_.cut_off_since
			    ? verify_trust_list(*offered_trust_, deps_.keeper.key())
			    : std::nullopt;
	if (!list)
		return;
	// Only a control plane may go back to an older list, as it does after a restore.
	const std::string sender = deps_.uplink.parent_key();
	if (trust_.is_newer_than(*list) && !trust_.is_control_plane(sender))
		return;
	if (trust_.list() && has_lost_revocations(*trust_.list(), *list)) {
		lost_trust_ = trust_.wire();
		lost_trust_until_ = deps_.clock.now() + lost_trust_repeat;
	}
	if (deps_.clock.now() < lost_trust_until_) {
		v1::NodeMessage message;
		*message.mutable_lost_trust() = lost_trust_;
		deps_.uplink.send(std::move(message));
	}
	trust_.replace(*std::exchange(offered_trust_, std::nullopt), std::move(*list));
	status_.trust = trust_.list();
	if (deps_.relay)
		deps_.relay->offer_trust(trust_.wire());
}

// The CA also certifies relays and data planes. Only a signed trust list shows which TLS key belongs to a
// control plane.
bool Subscriber::is_adoptable() const
{
	return status_.has_foreign_parent && !deps_.keeper.is_key_configured() &&
	       trust_.is_control_plane(deps_.uplink.parent_key());
}

void Subscriber::take(v1::SignedBundle wire)
{
	const bool takes_key = deps_.keeper.key().empty() || (welcome_->adopts() && is_adoptable());
	deferred_.reset();
	status_.deferral.clear();
	const auto enforce = [this](const v1::Manifest &manifest, const Content &content) {
		return metered()(manifest, content).transform_error([this](const Error &error) {
			status_.deferral = error.kind == ErrorKind::not_found ? error.what : "";
			return error;
		});
	};
	const std::string former_key = deps_.keeper.key();
	auto adopted = deps_.keeper.adopt(wire, takes_key ? welcome_->signing_key() : "", deps_.now_ms(),
					  enforce, welcome_->key_changes());
	if (!status_.deferral.empty() && !target_->is_neighbour) { // A refusal would abort a roll-out.
		deferred_ = std::move(wire);
		deferred_due_ = deps_.clock.now() + deferral_retry;
		return;
	}
	status_.deferral.clear();
	status_.report.clear_refusal();
	distrusted_since_.reset();
	if (adopted) {
		if (deps_.keeper.key() != former_key && status_.is_connected) {
			trust_.clear();
			status_.trust.reset();
			apply_welcome();
		}
		pass_on_welcome();
		pass_on_bundle();
		save();
	} else {
		adopted.error().set_detail(clipped(adopted.error().detail()));
		*status_.report.mutable_refusal() = adopted.error();
		if (adopted.error().code() != code::not_loadable)
			distrusted_since_ = deps_.clock.now();
	}
	v1::NodeMessage message;
	*message.mutable_answer() = fresh_report();
	deps_.uplink.send(std::move(message));
	if (target_->is_neighbour)
		leave("a neighbour is asked for one bundle only");
}

void Subscriber::save()
{
	Result<> written = trust_.save();
	if (written && !is_baseline_saved_)
		written = deps_.keeper.cache()
				  .write_file(baseline_file, denials_.baseline().SerializeAsString())
				  .transform([this] { is_baseline_saved_ = true; });
	deps_.keeper.save(deps_.now_ms());
	const std::string &error = deps_.keeper.cache_error();
	status_.report.set_cache_error(clipped(written || !error.empty() ? error : written.error().what));
	save_due_ = deps_.clock.now() + save_retry;
}

void Subscriber::leave(const std::string &why)
{
	deps_.uplink.hang_up();
	ended({StatusCode::unavailable, why});
	order_.pass_over();
}

void Subscriber::ended(const Status &status)
{
	const Instant now = deps_.clock.now();
	if (!target_->is_neighbour) {
		status_.last_error = clipped(text(name_of(status.code), ": ", status.what));
		status_.is_about_certificates = status.is_about_certificates;
	}
	if (std::exchange(status_.is_connected, false))
		order_.lost(target_->address, now - dialled_, now);
	else
		order_.failed(now);
	target_.reset();
	welcome_.reset();
	offered_trust_.reset();
	offered_secrets_.reset();
	deferred_.reset();
	status_.deferral.clear();
	status_.has_foreign_parent = false;
	status_.has_current_scopes = false;
	status_.finding_limit = 0;
	status_.interception_ca.reset();
	distrusted_since_.reset();
	if (!status_.cut_off_since)
		status_.cut_off_since = now;
	pass_on_welcome();
}

void Subscriber::pass_on_bundle()
{
	if (const auto &bundle = deps_.keeper.active_bundle(); deps_.relay)
		deps_.relay->offer({bundle ? std::make_shared<const Payload>(*bundle) : nullptr});
}

void Subscriber::pass_on_welcome()
{
	if (!deps_.relay)
		return;
	v1::Welcome welcome;
	welcome.set_depth(depth_);
	welcome.set_finding_limit(status_.finding_limit);
	welcome.set_is_cut_off(status_.cut_off_since.has_value());
	*welcome.mutable_directives() = deps_.keeper.directives();
	*welcome.mutable_key_changes() = deps_.keeper.key_changes();
	deps_.relay->welcome_with(std::move(welcome));
	deps_.relay->announce_ca(status_.interception_ca);
}

} // namespace neuwerk::distribution
