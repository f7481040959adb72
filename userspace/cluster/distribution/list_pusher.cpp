// Sends a relay every new signature, because it passes them on.
#include "cluster/distribution/list_pusher.h"

#include <utility>

namespace neuwerk::distribution {

void ListPusher::offer(SignedLists lists)
{
	ListOffer &offer = offers_.at(static_cast<std::size_t>(lists.kind));
	offer.replace(std::move(lists));
	has_work_ = true;
	tick();
}

void ListPusher::set_current(sets::ListKind kind, bool is_current)
{
	has_work_ |= std::exchange(is_current_.at(static_cast<std::size_t>(kind)), is_current) != is_current;
}

void ListPusher::add(StreamId id, const v1::Connect &connect, Send send)
{
	if (std::cmp_less(connect.list_digests_size(), sets::list_kinds.size()))
		return;
	push(nodes_[id] = {std::move(send),
			   connect.node().is_relay(),
			   {{{connect.list_digests(0)}, {connect.list_digests(1)}}}});
}

void ListPusher::remove(StreamId id)
{
	if (const auto node = nodes_.extract(id))
		for (const Progress &progress : node.mapped().kinds)
			used_window_bytes_ -= progress.window_bytes;
}

void ListPusher::take_report(StreamId id, const v1::ListsReport &report)
{
	const auto node = nodes_.find(id);
	if (node == nodes_.end() || report.kind() >= sets::list_kinds.size())
		return;
	Progress &progress = node->second.kinds.at(report.kind());
	used_window_bytes_ -= progress.window_bytes;
	progress = {report.digest(), report.is_refusal() ? "" : progress.signature, false, 0,
		    report.is_refusal() ? clock_.now() + retry_period : Instant()};
	has_work_ = true;
}

void ListPusher::tick()
{
	if (std::exchange(has_work_, false))
		for (auto &[id, node] : nodes_)
			push(node);
}

void ListPusher::push(Node &node)
{
	static const std::string no_lists = sets::digest_of({});
	const Instant now = clock_.now();
	for (std::size_t kind = 0; kind < sets::list_kinds.size(); kind++) {
		Progress &progress = node.kinds.at(kind);
		const std::optional<SignedLists> &offer = offers_.at(kind).current();
		if (progress.is_unanswered && now >= progress.due)
			used_window_bytes_ -= std::exchange(progress.window_bytes, 0);
		has_work_ |= progress.window_bytes != 0;
		const bool lacks_it =
			offer && (progress.digest != offer->digest || progress.signature.empty() ||
				  (node.is_relay && progress.signature != offer->signature));
		if (!lacks_it || progress.is_unanswered ||
		    !(is_current_.at(kind) || progress.digest == no_lists))
			continue;
		has_work_ = true;
		if (now < progress.due || used_window_bytes_ >= window_bytes)
			continue;
		Frame frame = offers_.at(kind).frame_for(progress.digest);
		progress = {progress.digest, offer->signature, true, frame->size(), now + window_timeout};
		used_window_bytes_ += frame->size();
		node.send(std::move(frame));
	}
}

} // namespace neuwerk::distribution
