// Joins, monitors and leaves one fabric, and collects warnings for the operator.
#include "controller/modes/fabric/link.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"

#include <algorithm>
#include <set>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;
using fabric::Fabric;

constexpr Duration look_period = 1s, failed_poll_pause = 5s, old_keys_period = 5s, notice_lifetime = 5min;
constexpr unsigned silent_poll_count = 3;   // failed ones, before a warning
constexpr unsigned backoff_limit_count = 4; // doublings of failed_poll_pause
constexpr std::size_t notice_limit_count = 8;
constexpr Duration unanswered_limit = 15s;
constexpr const char *unanswered_hint =
	"peers are up, but none has connected back to this node. If it is behind NAT, forward its UDP and "
	"TCP ports, and set its public address in addresses.advertise or advertise_addr";

// Returns the members that have become suspect. A member behind NAT often refutes each suspicion in time, so
// no notice reports it.
std::vector<fabric::NodeId> update_alive(std::set<fabric::NodeId> &alive,
					 const std::vector<fabric::Member> &members)
{
	std::vector<fabric::NodeId> lost;
	const auto before = std::exchange(alive, {});
	for (const fabric::Member &member : members)
		if (member.state == fabric::MemberState::alive)
			alive.insert(member.node);
		else if (is_up(member) && before.contains(member.node))
			lost.push_back(member.node);
	return lost;
}

bool expects_others(const Discovery &discovery, const Endpoint &own)
{
	return discovery.awaits_seeds() ||
	       std::ranges::any_of(discovery.seeds(), [&](const auto &seed) { return seed.endpoint != own; });
}

Result<fabric::NodeKey> start_node_key(Files &files, const std::string &path)
{
	static std::mutex turn; // links share the file
	const std::lock_guard lock(turn);
	return fabric::start_node_key(files, path);
}

void add_member_warnings(const Trust &trust, Link::View &view)
{
	std::vector<std::string> &warnings = view.warnings;
	if (!view.fault.empty())
		warnings.insert(warnings.begin(), view.fault);
	std::size_t ignoring_count = 0;
	std::set<std::string> releases;
	for (const fabric::Member &member : view.members)
		if (is_up(member) && !member.public_key.empty()) {
			ignoring_count += trust.is_accepted_by(member) ? 0 : 1;
			releases.insert(member.release);
		}
	if (ignoring_count != 0)
		warnings.push_back(
			text(ignoring_count,
			     " members ignore blocks and revocations of this node: "
			     "they do not share trust in the key, and its signer is not in their event_acl"));
	if (releases.size() > 1)
		warnings.push_back(text("its members run ", releases.size(), " different versions"));
}

} // namespace

Link::Link(const FabricConfig &config, std::vector<DeclaredMap> maps, SeedSource seed_source, Options options)
    : config_(config), maps_(std::move(maps)), seed_source_(std::move(seed_source)),
      options_(std::move(options)), trust_(signer_of(options_.secrets.sealing), config)
{
}

