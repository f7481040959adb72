// Sends and receives frames between two members that hold each other's records.
#include "cluster/fabric/sessions.h"

#include "base/crypto/seal.h"

#include <algorithm>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t waiting_limit_count = 4; // of one member
constexpr std::size_t waiting_limit_bytes = 8 << 20;
constexpr Duration hello_pause = 200ms;
constexpr Duration unknown_peer_retention = 1min;

} // namespace

Sessions::Sessions(Context &context) : context_(context)
{
	const Settings &settings = context.settings;
	for (const std::string &key : settings.shared_keys)
		keys_.emplace_back(key, settings.fabric);
	own_.fields.set_generation(settings.node_key.generation);
	own_.fields.set_started_ms(context.host.wall_ms());
	own_.fields.set_name(settings.name);
	own_.fields.set_zone(settings.zone);
	own_.fields.set_release(settings.release);
	own_.fields.set_about(settings.about);
	begin_session();
}

void Sessions::begin_session()
{
	const std::string base_point = '\x09' + std::string(31, '\0'); // RFC 7748 §6.1
	session_secret_ = context_.host.random_bytes(32);
	own_.fields.set_session_key(crypto::agree(session_secret_, base_point).value());
	sign_record();
}

Sessions::~Sessions()
{
	crypto::wipe(session_secret_);
}

Sessions::Arrival Sessions::receive(const Route &route, std::string_view frame)
{
	Counters &counters = context_.counters;
	const auto header = read_header(frame);
	const FabricKey *key = header ? key_by(header->key_id) : nullptr;
	if (!key) {
		++(header ? counters.foreign : counters.malformed);
		return {};
	}
	if (!header->is_hello)
		return receive_pair(*header, *key, frame);
	const auto plain = open_hello(*key, frame);
	wire::Hello hello;
	if (!plain)
		++counters.unauthentic;
	else if (!is_fresh_hello(header->counter))
		++counters.replayed;
	else if (frame.size() > datagram_limit_bytes || !hello.ParseFromString(*plain))
		++counters.malformed;
	else
		return receive_hello(route, *key, hello);
	return {};
}

Sessions::Arrival Sessions::receive_pair(const Header &header, const FabricKey &key, std::string_view frame)
{
	const auto found = peers_.find(header.sender);
	const PairKeys *keys = found == peers_.end() ? nullptr : pair_keys(found->second, key);
	auto plain = keys ? open_pair(keys->receiving, frame) : std::nullopt;
	if (!plain) {
		++(keys ? context_.counters.unauthentic : context_.counters.unknown_sender);
		return {};
	}
	if (!found->second.window.take(header.counter)) {
		++context_.counters.replayed;
		return {};
	}
	found->second.last_heard = found->second.last_use = context_.host.now();
	return {Arrival::Kind::message, header.sender, std::move(*plain)};
}

void Sessions::send(NodeId to, const Route &route, std::string_view plain)
{
	Peer *peer = peer_for(to);
	if (peer)
		greet(*peer, route);
	if (peer && peer->record.fingerprint)
		return seal_and_send(*peer, route, plain);
	if (!peer || waiting_bytes_ + plain.size() > waiting_limit_bytes) {
		++context_.counters.unsent;
		return;
	}
	waiting_bytes_ += plain.size();
	peer->waiting.push_back({route, std::string(plain)});
	if (peer->waiting.size() > waiting_limit_count) {
		++context_.counters.unsent;
		waiting_bytes_ -= peer->waiting.front().plain.size();
		peer->waiting.erase(peer->waiting.begin());
	}
}

void Sessions::seal_and_send(Peer &peer, const Route &route, std::string_view plain)
{
	const FabricKey *key = key_for(peer);
	const PairKeys *keys = key ? pair_keys(peer, *key) : nullptr;
	if (!keys) {
		++context_.counters.unsent;
		return;
	}
	++sealed_count_;
	const auto noise = static_cast<std::uint32_t>(number_of(context_.host.random_bytes(4)));
	context_.host.send(route, seal_pair({false, key->id, context_.node, ++peer.counter, noise},
					    keys->sending, plain));
}

void Sessions::greet(NodeId to, const Route &route)
{
	if (Peer *peer = peer_for(to))
		greet(*peer, route);
}

