// The upper bits of a fingerprint choose the part, the lower ones the slot.
#include "dataplane/flows/remotes.h"

#include <utility>

namespace neuwerk::dataplane {

std::size_t Remotes::Part::slot_of(std::uint64_t fingerprint) const
{
	const std::size_t mask = slots.size() - 1;
	std::size_t slot = fingerprint & mask;
	while (slots[slot].fingerprint != 0 && slots[slot].fingerprint != fingerprint)
		slot = (slot + 1) & mask;
	return slot;
}

const Remote &Remotes::find(std::uint64_t fingerprint) const
{
	const Part &part = parts_[part_of(fingerprint)];
	return part.slots[part.slot_of(fingerprint)];
}

Remote &Remotes::add(std::uint64_t fingerprint)
{
	Part &part = parts_[part_of(fingerprint)];
	if (Remote &known = part.slots[part.slot_of(fingerprint)]; known.fingerprint != 0)
		return known;
	if (2 * ++part.count > part.slots.size())
		for (const Remote &remote :
		     std::exchange(part.slots, std::vector<Remote>(2 * part.slots.size())))
			if (remote.fingerprint != 0)
				part.slots[part.slot_of(remote.fingerprint)] = remote;
	return part.slots[part.slot_of(fingerprint)] = {.fingerprint = fingerprint};
}

// Knuth 6.4, algorithm R: entries behind the hole move up when the hole lies between their home and them.
void Remotes::erase(std::uint64_t fingerprint)
{
	Part &part = parts_[part_of(fingerprint)];
	std::vector<Remote> &slots = part.slots;
	const std::size_t mask = slots.size() - 1;
	std::size_t hole = part.slot_of(fingerprint);
	for (std::size_t slot = (hole + 1) & mask; slots[slot].fingerprint != 0; slot = (slot + 1) & mask)
		if (((slot - slots[slot].fingerprint) & mask) >= ((slot - hole) & mask))
			slots[std::exchange(hole, slot)] = Remote(slots[slot]);
	slots[hole] = {};
	part.count--;
}

void Remotes::prefetch(std::uint64_t fingerprint) const
{
	const std::vector<Remote> &slots = parts_[part_of(fingerprint)].slots;
	__builtin_prefetch(&slots[fingerprint & (slots.size() - 1)], 1);
}

} // namespace neuwerk::dataplane
