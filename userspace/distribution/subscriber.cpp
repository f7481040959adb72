// The life of a stream at its data plane.
#include "distribution/subscriber.h"

#include "base/printable.h"
#include "base/text.h"

#include <utility>

namespace neuwerk::distribution {

namespace {

// In ASCII: protobuf refuses a whole message for one broken character.
std::string clipped(const std::string &detail)
{
	return printable_ascii(detail.substr(0, Subscriber::detail_limit_bytes));
}

} // namespace

Subscriber::Subscriber(Parts parts) : parts_(std::move(parts)), order_(parts_.node.node_id(), parts_.dial)
{
	parts_.node.set_is_relay(parts_.relay != nullptr);
	status_.cut_off_since = parts_.clock.now();
	parts_.keeper.restore(metered());
	fresh_report();
	pass_on_welcome();
	pass_on_bundle();
}

Enforce Subscriber::metered()
{
	return [this](const v1::Manifest &manifest, const Content &content) {
		return parts_.enforce(manifest, content).map([this] {
			in_force_since_ = parts_.clock.now();
			denials_.changed(in_force_since_, parts_.vitals().denied_total);
		});
	};
}

const v1::Report &Subscriber::fresh_report()
{
	v1::Report &report = status_.report;
	const Instant now = parts_.clock.now();
	const Vitals vitals = parts_.vitals();
	if (const Bundle *bundle = parts_.keeper.in_force()) {
		*report.mutable_release() = bundle->manifest.release();
		report.set_valid_until_ms(bundle->manifest.valid_until_ms());
		report.set_in_force_ms(in_ms(now - in_force_since_));
	}
	const DenialMeter::Reading denials = denials_.read(now, vitals.denied_total);
	report.set_denied(denials.denied);
	report.set_denied_expected(denials.expected);
	report.set_rules(vitals.rules);
	report.set_active_connections(vitals.active_connections);
	report.set_cache_error(clipped(parts_.keeper.cache_error()));
	report.set_is_draining(
		std::ranges::binary_search(parts_.keeper.directives().drained(), parts_.node.node_id()));
	heartbeat_due_ = now + std::chrono::milliseconds(parts_.node.heartbeat_ms());
	return report;
}

void Subscriber::tick()
{
	const Instant now = parts_.clock.now();
	if (denials_.wants_sample(now))
		denials_.sample(now, parts_.vitals().denied_total);
	if (now >= save_due_)
		save();
	if (target_ && !welcome_ && now - dialled_ >= dial_patience)
		leave("no answer");
	else if (welcome_ && !target_->is_neighbour && status_.cut_off_since && order_.has_choice() &&
		 now - std::max(dialled_, *status_.cut_off_since) >= cut_off_patience)
		leave("it is cut off from the cluster");
	else if (distrusted_since_ && order_.has_choice() && now - *distrusted_since_ >= distrust_patience)
		leave("its bundle was refused");
	if (!target_)
		dial(now);
	else if (welcome_ && !parts_.uplink.is_congested())
		speak(now);
}

void Subscriber::dial(Instant now)
{
	target_ = order_.next(now, parts_.keeper.in_force() != nullptr);
	if (!target_)
		return;
	dialled_ = parts_.clock.now(); // DNS may have taken long
	if (!target_->is_neighbour)
		status_.address = target_->address;
	v1::NodeMessage message;
	*message.mutable_connect()->mutable_node() = parts_.node;
	*message.mutable_connect()->mutable_report() = fresh_report();
	parts_.uplink.dial(target_->address);
	parts_.uplink.send(std::move(message));
	if (parts_.relay)
		parts_.relay->make_all_news();
}

void Subscriber::speak(Instant now)
{
	if (now >= heartbeat_due_) {
		v1::NodeMessage message;
		*message.mutable_heartbeat() = fresh_report();
		parts_.uplink.send(std::move(message));
	}
	if (!parts_.relay)
		return;
	v1::NodeMessage news;
	*news.mutable_behind() = parts_.relay->take_news();
	if (!news.behind().nodes().empty())
		parts_.uplink.send(std::move(news));
}

void Subscriber::received(v1::ControlMessage message)
{
	if (message.has_welcome())
		welcomed(std::move(*message.mutable_welcome()));
	else if (message.has_bundle() && welcome_)
		take(std::move(*message.mutable_bundle()));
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
	// Its depth may have grown since it accepted: this also ends a ring of relays.
	if (const auto too_deep = check_depth(welcome.depth(), parts_.node.is_relay()))
		return leave(too_deep->what);
	if (welcome.is_cut_off() && !welcome.has_bundle() && !parts_.keeper.in_force())
		return leave("it has no policy, and is cut off from the cluster");
	depth_ = welcome.depth() + 1;
	status_.is_connected = true;
	status_.last_error.clear();
	status_.is_about_certificates = false;
	if (!welcome.is_cut_off()) { // otherwise it may know less than this node does
		status_.cut_off_since.reset();
		parts_.keeper.direct(welcome.directives());
		save();
		heartbeat_due_ = parts_.clock.now();
	} else if (!status_.cut_off_since) {
		status_.cut_off_since = parts_.clock.now();
	}
	welcome_ = std::move(welcome);
	pass_on_welcome();
}

void Subscriber::take(v1::SignedBundle wire)
{
	auto adopted =
		parts_.keeper.adopt(std::move(wire), welcome_->signing_key(), parts_.now_ms(), metered());
	status_.report.clear_refusal();
	distrusted_since_.reset();
	if (adopted) {
		pass_on_bundle();
		save();
	} else {
		adopted.error().set_detail(clipped(adopted.error().detail()));
		*status_.report.mutable_refusal() = adopted.error();
		if (adopted.error().code() != code::not_loadable)
			distrusted_since_ = parts_.clock.now();
	}
	v1::NodeMessage message;
	*message.mutable_answer() = fresh_report();
	parts_.uplink.send(std::move(message));
	if (target_->is_neighbour)
		leave("a neighbour is asked for one bundle only");
}

void Subscriber::save()
{
	parts_.keeper.save(parts_.now_ms());
	status_.report.set_cache_error(clipped(parts_.keeper.cache_error()));
	save_due_ = parts_.clock.now() + save_retry;
}

void Subscriber::leave(const std::string &why)
{
	parts_.uplink.hang_up();
	ended({StatusCode::unavailable, why});
}

void Subscriber::ended(const Status &status)
{
	const Instant now = parts_.clock.now();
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
	distrusted_since_.reset();
	if (!status_.cut_off_since)
		status_.cut_off_since = now;
	pass_on_welcome();
}

void Subscriber::pass_on_bundle()
{
	if (const Bundle *bundle = parts_.keeper.in_force(); bundle && parts_.relay)
		parts_.relay->offer({std::make_shared<const Payload>(*bundle)});
}

void Subscriber::pass_on_welcome()
{
	if (!parts_.relay)
		return;
	v1::Welcome welcome;
	welcome.set_depth(depth_);
	welcome.set_is_cut_off(status_.cut_off_since.has_value());
	*welcome.mutable_directives() = parts_.keeper.directives();
	parts_.relay->welcome_with(std::move(welcome));
}

} // namespace neuwerk::distribution
