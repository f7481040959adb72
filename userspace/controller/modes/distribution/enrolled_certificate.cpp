// Requests and renews a data plane's certificate.
#include "controller/modes/distribution/enrolled_certificate.h"

#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/pki/certificate_renewal.h"

namespace neuwerk::daemon {

EnrolledCertificate::EnrolledCertificate(const SubscriptionConfig &config, v1::NodeFacts node,
					 const Clock &clock, std::function<std::int64_t()> now_ms)
    : config_(config), node_(std::move(node)), paths_(tls_paths_of({}, config.cache_directory)),
      clock_(clock), now_ms_(std::move(now_ms))
{
	thread_.start(first_pause, [this] { renew_if_due(); });
}

bool EnrolledCertificate::is_due() const
{
	if (is_tls_failing_ || (config_.relay && clock_.now() >= next_for_relay_))
		return true;
	const auto facts =
		distribution::read_identity(paths_).and_then([](const distribution::TlsIdentity &identity) {
			return crypto::certificate_facts(identity.certificate);
		});
	return !facts || now_ms_() / 1000 >= cluster::renewal_due_s(*facts);
}

void EnrolledCertificate::renew_if_due()
{
	if (clock_.now() < next_attempt_)
		return;
	if (!is_due()) {
		pause_ = first_pause;
		return fault_.set("");
	}
	const auto joined = join();
	fault_.set(joined);
	if (joined)
		next_for_relay_ = clock_.now() + relay_period;
	next_attempt_ = clock_.now() + pause_; // also after a renewal that did not fix the problem
	pause_ = std::min(2 * pause_, longest_pause);
}

// Saves the key before the cluster receives it.
Result<std::string> EnrolledCertificate::own_key()
{
	auto key = files_.read(paths_.key);
	if (key ? crypto::public_key_of(*key).has_value() : key.error().kind != ErrorKind::not_found)
		return key;
	key = crypto::generate_private_key(crypto::KeyType::p256);
	NW_TRY(make_private_directory(directory_of(paths_.key)));
	NW_TRY(write_whole(files_, paths_.key, *key));
	return key;
}

Result<> EnrolledCertificate::join()
{
	const auto tokens = NW_TRY(cluster::load_bootstrap_tokens(files_, config_.token_path));
	const cluster::Role role = config_.relay ? cluster::Role::relay : cluster::Role::data_plane;
	auto token = NW_TRY(tokens.current(now_ms_(), role));
	auto key = NW_TRY(own_key());
	const auto seeds = NW_TRY(cluster::unfold_seeds(config_.join_seeds, cluster::look_up_service));
	const cluster::Joiner joiner{
		.node_id = node_.node_id(),
		.incarnation = 1, // a data plane has no Raft state to lose
		.instance_id = node_.instance_id(),
		.endpoint = config_.relay ? config_.relay_advertise
					  : text(node_.node_id(), ".invalid:", distribution::default_port),
		.role = role,
		.key_pem = std::move(key),
		.token = std::move(token)};
	const auto enrolment = cluster::enrol(
		joiner, seeds,
		{.call = cluster::call_join,
		 .wait = [](std::chrono::milliseconds time) { return time.count() == 0; }, // one round
		 .now_ms = now_ms_,
		 .random_permille = [] { return 0u; },
		 .report = [](std::string_view line) { log::debug(line); }});
	if (!enrolment && enrolment.error().kind == ErrorKind::unavailable)
		return fail(ErrorKind::unavailable, text(cluster::no_seed_answers, seeds.front(),
							 seeds.size() > 1 ? " and the others" : ""));
	if (!enrolment)
		return std::unexpected(enrolment.error());
	return cluster::save_tls(files_, directory_of(paths_.key), enrolment->tls).transform([&] {
		log::info("distribution: certified by cluster " + enrolment->cluster_id);
	});
}

} // namespace neuwerk::daemon
