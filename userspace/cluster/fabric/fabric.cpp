// Wires the parts of a member: a frame goes through Sessions to Membership or Replication, and from there to
// the EventBus.
#include "cluster/fabric/fabric.h"
#include "cluster/fabric/check_settings.h"
#include "cluster/fabric/event_bus.h"
#include "cluster/fabric/keys.h"

#include "base/address.h"
#include "base/text.h"

#include <unordered_set>

namespace neuwerk::fabric {

namespace {

constexpr Duration sweep_period = std::chrono::minutes(1);

} // namespace

struct Fabric::Impl {
	Impl(Settings settings, Host &host, Listener &listener)
	    : context(std::move(settings), host, listener), sweep_due(host.now() + sweep_period)
	{
	}

	void receive(NodeId from, std::string_view plain);
	void meet_rival(const wire::NodeRecord &rival);
	void greet_all();
	void notice_catching_up();
	void sweep();
	[[nodiscard]] Result<> write(std::string_view map, std::string key, std::string value,
				     std::optional<std::chrono::milliseconds> life);
	[[nodiscard]] Result<Replication::Replica *> replica_of(std::string_view map) const;
	[[nodiscard]] std::unexpected<Error> refuse(ErrorKind kind, std::string_view what) const
	{
		return fail(kind, text("fabric ", context.settings.fabric, ": ", what));
	}