void Link::start()
{
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void Link::await_first_attempt(Instant until) const
{
	std::unique_lock lock(mutex_);
	tried_.wait_until(lock, until, [this] { return has_tried_; });
}

void Link::stop()
{
	thread_ = {};
}

void Link::set(std::string &field, const std::string &now)
{
	const std::lock_guard lock(mutex_);
	if (std::exchange(field, now) != now && !now.empty())
		log::warning(text("fabric ", config().name, ": ", now));
}

void Link::run(const std::stop_token &stop)
{
	Discovery discovery(config(), stop, seed_source_);
	std::vector<fabric::StreamTarget> seeds;
	std::set<fabric::NodeId> alive;
	std::string instance_id;
	Instant unanswered_since = std::chrono::steady_clock::now();
	for (Instant poll_due{}, old_keys_due{}; !stop.stop_requested();) {
		const Instant now = std::chrono::steady_clock::now();
		if (now >= poll_due)
			poll_due = now + poll(discovery);
		const auto place = discovery.own_place();
		// This precedes join(). Otherwise view() would show a node that expects no other member.
		if (const auto own = place ? std::optional(*place) : place_) {
			const bool has_seeds = expects_others(discovery, own->endpoint);
			const std::lock_guard lock(mutex_);
			has_seeds_ = has_seeds;
		}
		if (place && *place != place_) {
			seeds.clear();
			const auto joined = join(*place);
			set(fault_, joined ? "" : joined.error().what);
		} else if (!place && !place_) {
			set(fault_, place.error().what);
		}
		if (const auto running = service(); running && seeds != discovery.seeds())
			(*running)->set_seeds(seeds = discovery.seeds());
		if (const std::string id = seed_source_.instance_id(); std::exchange(instance_id, id) != id)
			update_trust(); // It announces the whole record.
		if (now >= old_keys_due) {
			old_keys_due = now + old_keys_period;
			look_for_old_keys();
			retire_previous_key();
		}
		const auto lost = update_alive(alive, members());
		if (has_restrictions_ || alive.size() <= 1)
			unanswered_since = now;
		std::unique_lock lock(mutex_);
		for (const fabric::NodeId node : lost)
			flaps_.note_down(node, now);
		std::erase_if(notices_, [](const auto &each) { return each.second == unanswered_hint; });
		if (now - unanswered_since > unanswered_limit)
			notices_.emplace_front(now, unanswered_hint);
		has_tried_ = true;
		seeds_ = seeds;
		tried_.notify_all();
		tried_.wait_for(lock, stop, look_period, [] { return false; });
	}
	leave();
}

Duration Link::poll(Discovery &discovery)
{
	const auto polled = discovery.poll();
	failed_poll_count_ = polled ? 0 : failed_poll_count_ + 1;
	set(dns_fault_, failed_poll_count_ < silent_poll_count
				? ""
				: polled.error().what + "; the node keeps the seeds that it has");
	// An API that throttles must not get more calls than usual for long.
	const unsigned doubling_count =
		seed_source_.find && !polled ? std::min(failed_poll_count_ - 1, backoff_limit_count) : 0;
	const Duration interval =
		polled ? config().poll_interval
		       : std::min(config().poll_interval, failed_poll_pause * (1 << doubling_count));
	const int percent = 90 + static_cast<unsigned char>(crypto::random_bytes(1)[0]) % 21;
	return interval * percent / 100;
}

Result<> Link::join(const Discovery::Place &place)
{
	leave();
	const std::lock_guard ring_lock(ring_mutex_);
	const auto keys = make_private_directory(options_.directory).and_then([&] { return load_keys(); });
	const auto node_key = NW_TRY(keys.and_then([&](const auto &) {
		return start_node_key(options_.secrets.files, config().node_key_path);
	}));
	fabric::Settings settings = options_.settings;
	std::ranges::transform(maps_, std::back_inserter(settings.maps), &DeclaredMap::settings);
	settings.fabric = config().name;
	settings.shared_keys = *keys;
	settings.node_key = node_key;
	settings.event_key = {trust_.own().public_key, trust_.own().private_pkcs8};
	settings.endpoint = place.endpoint;
	trust_.allow_key_trust(options_.allows_key_trust(config().name));
	settings.about = about(node_key.public_key);
	settings.requires_same_release = config().requires_same_release;
	settings.uses_datagrams = !config().is_tcp_only;
	settings.compresses = config().compresses;
	auto started = NW_TRY(fabric::Service::start(
		std::move(settings), {config().bind, config().data_bind, place.websocket, config().is_strict},
		*this));
	started->call([this, saved = options_.saved_events(config().name),
		       deleted = options_.saved_tombstones()](Fabric &member) {
		is_restoring_ = true;
		for (const std::string &record : saved)
			member.restore(record);
		for (const fabric::Tombstone &tombstone : deleted)
			member.restore(tombstone);
		is_restoring_ = false;
	});
	place_ = place;
	log::info(text("fabric ", config().name, ": member ",
		       fabric::name_of_node(fabric::node_of(node_key.public_key)), " at ",
		       format_endpoint(place.endpoint)));
	const std::lock_guard lock(mutex_);
	service_ = std::move(started);
	return {};
}

void Link::leave()
{
	place_.reset();
	std::unique_lock lock(mutex_);
	const auto leaving = std::exchange(service_, nullptr);
	if (leaving)
		fault_ = "this node is leaving it";
	lock.unlock(); // The fabric's thread may need the mutex before it can end.
}

Result<std::shared_ptr<fabric::Service>> Link::service() const
{
	const std::lock_guard lock(mutex_);
	if (!service_)
		return fail(ErrorKind::unavailable, text("fabric ", config().name, ": ", fault_));
	return service_;
}

// A copy of service_ could be the last one, and its destructor would wait for the fabric's thread.
void Link::post(std::function<void(Fabric &)> task) const
{
	const std::lock_guard lock(mutex_);
	if (service_)
		service_->post(std::move(task));
}

std::vector<fabric::Member> Link::members() const
{
	return call([](Fabric &member) { return Result<std::vector<fabric::Member>>(member.members()); })
		.value_or(std::vector<fabric::Member>());
}

bool Link::is_catching_up() const
{
	if (const auto status = call([](Fabric &member) { return Result<fabric::Status>(member.status()); }))
		return (!status->is_caught_up || (status->up_count != 0 && !has_restrictions_)) &&
		       !status->has_stopped;
	const std::lock_guard lock(mutex_);
	return !has_tried_;
}

std::string Link::about(std::string_view public_key) const
{
	return trust_.about(public_key, options_.node_id, seed_source_.instance_id());
}

void Link::forget(fabric::NodeId node)
{
	const std::vector<fabric::Member> all = members();
	const std::lock_guard lock(mutex_);
	const auto before = std::exchange(forgotten_, {});
	for (const fabric::Member &member : all)
		if (!is_up(member) &&
		    (member.node == node || before.contains({member.node, member.generation})))
			forgotten_.emplace(member.node, member.generation);
}

void Link::update_trust()
{
	const std::lock_guard ring_lock(ring_mutex_); // excludes join()
	trust_.allow_key_trust(options_.allows_key_trust(config().name));
	(void)call([this](Fabric &own) {
		own.set_about(about(own.members().front().public_key));
		return Result<>();
	});
}

Link::View Link::view() const
{
	View view;
	const auto asked = service().transform([&view](const auto &running) {
		running->call([&](Fabric &own) {
			view = {.status = own.status(), .members = own.members()};
			for (const fabric::Member &member : view.members)
				view.transports[member.node] = running->transports_of(member.endpoint);
		});
	});
	const auto warn = [&view](bool is_so, const std::string &warning) {
		if (is_so)
			view.warnings.push_back(warning);
	};
	warn(view.status.is_clock_off, wrong_clock_warning);
	std::ranges::move(key_warnings(), std::back_inserter(view.warnings));
	const std::lock_guard lock(mutex_);
	// Gossip can report the death of a member that this node has never met. It has no key and no name
	// here.
	std::erase_if(view.members, [this](const fabric::Member &member) {
		return !is_up(member) &&
		       (member.public_key.empty() || forgotten_.contains({member.node, member.generation}));
	});
	view.fault =
		view.status.has_stopped
			? "another process has this node's key: `neuwerkctl node reset-identity` on the copy"
		: asked ? ""
			: fault_;
	warn(!dns_fault_.empty(), dns_fault_);
	view.is_alone = view.fault.empty() && has_seeds_ && view.status.up_count == 0;
	if (view.is_alone)
		view.warnings.insert(view.warnings.begin(), "no peer answers: are they running and "
							    "reachable, with the same name and key for it?");
	for (const auto &[moment, notice] : notices_)
		warn(std::chrono::steady_clock::now() - moment < notice_lifetime, notice);
	view.seeds = seeds_;
	const auto hints = flaps_.hints(view.members, std::chrono::steady_clock::now());
	view.warnings.insert(view.warnings.begin(), hints.begin(), hints.end());
	add_member_warnings(trust_, view);
	return view;
}

void Link::on_notice(const fabric::Notice &notice)
{
	using Kind = fabric::Notice::Kind;
	const std::string who = text("member ", fabric::name_of_node(notice.node));
	if (notice.kind == Kind::rejoined) {
		const std::lock_guard lock(mutex_);
		flaps_.note_down(notice.node, std::chrono::steady_clock::now());
		return log::warning(text("fabric ", config().name,
					 ": the others had declared this node down; it is back"));
	}
	if (notice.kind != Kind::refused && notice.kind != Kind::duplicate)
		return log::info(text("fabric ", config().name, ": ", who,
				      notice.kind == Kind::up     ? " is up"
				      : notice.kind == Kind::down ? " is down"
								  : " is back"));
	const std::string line =
		text(who, notice.kind == Kind::refused ? " is refused, or refuses this one: " : ": ",
		     notice.reason);
	const std::lock_guard lock(mutex_);
	if (std::erase_if(notices_, [&](const auto &each) { return each.second == line; }) == 0)
		log::warning(text("fabric ", config().name, ": ", line));
	notices_.emplace_front(std::chrono::steady_clock::now(), line);
	notices_.resize(std::min(notices_.size(), notice_limit_count));
}

void Link::on_record(std::string_view about)
{
	trust_.note_member(about);
}

void Link::on_event(const fabric::Event &event)
{
	if (is_restoring_)
		options_.on_saved_event(config().name, event);
	else if (!fabric::is_guarded(event.topic) || trust_.accepts(event.signer))
		options_.on_event(config().name, event);
}

void Link::on_direct(fabric::NodeId from, std::string_view message)
{
	options_.on_direct(*this, from, message);
}

void Link::on_entry(std::string_view map, const std::string &value)
{
	for (const DeclaredMap &declared : maps_)
		if (declared.on_entry && declared.settings.name == map)
			declared.on_entry(value);
}

void Link::on_deletion(const fabric::Tombstone &tombstone)
{
	if (!is_restoring_)
		options_.on_deletion(tombstone);
}

bool Link::may_emit(std::string_view, std::string_view public_key) const
{
	// The signer may be a member that has left. The log then carries its event, and RestrictionSync
	// applies it.
	return trust_.accepts_key_holders() || trust_.accepts(public_key);
}

} // namespace neuwerk::daemon
