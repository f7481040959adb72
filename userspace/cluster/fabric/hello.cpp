// Verifies the node records in hellos, and builds the replies.
//
// Any holder of the shared key can forge a hello but not the signed record in it, so only the record is
// trusted.
#include "base/previous_release.h"
#include "cluster/fabric/keys.h"
#include "base/printable.h"
#include "cluster/fabric/sessions.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

namespace neuwerk::fabric {

namespace {

constexpr std::string_view record_label = "record";
constexpr std::size_t record_limit_bytes = 1024; // it fits a datagram
constexpr Duration renewal_pause = std::chrono::seconds(10);
constexpr std::size_t refusal_limit_bytes = 256;
constexpr std::size_t remembered_hello_count = 4096; // replaying an older hello is harmless too

std::uint64_t fingerprint_of(const wire::Signed &message)
{
	return number_of(crypto::sha256(message.public_key() + message.body())) | 1;
}

std::pair<std::uint32_t, std::uint32_t> rank_of(const wire::NodeRecord &record)
{
	return {record.generation(), record.revision()};
}

std::string_view major_and_minor(std::string_view release)
{
	return release.substr(0, release.find('.', release.find('.') + 1));
}

// Returns an empty text if a member of that release is accepted.
std::string refusal_of(std::string_view release, const Settings &settings)
{
	if (precedes_previous_release(release))
		return too_old_message(text("release ", release));
	if (settings.requires_same_release && major_and_minor(release) != major_and_minor(settings.release))
		return text("release ", release, " does not go with ", settings.release);
	return {};
}

// Sanitises a peer's untrusted text for the log.
std::string shown_refusal(std::string_view said)
{
	return printable(said.substr(0, refusal_limit_bytes));
}

} // namespace

void Sessions::sign_record()
{
	own_.fields.set_revision(own_.fields.revision() + 1);
	own_.fields.clear_key_ids();
	for (const FabricKey &key : keys_)
		own_.fields.add_key_ids(key.id);
	own_.message = context_.sign(record_label, own_.fields.SerializeAsString());
	own_.fingerprint = fingerprint_of(own_.message);
	for (auto &[node, peer] : peers_) {
		peer.keys.clear();
		peer.holds_ours = false;
		peer.next_hello = {};
	}
}

wire::Hello Sessions::hello_for(const Peer &peer) const
{
	wire::Hello hello;
	hello.set_from(context_.node);
	hello.set_held_fingerprint(peer.record.fingerprint);
	hello.set_held_session(number_of(peer.record.fields.session_key()));
	hello.set_highest_counter(peer.window.highest());
	hello.set_wants_answer(!peer.holds_ours);
	if (!peer.holds_ours)
		*hello.mutable_record() = own_.message;
	return hello;
}

void Sessions::send_hello(const wire::Hello &hello, const FabricKey &key, const Route &route)
{
	context_.host.send(
		route, seal_hello(key, context_.host.random_bytes(salt_bytes), hello.SerializeAsString()));
}

bool Sessions::is_fresh_hello(std::uint64_t salt)
{
	if (!salts_.insert(salt).second)
		return false;
	salts_by_age_.push_back(salt);
	if (salts_by_age_.size() > remembered_hello_count) {
		salts_.erase(salts_by_age_.front());
		salts_by_age_.pop_front();
	}
	return true;
}

std::optional<Sessions::Record> Sessions::read_record(const wire::Signed &message, NodeId node) const
{
	Record record{.fingerprint = fingerprint_of(message)};
	if (message.body().size() > record_limit_bytes || node_of(message.public_key()) != node ||
	    !record.fields.ParseFromString(message.body()) || !context_.is_genuine(record_label, message))
		return std::nullopt;
	record.message = message;
	return record;
}

Sessions::Arrival Sessions::outranked_by(const wire::Signed &message) const
{
	const auto record = read_record(message, context_.node);
	if (!record || message.public_key() != own_.message.public_key() ||
	    record->fields.session_key() == own_.fields.session_key() ||
	    rank_of(record->fields) < rank_of(own_.fields))
		return {};
	return {.kind = Arrival::Kind::outranked, .rival = record->fields};
}

// Returns false if the record is refused. `answer` then gives the reason, if the sender can fix it.
bool Sessions::adopt(Peer &peer, const wire::Hello &hello, wire::Hello &answer)
{
	Record &held = peer.record;
	if (!hello.has_record() || fingerprint_of(hello.record()) == held.fingerprint)
		return held.fingerprint != 0;
	auto shown = read_record(hello.record(), hello.from());
	if (!shown || (held.fingerprint && shown->message.public_key() != held.message.public_key())) {
		++context_.counters.refused_records;
		return false;
	}
	const bool is_same_process = shown->fields.session_key() == held.fields.session_key();
	if (held.fingerprint && rank_of(shown->fields) <= rank_of(held.fields)) {
		if (!is_same_process)
			*answer.mutable_later_record() = held.message;
		return is_same_process;
	}
	if (const std::string refusal = refusal_of(shown->fields.release(), context_.settings);
	    !refusal.empty()) {
		++context_.counters.refused_records;
		answer.set_refusal(shown_refusal(refusal));
		context_.listener.on_notice({Notice::Kind::refused, hello.from(), answer.refusal()});
		return false;
	}
	if (!is_same_process) {
		peer.keys.clear();
		peer.window = {};
	}
	held = std::move(*shown);
	context_.listener.on_record(held.fields.about());
	return true;
}

Sessions::Arrival Sessions::receive_hello(const Route &route, const FabricKey &key, const wire::Hello &hello)
{
	if (hello.has_later_record())
		return outranked_by(hello.later_record());
	if (!hello.refusal().empty()) {
		context_.listener.on_notice(
			{Notice::Kind::refused, hello.from(), shown_refusal(hello.refusal())});
		return {};
	}
	if (hello.from() == context_.node) // our own address among the seeds, or a duplicate node
		return outranked_by(hello.record());
	Peer *peer = peer_for(hello.from());
	wire::Hello answer;
	if (!peer || !adopt(*peer, hello, answer)) {
		if (answer.has_later_record() || !answer.refusal().empty()) {
			answer.set_from(context_.node);
			send_hello(answer, key, route);
		}
		return {};
	}
	if (hello.highest_counter() > peer->counter &&
	    hello.held_session() == number_of(own_.fields.session_key()) &&
	    context_.host.now() >= next_renewal_) {
		next_renewal_ = context_.host.now() + renewal_pause;
		begin_session();
		return {Arrival::Kind::renewed};
	}
	peer->holds_ours = hello.held_fingerprint() == own_.fingerprint;
	if (hello.wants_answer()) {
		answer = hello_for(*peer);
		answer.set_is_from_seed(hello.is_to_seed());
		send_hello(answer, key, route);
	}
	for (const Waiting &waiting : std::exchange(peer->waiting, {})) {
		waiting_bytes_ -= waiting.plain.size();
		seal_and_send(*peer, waiting.route, waiting.plain);
	}
	return {hello.is_from_seed() ? Arrival::Kind::seed : Arrival::Kind::nothing, hello.from()};
}

} // namespace neuwerk::fabric
