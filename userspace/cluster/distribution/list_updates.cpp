// Computes and applies the differences between two versions of the lists.
#include "cluster/distribution/list_updates.h"

#include "base/compression.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <algorithm>

namespace neuwerk::distribution {

namespace {

constexpr std::string_view lists_context = "neuwerk lists 1\n"; // The number is the format.
constexpr std::size_t unpacked_limit_bytes = std::size_t{512} << 20, list_limit_count = 4096;

std::size_t hash_of_part(const sets::Part &part)
{
	return std::hash<std::string_view>()(part.digest());
}

std::unexpected<Error> not_authentic(std::string_view why)
{
	return fail(ErrorKind::corrupt, text("an update of feeds or Kubernetes members was refused: ", why));
}

Result<sets::Lists> changed_by(const v1::ListsUpdate &update, sets::Lists lists)
{
	std::size_t unpacked_bytes = 0;
	if (std::cmp_greater(update.lists_size(), list_limit_count))
		return not_authentic("it has too many lists");
	for (const v1::ListsUpdate::List &list : update.lists()) {
		const auto old = lists.extract(list.name());
		sets::Parts parts = old ? old.mapped()->parts : sets::Parts();
		for (const v1::ListsUpdate::Part &part : list.parts()) {
			auto content = zstd::decompress_at_most(part.zstd(), sets::part_limit_bytes);
			unpacked_bytes += content ? content->size() : 0;
			if (!content || part.index() >= sets::part_count ||
			    unpacked_bytes > unpacked_limit_bytes)
				return not_authentic("a part is damaged or too large");
			parts.at(part.index()) = sets::Part(std::move(*content));
		}
		if (!list.is_erased())
			lists[list.name()] = std::make_shared<const sets::List>(std::move(parts));
	}
	return lists;
}

} // namespace

Result<SignedLists> sign_lists(sets::ListKind kind, sets::Lists lists, std::int64_t now_ms,
			       std::string_view private_key)
{
	v1::ListsManifest manifest;
	manifest.set_kind(static_cast<std::uint32_t>(kind));
	manifest.set_digest(sets::digest_of(lists));
	manifest.set_created_ms(now_ms);
	const std::string bytes = manifest.SerializeAsString();
	return crypto::sign(private_key, text(lists_context, bytes)).transform([&](std::string &&signature) {
		return SignedLists{kind,  std::move(lists),    manifest.digest(), now_ms,
				   bytes, std::move(signature)};
	});
}

Result<SignedLists> apply_update(const v1::ListsUpdate &update, const sets::Lists &current,
				 std::string_view public_key)
{
	v1::ListsManifest manifest;
	if (public_key.empty() ||
	    !crypto::verify(public_key, text(lists_context, update.manifest()), update.signature()) ||
	    !manifest.ParseFromString(update.manifest()) || manifest.kind() != update.kind())
		return not_authentic("its signature is not that of the cluster");
	if (!update.base_digest().empty() && update.base_digest() != sets::digest_of(current))
		return fail(ErrorKind::conflict, "the update is for other lists");
	auto lists = NW_TRY(changed_by(update, update.base_digest().empty() ? sets::Lists() : current));
	if (sets::digest_of(lists) != manifest.digest())
		return not_authentic("its content is not what was signed");
	return SignedLists{static_cast<sets::ListKind>(manifest.kind()),
			   std::move(lists),
			   manifest.digest(),
			   manifest.created_ms(),
			   update.manifest(),
			   update.signature()};
}

void ListOffer::replace(SignedLists offered)
{
	Outlines outlines;
	for (const auto &[name, list] : offered.lists) {
		const auto known = history_.empty() || !history_.back().second.contains(name)
					   ? nullptr
					   : history_.back().second.at(name);
		if (known && known->digest == list->digest) {
			outlines[name] = known;
			continue;
		}
		Outline outline{list->digest, {}};
		std::ranges::transform(list->parts, outline.part_hashes.begin(), hash_of_part);
		outlines[name] = std::make_shared<const Outline>(std::move(outline));
	}
	std::erase_if(history_, [&](const auto &each) { return each.first == offered.digest; });
	history_.emplace_back(offered.digest, std::move(outlines));
	if (history_.size() > history_limit_count)
		history_.pop_front();
	frames_.clear();
	current_ = std::move(offered);
}

Frame ListOffer::frame_for(const std::string &node_digest)
{
	static const Outlines nothing;
	const auto known =
		std::ranges::find(history_, node_digest, [](const auto &each) { return each.first; });
	const Outlines &base = known == history_.end() ? nothing : known->second;
	const std::string base_digest = base.empty() ? "" : node_digest;
	Frame &frame = frames_[base_digest];
	if (frame || !current_)
		return frame;
	v1::ControlMessage message;
	v1::ListsUpdate &update = *message.mutable_lists();
	update.set_kind(static_cast<std::uint32_t>(current_->kind));
	update.set_manifest(current_->manifest);
	update.set_signature(current_->signature);
	update.set_base_digest(base_digest);
	for (const auto &[name, outline] : base)
		if (!current_->lists.contains(name)) {
			v1::ListsUpdate::List &erased = *update.add_lists();
			erased.set_name(name);
			erased.set_is_erased(true);
		}
	for (const auto &[name, list] : current_->lists) {
		const Outline *old = base.contains(name) ? base.at(name).get() : nullptr;
		if (old && old->digest == list->digest)
			continue;
		v1::ListsUpdate::List &changed = *update.add_lists();
		changed.set_name(name);
		for (std::uint32_t index = 0; index < sets::part_count; index++)
			if (const sets::Part &part = list->parts.at(index);
			    hash_of_part(part) !=
			    (old ? old->part_hashes.at(index) : hash_of_part(sets::Part()))) {
				v1::ListsUpdate::Part &sent = *changed.add_parts();
				sent.set_index(index);
				sent.set_zstd(zstd::compress(part.text(), zstd::Level::fast));
			}
	}
	return frame = std::make_shared<const std::string>(message.SerializeAsString());
}

} // namespace neuwerk::distribution
