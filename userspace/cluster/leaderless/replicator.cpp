// Exchanges a status with each peer, and downloads from a peer whose digest differs.
#include "cluster/leaderless/replicator.h"

#include "cluster/leaderless/transfer.h"

#include <algorithm>
#include <utility>

namespace neuwerk::leaderless {

namespace {

using namespace std::chrono_literals;

constexpr Duration status_period = 1s, idle_status_period = 5s;
constexpr Duration first_retry = 1s, longest_retry = 4s; // until the peer is down
constexpr Duration download_pause = 2s;                  // after one that left a difference
constexpr std::size_t fault_limit_bytes = 512;

} // namespace

class Replicator::Peer {
public:
	Peer(Replicator &owner, Id id)
	    : owner_(owner), host_(owner.host_), replica_(owner.replica_), id_(id),
	      upload_(owner.replica_, owner.storage_)
	{
	}

	void receive(const wire::Message &message);
	void tick();
	void send_status_soon()
	{
		status_due_ = {};
	}
	[[nodiscard]] PeerStatus status() const;

private:
	using Position = std::pair<Id, std::uint64_t>; // the peer's writer and sequence

	void take_status(const wire::Status &status);
	void take_reply(Download &download, const wire::Message &reply);
	void finish(Position position, std::set<std::string> held_names);
	void send_status();
	void compare();
	[[nodiscard]] bool is_admitted() const
	{
		return theirs_.writer() != 0 && host_.admits(id_, theirs_.introduction());
	}
	[[nodiscard]] std::uint64_t stored_sequence() const
	{
		return theirs_.stored_writer() == replica_.writer() ? theirs_.stored_sequence() : 0;
	}

	Replicator &owner_;
	Host &host_;
	Replica &replica_;
	const Id id_;
	Upload upload_;
	std::optional<Download> download_;
	wire::Status theirs_;
	Position attempted_, stored_;
	std::set<std::string> held_names_;
	std::string error_;
	bool is_fetched_ = false;
	std::uint64_t announced_sequence_ = 0;
	Duration retry_ = first_retry;
	Instant status_due_{}, request_due_{}, download_due_{};
};

void Replicator::Peer::receive(const wire::Message &message)
{
	if (message.has_status())
		return take_status(message.status());
	if (!is_admitted())
		return;
	if (download_ && download_->awaits(message))
		return take_reply(*download_, message);
	wire::Message reply;
	reply.set_request(message.request());
	if (message.has_list())
		*reply.mutable_listing() = upload_.list(message.list());
	else if (message.has_fetch())
		*reply.mutable_chunk() = upload_.fetch(message.fetch());
	else
		return;
	host_.send(id_, reply.SerializeAsString());
}

void Replicator::Peer::take_status(const wire::Status &status)
{
	if (status.writer() != theirs_.writer()) {
		download_.reset();
		send_status_soon();
	}
	// The peer has lost our status, or has just added this node again.
	if (status.stored_writer() == 0 && theirs_.stored_writer() != 0)
		send_status_soon();
	theirs_ = status;
	// The peer repeats these names, so a failed correction is retried.
	for (const std::string &name : status.held_names())
		(void)replica_.correct_timestamps(name);
}

void Replicator::Peer::take_reply(Download &download, const wire::Message &reply)
{
	const auto taken = download.receive(reply);
	request_due_ = {};
	retry_ = first_retry;
	if (taken && !download.is_done())
		return;
	if (taken) {
		finish(attempted_, std::move(download.held_names));
	} else if (taken.error().kind != ErrorKind::not_found) {
		error_ = taken.error().what;
		send_status_soon();
	}
	download_.reset();
	download_due_ = host_.now() + download_pause;
}

void Replicator::Peer::finish(Position position, std::set<std::string> held_names)
{
	held_names_ = std::move(held_names);
	if (held_names_.empty())
		stored_ = position;
	is_fetched_ = true;
	const auto promoted = replica_.promote_defaults();
	error_ = promoted ? "" : promoted.error().what;
	send_status_soon();
}

void Replicator::Peer::compare()
{
	const Position position{theirs_.writer(), theirs_.sequence()};
	if (theirs_.digest() == replica_.digest()) {
		download_.reset();
		if (stored_ != position || !held_names_.empty())
			finish(attempted_ = position, {});
	} else if (!download_ && (attempted_ != position || host_.now() >= download_due_)) {
		attempted_ = position;
		download_.emplace(host_, replica_, owner_.storage_);
		request_due_ = {};
		retry_ = first_retry;
	}
}

void Replicator::Peer::send_status()
{
	wire::Message message;
	wire::Status &status = *message.mutable_status();
	status.set_writer(replica_.writer());
	status.set_sequence(announced_sequence_ = replica_.sequence());
	status.set_digest(replica_.digest());
	status.set_stored_writer(stored_.first);
	status.set_stored_sequence(stored_.second);
	for (const std::string &name : held_names_)
		status.add_held_names(name);
	status.set_introduction(host_.introduction());
	status.set_fault((error_.empty() ? owner_.fault_ : error_).substr(0, fault_limit_bytes));
	const bool is_idle = theirs_.digest() == status.digest() && stored_sequence() == status.sequence();
	status_due_ = host_.now() + (is_idle ? idle_status_period : status_period);
	host_.send(id_, message.SerializeAsString());
}

void Replicator::Peer::tick()
{
	if (is_admitted())
		compare();
	else
		download_.reset();
	// The peer answers a request only after it has a status.
	if (host_.now() >= status_due_ || announced_sequence_ != replica_.sequence())
		send_status();
	if (download_ && host_.now() >= request_due_) {
		request_due_ = host_.now() + retry_;
		retry_ = std::min(2 * retry_, longest_retry);
		host_.send(id_, download_->request().SerializeAsString());
	}
}

PeerStatus Replicator::Peer::status() const
{
	return {.stored_sequence = stored_sequence(),
		.is_fetched = is_fetched_,
		.held_here_count = held_names_.size(),
		.held_there_count = static_cast<std::size_t>(theirs_.held_names_size()),
		.fault = theirs_.fault().substr(0, fault_limit_bytes),
		.fetch_error = error_};
}

Replicator::Replicator(Host &host, Storage &storage, Replica &replica)
    : host_(host), storage_(storage), replica_(replica)
{
}

Replicator::~Replicator() = default;

void Replicator::set_peers(const std::set<Id> &members)
{
	std::erase_if(peers_, [&](const auto &pair) { return !members.contains(pair.first); });
	for (const Id id : members)
		if (!peers_.contains(id))
			peers_[id] = std::make_unique<Peer>(*this, id);
}

void Replicator::set_fault(std::string fault)
{
	if (fault == fault_)
		return;
	fault_ = std::move(fault);
	for (const auto &[id, peer] : peers_)
		peer->send_status_soon();
}

void Replicator::receive(Id from, const std::string &bytes)
{
	wire::Message message;
	if (const auto found = peers_.find(from); found != peers_.end() && message.ParseFromString(bytes))
		found->second->receive(message);
}

void Replicator::tick()
{
	for (const auto &[id, peer] : peers_)
		peer->tick();
}

std::map<Id, PeerStatus> Replicator::peers() const
{
	std::map<Id, PeerStatus> all;
	for (const auto &[id, peer] : peers_)
		all[id] = peer->status();
	return all;
}

} // namespace neuwerk::leaderless
