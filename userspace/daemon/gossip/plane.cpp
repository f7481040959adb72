// The links of a node, and what they share.
#include "daemon/gossip/plane.h"

#include "base/printable.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/gossip/exemptions.h"
#include "fabric/keys.h"
#include "records/records.h"

#include <boost/asio/ip/host_name.hpp>
#include <boost/asio/post.hpp>

namespace neuwerk::daemon {

namespace {

// Beyond the 10 s that a member waits for a word of others: then a node answers by what it has.
constexpr Duration catching_up_limit = std::chrono::seconds(13);
constexpr Duration catching_up_pause = std::chrono::milliseconds(10);
constexpr Duration first_attempt_limit = std::chrono::milliseconds(500); // the start waits no longer for DNS
constexpr std::size_t request_thread_count = 8, waiting_question_limit_count = 64;

} // namespace

std::unique_ptr<Gossip> Gossip::restore(Parts parts)
{
	return std::make_unique<Plane>(std::move(parts));
}

std::string name_of(const fabric::Member &member)
{
	return member.name.empty() ? fabric::name_of_node(member.node) : printable(member.name);
}

Plane::Plane(Parts parts)
    : parts_(std::move(parts)), config_(parts_.config.gossip),
      keeper_({parts_.config.paths.state + "/fabric", parts_.now_ms, parts_.set_blocks,
	       [this] { return exemptions(); }})
{
}

Plane::~Plane()
{
	stop();
}

fabric::Settings Plane::settings_for(const std::string &fabric) const
{
	const std::string name = config_.node_name.empty() ? boost::asio::ip::host_name() : config_.node_name;
	fabric::Settings settings{.name = name.substr(0, fabric::label_limit_bytes),
				  .zone = config_.zone,
				  .release = parts_.release};
	for (const CacheConfig &cache : config_.caches)
		if (cache.fabric == fabric)
			settings.maps.push_back({.name = "cache." + cache.name});
	if (!fabric.empty() && config_.session_fabric == fabric)
		settings.maps.push_back({.name = std::string(session_map), .is_secret = true});
	if (!fabric.empty() && parts_.config.dns.fabric == fabric)
		settings.maps.push_back({.name = grant_map(), .is_zonal = true});
	return settings;
}

void Plane::join(Records records)
{
	const Records &own = records_.emplace(std::move(records));
	keeper_.follow(own.store, !config_.fabrics.empty());
	std::vector<std::string> directories{config_.secrets_directory};
	if (const char *credentials = secure_getenv("CREDENTIALS_DIRECTORY")) // systemd's LoadCredential=
		directories.insert(directories.begin(), credentials);
	const SecretPlaces &secrets = secrets_.emplace(
		SecretPlaces{parts_.files, std::move(directories), secure_getenv, own.store, own.sealing});
	for (const FabricConfig &config : config_.fabrics)
		links_.emplace_back(Link::Parts{
			config, settings_for(config.name), secrets, parts_.config.paths.state + "/fabric",
			own.node_id, [this, &config] { return keeper_.records(config.name); },
			[this, &config](const fabric::Event &event) { hear(config.name, event); },
			[this](Link &link, fabric::NodeId from, std::string_view message) {
				on_message(link, from, message);
			},
			[this](Link &link, fabric::NodeId member, const std::string &primary) {
				hand_key(link, member, primary);
			},
			[this](std::string_view map, const std::string &value) { on_entry(map, value); }});
	if (fabric::Settings alone = settings_for("");
	    !alone.maps.empty()) { // a fabric of one, without a socket
		const crypto::SigningKey key = crypto::generate_signing_key();
		alone.fabric = "local";
		alone.shared_keys = {crypto::random_bytes(fabric::shared_key_bytes)};
		alone.node_key = {key.public_key, key.private_pkcs8};
		alone.endpoint = {ipv4_loopback, 1};
		local_caches_ = fabric::Service::start(std::move(alone), {}, *this).value();
	}
	catching_up_ends_ = std::chrono::steady_clock::now() + catching_up_limit;
	has_joined_ = true;
	if (links_.empty())
		return;
	quick_workers_.emplace(1);
	if (!config_.routing_fabric.empty())
		request_workers_.emplace(request_thread_count);
	token_watch_ =
		own.store.watch(std::string(records::key::tokens),
				[this](const std::vector<state::Change> &changes) { announce(changes); });
	for (Link &link : links_)
		link.start();
	const Instant until = std::chrono::steady_clock::now() + first_attempt_limit;
	for (const Link &link : links_)
		link.await_first_attempt(until);
}

void Plane::drain()
{
	is_draining_ = true;
	questions_.close();
}

void Plane::stop()
{
	drain();
	token_watch_.reset();
	for (auto *workers : {&quick_workers_, &request_workers_})
		if (*workers) {
			(*workers)->pool.stop();
			(*workers)->pool.join();
		}
	for (Link &link : links_)
		link.stop();
	keeper_.stop();
}

bool Plane::has_any() const
{
	return !config_.fabrics.empty();
}

bool Plane::may_emit(std::string_view, std::string_view) const
{
	return false;
}

Result<Link *> Plane::link_named(const std::string &fabric) const
{
	std::string known;
	for (Link &link : links_) {
		if (link.config().name == fabric)
			return &link;
		known += text(known.empty() ? "" : ", ", link.config().name);
	}
	return fail(ErrorKind::not_found, text("this node is in no fabric '", printable(fabric), "': it has ",
					       known.empty() ? "none" : known));
}

Result<Fd> Plane::open_stream(const std::string &fabric)
{
	const auto link = link_named(fabric);
	if (!link || !(*link)->config().websocket) // whoever asks has shown nothing yet
		return fail(ErrorKind::not_found, "not found");
	const auto service = (*link)->service();
	return service ? (*service)->open_stream()
		       : fail(ErrorKind::unavailable, "the fabric is not running");
}

std::vector<Exemption> Plane::exemptions() const
{
	std::vector<Exemption> found = exemptions_of_host(parts_.config, parts_.files);
	if (!has_joined_)
		return found;
	if (api::Cluster *cluster = records_.value().cluster)
		for (const api::ClusterNode &node : cluster->state().value_or(api::ClusterState()).nodes)
			add_exemption(found, node.endpoint, "a member of the cluster");
	for (const Link &link : links_)
		for (const fabric::Member &member : link.members())
			if (is_up(member) && link.trust().trusts(member))
				add_exemption(found, format_address(member.endpoint.address),
					      "a member of fabric " + link.config().name);
	return found;
}

bool Plane::is_catching_up() const
{
	if (!is_caught_up_ && (is_draining_ || std::chrono::steady_clock::now() >= catching_up_ends_ ||
			       std::ranges::none_of(links_, &Link::is_catching_up)))
		is_caught_up_ = true;
	return !is_caught_up_;
}

void Plane::await_catching_up() const
{
	while (is_catching_up())
		std::this_thread::sleep_for(catching_up_pause);
}

// On the thread of that fabric.
void Plane::on_message(Link &link, fabric::NodeId from, std::string_view message)
{
	v1::gossip::Direct direct;
	if (!direct.ParseFromArray(message.data(), static_cast<int>(message.size())))
		return;
	if (direct.has_answer())
		return questions_.hear(link, from, direct);
	Workers &workers =
		direct.has_request() && request_workers_ ? *request_workers_ : quick_workers_.value();
	if (workers.waiting_count >= waiting_question_limit_count)
		return;
	workers.waiting_count++;
	boost::asio::post(workers.pool, [this, &link, &workers, from, direct = std::move(direct)]() mutable {
		Answer answer = Questions::answer_of(
			fail(ErrorKind::invalid_argument, "this release does not know the question"));
		if (direct.has_session())
			answer = Questions::answer_of(link.call(
				[&](fabric::Fabric &own) { return own.get(session_map, direct.session()); }));
		else if (direct.has_request())
			answer = answer_routed(link, from, direct.request());
		else if (direct.has_ring_change())
			answer = answer_ring_change(link, from, direct.ring_change());
		*direct.mutable_answer() = std::move(answer);
		(void)link.call([&](fabric::Fabric &own) {
			return own.send_direct(from, direct.SerializeAsString());
		});
		workers.waiting_count--;
	});
}

} // namespace neuwerk::daemon
