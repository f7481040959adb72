// The parts of a member put together, and the thread that looks after the others.
#include "cluster/raft/member_state.h"

#include "base/log.h"
#include "base/text.h"

#include <utility>

namespace neuwerk::cluster {

namespace {

constexpr std::chrono::milliseconds members_period{200};
constexpr std::string_view actor = "cluster";
// So long a start waits at most for what others remember of it before it takes part in elections.
constexpr int quiet_timeouts = 2; // election timeouts

} // namespace

Result<> Member::State::open_store()
{
	if (auto checked = check_has_log(options, files); !checked)
		return checked;
	const auto subject = subject_of(entry.tls.certificate_pem);
	if (!subject)
		return std::unexpected(subject.error());
	entry.identity.epoch = subject->epoch;
	state::Options store_options = options.store;
	store_options.node = entry.identity.raft_id;
	lives = std::make_unique<LifeKeeper>(
		LifeKeeper::Parts{.files = files,
				  .directory = options.data_directory,
				  .self = entry.identity.raft_id,
				  .election_timeout = options.store.timing.election,
				  .log = [this] { return store->status().standing; }});
	is_returning = lives->has_forgotten();
	voice = {consensus::Voice::Reach::nobody};
	store_options.open_engine = [this](consensus::Options engine, consensus::StateMachine &machine) {
		engine.voice = voice;
		return consensus::open_engine(engine, machine);
	};
	store_options.bootstrap = entry.founds;
	store_options.adopt = entry.founds;
	store_options.send = [this](consensus::Message message) {
		if (Transport *to = link.load(std::memory_order_acquire); to && !is_silenced())
			to->send(std::move(message));
	};
	auto opened = state::Store::open(store_options);
	if (!opened)
		return std::unexpected(opened.error());
	store = std::move(*opened);
	records = leader_records_of(*store);
	if (entry.founds) {
		if (const auto written =
			    store->write({std::exchange(entry.founding, {}), std::string(actor)});
		    !written)
			return std::unexpected(written.error());
		log::info(text("founded cluster ", entry.identity.cluster_id));
	}
	if (auto done = entered(options, files); !done)
		return done;
	directory = std::make_unique<Directory>(entry.identity.cluster_id, entry.identity.epoch, entry.told);
	nodes_watch = store->watch(std::string(key::nodes),
				   [this](const auto &changes) { directory->on_nodes(changes); });
	revoked_watch = store->watch(std::string(key::revoked),
				     [this](const auto &changes) { directory->on_revoked(changes); });
	const auto nodes = store->list(key::nodes);
	const auto revoked = store->list(key::revoked);
	if (!nodes || !revoked)
		return std::unexpected(nodes ? revoked.error() : nodes.error());
	directory->load(*nodes, *revoked);
	return {};
}

TransportEvents Member::State::transport_events()
{
	consensus::ConsensusEngine &engine = store->consensus();
	return {.on_message =
			[this, &engine](consensus::Message message, std::string image_path) {
				if (lives->has_forgotten())
					look_at(message);
				engine.receive(std::move(message), std::move(image_path));
			},
		.on_unreachable = [&engine](consensus::NodeId node) { engine.report_unreachable(node); },
		.on_snapshot_sent = [&engine](consensus::NodeId node,
					      bool arrived) { engine.report_snapshot(node, arrived); },
		.on_round_trip = {},
		.is_member = [this](consensus::NodeId node) { return directory->is_member(node); },
		.identify =
			[this](const std::string &certificate) { return directory->identify(certificate); },
		.image_of = [&engine](const std::string &token) -> Result<std::string> {
			if (auto path = engine.image_path(token))
				return *path;
			return fail(ErrorKind::not_found, "image: a newer one has taken its place");
		},
		.introduce = [this](const std::string &certificate,
				    consensus::NodeId claimed) { return introduce(certificate, claimed); },
		.standing = [this] { return lives->own(); },
		.remembered = [this](consensus::NodeId peer) { return lives->remembered(peer); },
		.on_greeting =
			[this](consensus::NodeId peer, const consensus::Remembered &of_us) {
				if (of_us.life.number == 0 && of_us.life.mark != 0) {
					called_otherwise(peer);
					return Result<>();
				}
				auto sound = lives->judge(peer, of_us);
				raise_voice();
				return sound;
			},
		.on_standing =
			[this](consensus::NodeId peer, const consensus::Standing &told) {
				lives->heard(peer, told, std::chrono::steady_clock::now());
			}};
}

Result<> Member::State::open_transport()
{
	const std::string tls = options.data_directory + "/tls";
	voice_by = std::chrono::steady_clock::now() + quiet_timeouts * options.store.timing.election;
	auto started = Transport::start({.bind = options.bind,
					 .self = entry.identity.raft_id,
					 .cluster_id = entry.identity.cluster_id,
					 .certificate_path = tls + "/node.crt",
					 .key_path = tls + "/node.key",
					 .ca_path = tls + "/ca.crt",
					 .staging_directory = options.data_directory + "/staging",
					 .election_timeout = options.store.timing.election,
					 .feature_level = feature_level,
					 .services = services(),
					 .limits = {.free_bytes_min = options.store.limits.free_bytes_min},
					 .now_ms = options.now_ms,
					 .policy = options.policy},
					transport_events());
	if (!started)
		return std::unexpected(started.error());
	transport = std::move(*started);
	transport->set_peers(directory->endpoints(entry.identity.raft_id));
	link.store(transport.get(), std::memory_order_release);
	raise_voice(); // who is alone or joins waits for nobody
	return {};
}

Result<> Member::State::open_join_listener()
{
	auto opened = JoinListener::open(format_endpoint(options.join_bind),
					 [this](const JoinRequest &request, const std::string &source) {
						 return join_server->answer(request, source, join_time());
					 });
	if (!opened)
		return std::unexpected(opened.error());
	join_listener = std::move(*opened);
	return {};
}

void Member::State::open_administration()
{
	hop_channels = std::make_unique<ForwardingChannels>(
		[this](consensus::NodeId node) { return transport->channel_to(node); });
	administration = std::make_unique<Administration>(Administration::Parts{
		.store = *store,
		.self = entry.identity,
		.peers = [this] { return transport->peers(); },
		.close_peer =
			[this](consensus::NodeId node) {
				hop_channels->clear();
				transport->close_peer(node);
			},
		.root_key = [this] { return root_key(); },
		.tokens = [this] { return load_bootstrap_tokens(files, options.token_path); },
		.now_ms = options.now_ms,
		.min_voters = options.min_voters,
		.desired_voters = options.desired_voters,
		.present = [this] { return lives->present(std::chrono::steady_clock::now()); }});
}

// In an order in which each finds what it calls: peers may call as soon as the transport listens.
Result<> Member::State::open()
{
	if (auto opened = open_certificates(); !opened)
		return opened;
	join_server = std::make_unique<JoinServer>(surroundings());
	if (auto opened = open_transport(); !opened)
		return opened;
	open_administration();
	if (auto opened = open_join_listener(); !opened)
		return opened;
	members_keeper = std::thread([this] { look_after_members(); });
	certificate_keeper = std::thread([this] { look_after_certificate(); });
	return {};
}

bool Member::State::goes_on_after(std::chrono::milliseconds period)
{
	std::unique_lock lock(mutex);
	return !changed.wait_for(lock, period, [this] { return stopping; });
}

// For a start whose own records are damaged; until the records of a newcomer are here they name nobody.
void Member::State::remember()
{
	const auto members = directory->members();
	if (members.empty())
		return;
	if (const auto saved = remember_members(options, files, members); !saved)
		log::warning(saved.error().what);
}

// What fails here is tried again at the next look.
void Member::State::look_after_members()
{
	while (goes_on_after(members_period)) {
		if (const auto version = directory->version(); version != directory_version) {
			directory_version = version;
			transport->set_peers(directory->endpoints(entry.identity.raft_id));
			remember();
		}
		look_at_past();
		hop_channels->drop_idle(std::chrono::steady_clock::now());
		administration->close_removed();
		administration->tick();
	}
}

void Member::State::stop()
{
	{
		const std::lock_guard lock(mutex);
		stopping = true;
	}
	changed.notify_all();
	for (std::thread *thread : {&members_keeper, &certificate_keeper})
		if (thread->joinable())
			thread->join();
	join_listener.reset();
	if (store)
		store->consensus().stop(); // with the link up: leadership is handed over
	link.store(nullptr, std::memory_order_release);
	if (transport)
		transport->stop();
	if (directory)
		keep_memories(true);
}

Member::Member(std::unique_ptr<State> state) : state_(std::move(state)) {}

Member::~Member()
{
	stop();
}

Result<std::unique_ptr<Member>> Member::start(MemberOptions options, Files &files)
{
	auto entry = enter(options, files);
	for (bool is_again = false; entry; is_again = true) {
		std::unique_ptr<Member> member(new Member(std::make_unique<State>(options, files)));
		State &parts = *member->state_;
		parts.entry = *entry;
		auto sound = parts.open_store();
		if (sound)
			if (auto opened = parts.open(); !opened)
				return std::unexpected(opened.error());
		if (sound)
			sound = parts.find_way_back();
		if (sound)
			return member;
		if (sound.error().kind != ErrorKind::corrupt || entry->founds || is_again)
			return std::unexpected(sound.error());
		if (parts.directory && !parts.directory->members().empty())
			entry->told = parts.directory->members(); // also whom it met only now
		member.reset();
		// Without them on its disk it would found another cluster.
		if (!entry->told.empty())
			if (const auto saved = remember_members(options, files, entry->told); !saved)
				log::warning(saved.error().what);
		if (options.on_damage)
			options.on_damage(sound.error());
		entry = enter_again(options, files, *entry, sound.error());
	}
	return std::unexpected(entry.error());
}

state::Store &Member::store()
{
	return *state_->store;
}

const MemberIdentity &Member::identity() const
{
	return state_->entry.identity;
}

std::vector<PeerStatus> Member::peers() const
{
	return state_->transport->peers();
}

Result<RootKey> Member::root_key() const
{
	return state_->root_key();
}

bool Member::has_records() const
{
	return state_->has_records();
}

Administration &Member::administration()
{
	return *state_->administration;
}

std::optional<consensus::NodeId> Member::raft_id_of(const std::string &node_id) const
{
	return state_->directory->raft_id_of(node_id);
}

std::optional<std::string> Member::node_id_of(consensus::NodeId raft_id) const
{
	return state_->directory->node_id_of(raft_id);
}

Result<ForwardedReply> Member::forward(const std::string &node_id, const ForwardedRequest &request)
{
	return state_->forward(node_id, request);
}

std::int64_t Member::certificate_ends_s() const
{
	return state_->certificates->ends_s();
}

Result<> Member::renew_certificate()
{
	return state_->certificates->renew();
}

Endpoint Member::endpoint() const
{
	return state_->transport->endpoint();
}

std::uint16_t Member::join_port() const
{
	return state_->join_listener->port();
}

void Member::stop()
{
	state_->stop();
}

} // namespace neuwerk::cluster