	Context context;
	Sessions sessions{context};
	Messenger messenger{context, sessions};
	Membership membership{context, sessions, messenger};
	Replication replication{context, messenger, membership};
	EventBus events{context, replication};
	Instant sweep_due;
	std::string last_rival; // its session key
	bool is_caught_up = false;
	bool has_stopped = false;
};

void Fabric::Impl::receive(NodeId from, std::string_view plain)
{
	const Messenger::Content content = Messenger::unpack(plain);
	const auto *message = std::get_if<wire::Message>(&content);
	if (const auto *packet = std::get_if<std::string_view>(&content))
		membership.receive(from, *packet);
	else if (!message)
		++context.counters.malformed;
	else if (message->has_member_list())
		membership.receive(from, message->member_list());
	else if (message->has_direct())
		context.listener.on_direct(from, message->direct());
	else
		replication.receive(from, *message);
}

// A record that outranks ours normally predates a disk rollback, and we continue with a higher generation. If
// the same process outranks us again, it is a running duplicate, and the younger of the two stops.
void Fabric::Impl::meet_rival(const wire::NodeRecord &rival)
{
	const wire::NodeRecord &own = sessions.own_record();
	if (std::exchange(last_rival, rival.session_key()) == rival.session_key() &&
	    context.settings.does(Duty::twins)) {
		has_stopped = std::pair(own.started_ms(), own.session_key()) >
			      std::pair(rival.started_ms(), rival.session_key());
		context.listener.on_notice(
			{Notice::Kind::duplicate, context.node,
			 text("another process has this node's key, and the ",
			      has_stopped ? "younger" : "older",
			      " is this one: was the machine cloned? Remove the key file of the copy")});
	}
	if (has_stopped || !context.settings.does(Duty::generation) || rival.generation() == UINT32_MAX)
		return;
	sessions.set_generation(std::max(rival.generation() + 1, membership.generation()));
	membership.overtake(rival.generation());
	greet_all();
}

void Fabric::Impl::greet_all()
{
	for (const Recipient &member : membership.up())
		messenger.greet(member);
}

void Fabric::Impl::notice_catching_up()
{
	if (is_caught_up || !replication.is_caught_up())
		return;
	events.release_held(); // their predecessors are older than the logs
	is_caught_up = true;
}

void Fabric::Impl::sweep()
{
	sweep_due = context.host.now() + sweep_period;
	std::unordered_set<NodeId> known;
	for (const Member &member : membership.others())
		known.insert(member.node);
	sessions.drop_unknown_peers([&](NodeId node) { return known.contains(node); });
	greet_all();
}

Result<Replication::Replica *> Fabric::Impl::replica_of(std::string_view map) const
{
	Replication::Replica *replica = replication.find(map);
	if (!replica || replica->gate)
		return refuse(ErrorKind::not_found, text("it has no map \"", map, '"'));
	return replica;
}

Result<> Fabric::Impl::write(std::string_view map, std::string key, std::string value,
			     std::optional<std::chrono::milliseconds> life)
{
	const auto replica = NW_TRY(replica_of(map));
	if (has_stopped)
		return refuse(ErrorKind::unavailable, "this node has left it");
	if (key.empty() || key.size() > key_limit_bytes || value.size() > value_limit_bytes)
		return refuse(ErrorKind::invalid_argument,
			      text("map ", map, ": a key has 1 to ", key_limit_bytes,
				   " bytes and a value at most ", value_limit_bytes, ", not ", key.size(),
				   " and ", value.size()));
	const auto longest = replica->map.settings().max_lifetime;
	if (life && (life->count() <= 0 || *life > longest))
		return refuse(ErrorKind::invalid_argument,
			      text("map ", map, ": an entry lives between 1 and ", longest.count(),
				   " ms, not ", life->count()));
	return replication.next_stamp().transform([&](Stamp stamp) {
		wire::Entry entry;
		entry.set_key(std::move(key));
		entry.set_value(std::move(value));
		entry.set_stamp(stamp);
		entry.set_origin(context.node);
		entry.set_expires_ms(life ? context.host.wall_ms() + life->count() : 0);
		replication.write(*replica, entry);
	});
}

Result<Fabric> Fabric::start(Settings settings, Host &host, Listener &listener)
{
	return check_settings(settings).transform(
		[&] { return Fabric(std::make_unique<Impl>(std::move(settings), host, listener)); });
}

Fabric::Fabric(std::unique_ptr<Impl> parts) : impl_(std::move(parts)) {}
Fabric::Fabric(Fabric &&) noexcept = default;
Fabric::~Fabric() = default;

void Fabric::receive(const Route &from, std::string_view frame)
{
	Impl &parts = *impl_;
	if (parts.has_stopped)
		return;
	const Sessions::Arrival arrival = parts.sessions.receive(from, frame);
	parts.sessions.note_source(arrival.from, from);
	parts.messenger.begin_question(arrival.from, from);
	if (arrival.kind == Sessions::Arrival::Kind::message)
		parts.receive(arrival.from, arrival.plain);
	else if (arrival.kind == Sessions::Arrival::Kind::seed)
		parts.membership.meet_seed({arrival.from, from.endpoint});
	else if (arrival.kind == Sessions::Arrival::Kind::outranked)
		parts.meet_rival(arrival.rival);
	else if (arrival.kind == Sessions::Arrival::Kind::renewed)
		parts.greet_all();
	parts.messenger.end_question();
	parts.notice_catching_up();
}

void Fabric::tick()
{
	Impl &parts = *impl_;
	if (parts.has_stopped)
		return;
	parts.membership.tick();
	parts.replication.tick();
	if (parts.context.host.now() >= parts.events.deadline())
		parts.events.release_held();
	if (parts.context.host.now() >= parts.sweep_due)
		parts.sweep();
	parts.notice_catching_up();
}

Instant Fabric::deadline() const
{
	const Impl &parts = *impl_;
	if (parts.has_stopped)
		return Instant::max();
	return std::min({parts.membership.deadline(), parts.replication.deadline(), parts.events.deadline(),
			 parts.sweep_due});
}

void Fabric::leave()
{
	if (std::exchange(impl_->has_stopped, true))
		return;
	impl_->replication.push();
	impl_->membership.leave();
}

Result<> Fabric::put(std::string_view map, std::string key, std::string value, std::chrono::milliseconds life)
{
	return impl_->write(map, std::move(key), std::move(value), life);
}

Result<> Fabric::erase(std::string_view map, std::string key)
{
	return impl_->write(map, std::move(key), "", std::nullopt);
}

void Fabric::push()
{
	impl_->replication.push();
}

Result<std::string> Fabric::get(std::string_view map, const std::string &key) const
{
	const auto replica = NW_TRY(impl_->replica_of(map));
	const auto *slot = replica->map.find(key);
	if (!slot || slot->second.expires_ms <= impl_->context.host.wall_ms())
		return impl_->refuse(ErrorKind::not_found, text("map ", map, ": no such key"));
	return slot->second.value;
}

Result<> Fabric::emit(const Event &event)
{
	if (impl_->has_stopped)
		return impl_->refuse(ErrorKind::unavailable, "this node has left it");
	return impl_->events.emit(event);
}

void Fabric::restore(std::string_view record)
{
	impl_->events.restore(record);
}

void Fabric::restore(const Tombstone &tombstone)
{
	wire::Entry entry;
	entry.set_key(tombstone.key);
	entry.set_stamp(tombstone.stamp);
	entry.set_origin(tombstone.origin);
	if (const auto replica = impl_->replica_of(tombstone.map))
		impl_->replication.take(**replica, entry);
}

Result<> Fabric::send_direct(NodeId to, std::string message)
{
	const auto &up = impl_->membership.up();
	const auto member = std::ranges::find(up, to, &Recipient::node);
	if (member == up.end() || impl_->has_stopped)
		return impl_->refuse(ErrorKind::unavailable, text("member ", name_of_node(to), " is not up"));
	if (message.size() > direct_limit_bytes)
		return impl_->refuse(
			ErrorKind::resource_exhausted,
			text("a message has ", message.size(), " bytes, the limit is ", direct_limit_bytes));
	impl_->messenger.send_direct(*member, std::move(message));
	return {};
}

void Fabric::set_seeds(std::vector<Endpoint> seeds)
{
	impl_->membership.set_seeds(std::move(seeds));
}

void Fabric::set_about(std::string about)
{
	impl_->sessions.set_about(std::move(about));
	impl_->greet_all();
}

Result<KeyId> Fabric::add_key(std::string_view shared_key)
{
	if (shared_key.size() != shared_key_bytes)
		return impl_->refuse(ErrorKind::invalid_argument,
				     text("a shared key has ", shared_key_bytes, " bytes"));
	const FabricKey key(shared_key, impl_->context.settings.fabric);
	if (const FabricKey *held = impl_->sessions.key_by(key.id)) {
		if (held->secret != key.secret)
			return impl_->refuse(ErrorKind::conflict, text("key ", name_of_key(key.id),
								       " names another one: draw a new key"));
		return key.id;
	}
	auto keys = impl_->sessions.keys();
	if (keys.size() == shared_key_limit_count)
		return impl_->refuse(ErrorKind::resource_exhausted,
				     text("its ring has ", keys.size(), " keys: remove one first"));
	keys.push_back(key);
	impl_->sessions.set_keys(std::move(keys));
	impl_->greet_all();
	return key.id;
}

Result<> Fabric::use_key(KeyId id)
{
	auto keys = impl_->sessions.keys();
	const auto key = std::ranges::find(keys, id, &FabricKey::id);
	if (key == keys.end())
		return impl_->refuse(ErrorKind::not_found,
				     text("key ", name_of_key(id), " is not in its ring"));
	for (const Member &member : members())
		if (member.state != MemberState::down && std::ranges::count(member.key_ids, id) == 0)
			return impl_->refuse(ErrorKind::conflict,
					     text("the member at ", format_endpoint(member.endpoint),
						  " lacks key ", name_of_key(id), ": add it there first"));
	std::rotate(keys.begin(), key, key + 1);
	impl_->sessions.set_keys(std::move(keys));
	impl_->greet_all();
	return {};
}

Result<> Fabric::remove_key(KeyId id)
{
	auto keys = impl_->sessions.keys();
	if (keys.front().id == id)
		return impl_->refuse(ErrorKind::conflict,
				     text("key ", name_of_key(id), " is the primary: use another first"));
	if (std::erase_if(keys, [&](const FabricKey &key) { return key.id == id; }) == 0)
		return impl_->refuse(ErrorKind::not_found,
				     text("key ", name_of_key(id), " is not in its ring"));
	impl_->sessions.set_keys(std::move(keys));
	impl_->greet_all();
	return {};
}

std::optional<std::string> Fabric::stream_key(KeyId id) const
{
	const FabricKey *key = impl_->sessions.key_by(id);
	return key ? std::optional(key->stream_key()) : std::nullopt;
}

std::vector<Member> Fabric::members() const
{
	const Impl &parts = *impl_;
	std::vector<Member> members = parts.membership.others();
	members.insert(members.begin(),
		       {parts.context.node, parts.membership.generation(), parts.context.settings.endpoint,
			parts.has_stopped ? MemberState::down : MemberState::alive});
	for (Member &member : members) {
		parts.sessions.describe(member);
		member.answers_datagrams = parts.messenger.answers_datagrams(member.node);
	}
	return members;
}

Status Fabric::status() const
{
	const Impl &parts = *impl_;
	return {parts.context.node,
		parts.membership.generation(),
		parts.has_stopped ? 0 : parts.membership.up().size(),
		parts.is_caught_up,
		parts.replication.is_clock_off(),
		parts.has_stopped,
		parts.context.counters};
}

KeyId key_id_of(std::string_view frame)
{
	return read_header(frame).value().key_id;
}

} // namespace neuwerk::fabric