void Sessions::greet(Peer &peer, const Route &route)
{
	Instant &next = peer.next_hello.at(static_cast<std::size_t>(route.way));
	if (peer.holds_ours || context_.host.now() < next)
		return;
	next = context_.host.now() + hello_pause;
	// Its record may be of a process that had other keys.
	for (const FabricKey &key : keys_)
		send_hello(hello_for(peer), key, route);
}

void Sessions::greet_seed(const Route &route)
{
	wire::Hello hello = hello_for({});
	hello.set_is_to_seed(true);
	for (const FabricKey &key : keys_)
		send_hello(hello, key, route);
}

void Sessions::doubt(NodeId node)
{
	if (const auto found = peers_.find(node); found != peers_.end())
		found->second.holds_ours = false;
}

void Sessions::note_source(NodeId node, const Route &route)
{
	if (const auto found = peers_.find(node);
	    found != peers_.end() && route.way == TransportKind::datagram)
		found->second.source = route.endpoint.address;
}

void Sessions::set_generation(std::uint32_t generation)
{
	own_.fields.set_generation(generation);
	sign_record();
}

void Sessions::set_keys(std::vector<FabricKey> keys)
{
	keys_ = std::move(keys);
	sign_record();
}

void Sessions::set_about(std::string about)
{
	own_.fields.set_about(std::move(about));
	sign_record();
}

void Sessions::drop_unknown_peers(const std::function<bool(NodeId)> &is_member)
{
	std::erase_if(peers_, [&](const auto &pair) {
		if (context_.host.now() - pair.second.last_use < unknown_peer_retention ||
		    is_member(pair.first))
			return false;
		for (const Waiting &waiting : pair.second.waiting)
			waiting_bytes_ -= waiting.plain.size();
		return true;
	});
}

bool Sessions::shares_zone(NodeId node) const
{
	const auto found = peers_.find(node);
	return found != peers_.end() && found->second.record.fields.zone() == own_.fields.zone();
}

void Sessions::describe(Member &member) const
{
	const auto found = peers_.find(member.node);
	if (found == peers_.end() && member.node != context_.node)
		return;
	const Record &record = member.node == context_.node ? own_ : found->second.record;
	member.public_key = record.message.public_key();
	member.name = record.fields.name();
	member.zone = record.fields.zone();
	member.release = record.fields.release();
	member.about = record.fields.about();
	if (found != peers_.end())
		member.source = found->second.source;
	if (found != peers_.end() && found->second.last_heard)
		member.silence = context_.host.now() - *found->second.last_heard;
	member.key_ids.assign(record.fields.key_ids().begin(), record.fields.key_ids().end());
}

Sessions::Peer *Sessions::peer_for(NodeId node)
{
	// Members known from gossip fill at most half of the table, which leaves space for hellos.
	if (peers_.size() >= 2 * member_limit_count && !peers_.contains(node))
		return nullptr;
	const auto [found, is_new] = peers_.try_emplace(node);
	if (is_new) // an evicted peer may return with the same keys
		found->second.counter = sealed_count_;
	found->second.last_use = context_.host.now();
	return &found->second;
}

const FabricKey *Sessions::key_by(KeyId id) const
{
	const auto found = std::ranges::find(keys_, id, &FabricKey::id);
	return found == keys_.end() ? nullptr : &*found;
}

const FabricKey *Sessions::key_for(const Peer &peer) const
{
	const auto &held = peer.record.fields.key_ids();
	const auto found = std::ranges::find_first_of(keys_, held, {}, &FabricKey::id);
	return found == keys_.end() ? nullptr : &*found;
}

const Sessions::PairKeys *Sessions::pair_keys(Peer &peer, const FabricKey &key)
{
	if (const auto found = std::ranges::find(peer.keys, key.id, &PairKeys::id); found != peer.keys.end())
		return &*found;
	const std::string &ours = own_.fields.session_key();
	const std::string &theirs = peer.record.fields.session_key();
	const auto agreed = crypto::agree(session_secret_, theirs);
	if (!agreed)
		return nullptr;
	peer.keys.push_back(
		{key.id, key.pair_key(*agreed, ours, theirs), key.pair_key(*agreed, theirs, ours)});
	return &peer.keys.back();
}

} // namespace neuwerk::fabric
