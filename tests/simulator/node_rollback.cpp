// Copies and restores a node's disk, and connects the node to its rollback detection.
#include "base/text.h"
#include "simulator/node.h"

namespace neuwerk::simulator {

DiskCopy Node::copy_disk()
{
	DiskCopy copy{.disk = is_up() ? disk.snapshot() : disk.image(),
		      .files = software_->files(),
		      .witnessed = witness_.member(body()),
		      .marks = marks(),
		      .heard = {}};
	if (recollection_)
		copy.heard = recollection_->kept();
	return copy;
}

void Node::put_back(const DiskCopy &copy)
{
	disk.restore(copy.disk);
	software_->put_back(copy.files);
	witness_.on_disk_replaced(body(), copy.witnessed);
	starts_ = copy.marks.starts;
	if (recollection_)
		recollection_->keep(copy.heard);
	loss_ = Loss::process;
	has_lived_ = died_in_turn_ = true;
}

Marks Node::marks() const
{
	return {starts_, status_.term, status_.commit_index, status_.last_index};
}

consensus::Standing Node::standing() const
{
	consensus::Standing standing = driver_->standing();
	standing.life = recollection_->life();
	standing.has_forgotten = recollection_->has_forgotten();
	return standing;
}

void Node::find_out(std::string_view why)
{
	trace_.say("node ", id(), " has forgotten: ", why);
	witness_.on_found_out(body(), why);
}

void Node::hear_memory(NodeId peer, const consensus::Remembered &remembered, Instant now)
{
	if (const std::string why = recollection_->hear_memory(peer, standing(), remembered); !why.empty())
		find_out(why);
	recollection_->raise_voice(machine_->configuration(), now);
}

void Node::hear_standing(const Node &peer, Instant now)
{
	recollection_->hear_standing(peer.id(), peer.standing(), peer.marks(), now);
}

void Node::recollect(Instant now)
{
	const consensus::Status now_here = driver_->status();
	if (const std::string &why = now_here.refutation; !why.empty() && !recollection_->has_forgotten()) {
		recollection_->forget();
		find_out(why);
	}
	const bool was_silent = recollection_->has_forgotten();
	recollection_->look(standing(), now_here.configuration, now);
	if (was_silent && !recollection_->has_forgotten())
		trace_.say("node ", id(), " goes on: its voice counts again");
}

} // namespace neuwerk::simulator
