// Tracks which members are alive. It drives the SWIM core and keeps contacting seeds.
#pragma once

#include "cluster/fabric/messenger.h"

#include <memory>

struct nw_swim;
struct nw_swim_output;

namespace neuwerk::fabric {

class Membership {
public:
	Membership(Context &context, Sessions &sessions, Messenger &messenger);

	// These callbacks run outside the core, so they may broadcast.
	std::function<void(std::string_view data)> on_broadcast;
	std::function<void(const Recipient &member)> on_up;
	std::function<void()> on_change; // of any member, ourselves included

	void receive(NodeId from, std::string_view packet);
	void receive(NodeId from, const wire::MemberList &list);
	void meet_seed(const Recipient &seed);
	void set_seeds(std::vector<Endpoint> seeds);
	void tick();
	[[nodiscard]] Instant deadline() const;

	// Best effort: about one member in several thousand misses it. Returns false if the data is too
	// large, the queue is full, or no member is up.
	[[nodiscard]] bool broadcast(std::string_view data);
	void overtake(std::uint32_t generation);
	void leave();

	[[nodiscard]] std::uint32_t generation() const;
	[[nodiscard]] std::vector<Member> others() const; // as SWIM knows them
	[[nodiscard]] const std::vector<Recipient> &up() const
	{
		return up_;
	}
	[[nodiscard]] std::vector<Recipient> up_in_zone() const;

private:
	[[nodiscard]] std::uint64_t now_us() const;
	void drain();
	void note(const nw_swim_output &output, const Recipient &who);
	void look_for_seeds();
	void look_again(Duration within, unsigned exchange_count);
	[[nodiscard]] wire::Message list_for(NodeId reader, bool wants_answer);

	Context &context_;
	Sessions &sessions_;
	Messenger &messenger_;
	std::unique_ptr<nw_swim, void (*)(nw_swim *)> core_;
	bool is_draining_ = false;
	bool has_updates_to_push_ = false;
	std::vector<Recipient> up_;

	std::vector<Endpoint> seeds_; // excluding this member
	std::size_t next_seed_ = 0;
	Instant seeds_due_;
	Duration seed_pause_{};
	unsigned exchanges_due_ = 0;
	bool has_seed_answered_ = true; // since they were last asked
};

} // namespace neuwerk::fabric
