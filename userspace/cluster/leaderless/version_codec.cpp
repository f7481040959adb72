// Converts versions to and from their stored form.
#include "cluster/leaderless/version.h"

#include "neuwerk/v1/leaderless.pb.h"

#include <xxhash.h>

namespace neuwerk::leaderless {

std::string encode(const Version &version)
{
	v1::leaderless::Version out;
	out.set_id(version.id);
	out.set_name(version.name);
	out.set_kind(static_cast<std::uint32_t>(version.kind));
	out.set_stamp_ms(version.stamp_ms);
	out.set_created_ms(version.created_ms);
	out.set_deleted_ms(version.deleted_ms);
	out.set_writer(version.writer);
	out.set_counter(version.counter);
	for (const auto &[writer, counter] : version.seen) {
		out.add_seen(writer);
		out.add_seen(counter);
	}
	const Revision &revision = version.revision;
	out.set_revision_id(revision.id);
	out.set_revision_number(revision.number);
	out.set_document_hash(revision.document_hash);
	out.set_fallback(revision.fallback);
	out.mutable_conflicts()->Add(revision.conflicts.begin(), revision.conflicts.end());
	out.set_is_confirmed(revision.is_confirmed);
	out.set_is_automatic(revision.is_automatic);
	return out.SerializeAsString();
}

Result<Version> decode_version(const std::string &bytes)
{
	const auto is_time = [](std::int64_t ms) { return ms >= 0 && ms < INT64_MAX / 2; };
	v1::leaderless::Version in;
	if (!in.ParseFromString(bytes) || in.name().empty() ||
	    in.kind() > static_cast<std::uint32_t>(Kind::deleted) || !is_time(in.stamp_ms()) ||
	    !is_time(in.created_ms()) || !is_time(in.deleted_ms()))
		return fail(ErrorKind::corrupt, "a record version is damaged, or comes from a newer release");
	Version version{.id = in.id(),
			.name = in.name(),
			.kind = static_cast<Kind>(in.kind()),
			.stamp_ms = in.stamp_ms(),
			.created_ms = in.created_ms(),
			.deleted_ms = in.deleted_ms(),
			.writer = in.writer(),
			.counter = in.counter(),
			.revision = {.id = in.revision_id(),
				     .number = in.revision_number(),
				     .document_hash = in.document_hash(),
				     .fallback = in.fallback(),
				     .conflicts = {in.conflicts().begin(), in.conflicts().end()},
				     .is_confirmed = in.is_confirmed(),
				     .is_automatic = in.is_automatic()}};
	for (int i = 0; i + 1 < in.seen_size(); i += 2)
		version.seen[in.seen(i)] = in.seen(i + 1);
	return version;
}

std::uint64_t hash_of(std::string_view bytes)
{
	return XXH3_64bits(bytes.data(), bytes.size());
}

} // namespace neuwerk::leaderless
