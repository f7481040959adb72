// Decides when a disk is copied, restored, cloned or wiped.
#include "simulator/copies.h"

#include "simulator/tolerable_loss.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace neuwerk::simulator {

namespace {

constexpr std::size_t copies_max = 3; // of one machine
constexpr std::uint64_t rollback_timeout_ms = 1500;
constexpr Index never = std::numeric_limits<Index>::max();

} // namespace

void Copies::strike()
{
	if (cluster_.slots.back().is_double)
		return; // No other fault runs beside a clone, whose original may have the only copy of some
			// state.
	if (cluster_.flags.set_back || cluster_.flags.cloned)
		if (Slot &slot = cluster_.any_slot(); cluster_.once_in(25) && !slot.is_double)
			take(slot);
	if (cluster_.flags.set_back && !copy_ && cluster_.once_in(60))
		pick_victim();
	if (cluster_.flags.cloned && cluster_.once_in(100))
		clone();
	if (!cluster_.flags.wiped || !cluster_.once_in(200))
		return;
	Slot &slot = cluster_.any_slot();
	if (slot.is_double || slot.is_leaving || &slot == victim() || !slot.former.empty() ||
	    !may_lose(cluster_, slot))
		return;
	cluster_.totals.wiped++;
	cluster_.trace.say("node ", slot.node->id(), " loses its disk");
	cluster_.join_anew(slot, cluster_.once_in(3));
	if (cluster_.once_in(2))
		kill_another(slot);
}

// Sometimes shuts the machine down first. The oldest copy is kept, because restoring it loses the most.
void Copies::take(Slot &slot)
{
	if (!cluster_.is_ready(slot) || slot.node->recollection()->has_forgotten())
		return;
	if (cluster_.once_in(10))
		slot.node->shut_down();
	if (slot.copies.size() >= copies_max)
		slot.copies.erase(slot.copies.begin() + 1 + cluster_.random.below(copies_max - 1));
	slot.copies.push_back(std::make_shared<const DiskCopy>(slot.node->copy_disk()));
}

void Copies::pick_victim()
{
	Slot &slot = cluster_.any_slot();
	if (slot.copies.empty() || slot.is_double || slot.is_leaving || slot.set_back_to ||
	    !slot.former.empty())
		return;
	const auto copy = slot.copies[cluster_.random.below(slot.copies.size())];
	if (slot.node->status().last_index <= copy->marks.last &&
	    slot.node->status().term <= copy->marks.term)
		return; // A rollback would lose nothing.
	victim_ = static_cast<std::size_t>(&slot - cluster_.slots.data());
	copy_ = copy;
	rollback_deadline_ms_ = cluster_.now_ms + rollback_timeout_ms;
	if (slot.node->is_up())
		slot.node->crash(Node::Loss::power);
}

void Copies::step()
{
	if (Slot *slot = victim()) {
		const Loss loss = loss_by(cluster_, *slot, *copy_);
		if (loss != Loss::too_much)
			roll_back(*slot, loss == Loss::entries ? slot->node->status().last_index : never);
		else if (cluster_.now_ms > rollback_deadline_ms_)
			copy_.reset();
	}
	for (Slot &slot : cluster_.slots)
		if (slot.node->is_up())
			follow(slot);
	if (cluster_.slots.back().is_double && cluster_.now_ms > clone_until_ms_)
		end_clone();
}

// Tracks a machine's recovery from a disk rollback.
void Copies::follow(Slot &slot)
{
	const Recollection &recollection = *slot.node->recollection();
	const bool is_silent = recollection.has_forgotten();
	const bool went_on = std::exchange(slot.was_found_out, is_silent) && !is_silent;
	if (slot.is_double) {
		if (went_on)
			take_over(slot);
		else if (Slot *original = cluster_.slot_of(slot.node->id()); original && has_voted(slot))
			cluster_.witness.on_double(
				original->node->body()); // It lacks what the clone accepts.
	} else if (recollection.must_rejoin())
		cluster_.join_anew(slot, false);
	else if (!is_silent && (went_on || slot.node->status().commit_index >= slot.lacks_until))
		slot.set_back_to.reset(); // It has caught up.
}

// Whether the others have allowed a detected clone to vote.
bool Copies::has_voted(const Slot &clone) const
{
	return cloned_from_ && clone.was_found_out &&
	       cluster_.witness.member(clone.node->body()).votes != cloned_from_->witnessed.votes;
}

// The clone becomes the member. This happens if its original was down, there was no leader, and all reachable
// peers let it continue.
void Copies::take_over(Slot &its)
{
	if (Slot *original = cluster_.slot_of(its.node->id())) {
		cluster_.witness.on_double(original->node->body());
		std::swap(original->node, its.node);
		original->copies.clear();
	}
	cloned_from_.reset();
}

void Copies::roll_back(Slot &slot, Index lacks_until)
{
	cluster_.totals.set_back++;
	cluster_.trace.say("the disk of node ", slot.node->id(), " is set back from index ",
			   slot.node->status().last_index, " to ", copy_->marks.last);
	slot.lacks_until = lacks_until;
	slot.set_back_to = copy_->marks;
	slot.node->put_back(*copy_);
	copy_.reset();
	if (cluster_.once_in(2))
		cluster_.start(slot);
	if (cluster_.once_in(2))
		kill_another(slot);
}

void Copies::kill_another(const Slot &spared)
{
	Slot *leader = cluster_.once_in(3) ? nullptr : cluster_.leader();
	Slot &slot = leader ? *leader : cluster_.any_slot();
	if (&slot == &spared || !slot.node->is_up())
		return;
	cluster_.totals.crashes++;
	slot.node->crash(cluster_.flags.power_loss && cluster_.once_in(2) ? Node::Loss::power
									  : Node::Loss::process);
}

// Starts a second machine from a copy. Either the original or the clone remains the member.
void Copies::clone()
{
	Slot &slot = cluster_.any_slot();
	if (copy_ || slot.copies.empty() || slot.is_leaving || !slot.former.empty() || slot.set_back_to ||
	    &slot == victim())
		return;
	const auto copy = slot.copies[cluster_.random.below(slot.copies.size())];
	if (loss_by(cluster_, slot, *copy) != Loss::voice)
		return;
	cluster_.totals.cloned++;
	cluster_.trace.say("a second machine runs from a copy of the disk of node ", slot.node->id());
	clone_until_ms_ = cluster_.now_ms + 200 + cluster_.random.below(3000);
	cloned_from_ = copy;
	cluster_.clone(static_cast<std::size_t>(&slot - cluster_.slots.data()), *copy);
}

// Removes the refused machine, as an operator would. A clone that the others have allowed to vote is the
// member now, so its original is removed. The original lacks that vote, and together with a voter that has no
// record of it, it would elect a second leader.
void Copies::end_clone()
{
	Slot &clone = cluster_.slots.back();
	Slot *member = cluster_.slot_of(clone.node->id());
	if (const auto copy = cloned_from_; member && has_voted(clone)) {
		take_over(clone);
		member->was_found_out = true;
		member->set_back_to = copy->marks;
		member->lacks_until = never;
	}
	cluster_.trace.say("the second machine with id ", cluster_.slots.back().node->id(), " is taken away");
	cluster_.slots.pop_back();
}

bool Copies::are_over() const
{
	return !copy_ && std::ranges::none_of(cluster_.slots, [](const Slot &slot) {
		return slot.is_double || slot.set_back_to || !slot.former.empty();
	});
}

} // namespace neuwerk::simulator
