// Reads and writes the files of a data plane's cache.
#include "cluster/distribution/bundle_cache.h"

#include "base/json_fields.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/crypto.h"

namespace neuwerk::distribution {

namespace {

constexpr const char *meta_file = "/config.meta.json", *compiled_file = "/config.compiled",
		     *key_file = "/signing_key", *directives_file = "/directives";
constexpr std::string_view previous_key_file = "signing_key.previous";

// Only the manifest and the signature are read back. The other fields are for operators.
std::string meta_of(const Bundle &bundle, std::int64_t now_ms)
{
	const v1::Release &release = bundle.manifest.release();
	const boost::json::object meta{{"epoch", release.epoch()},
				       {"version", release.version()},
				       {"hash", hex_of(release.hash())},
				       {"sha256", crypto::to_hex(bundle.manifest.document().sha256())},
				       {"applied", format_time(now_ms)},
				       {"manifest", crypto::to_base64(bundle.wire.manifest())},
				       {"signature", crypto::to_base64(bundle.wire.signature())}};
	return boost::json::serialize(meta) + '\n';
}

} // namespace

std::string BundleCache::path_of(int age) const
{
	return age == 0 ? directory_ + "/config.yaml" : text(directory_, "/history/", age);
}

Result<v1::SignedBundle> BundleCache::load_current() const
{
	const auto written = NW_TRY(files_.read(directory_ + meta_file));
	const auto meta = json_fields::object_of(written);
	if (!meta)
		return fail(ErrorKind::corrupt, text(directory_, meta_file, " is not JSON"));
	const auto bytes_at = [&](std::string_view key) {
		return crypto::from_base64(json_fields::text_member(*meta, key).value_or("")).value_or("");
	};
	v1::SignedBundle wire;
	wire.set_manifest(bytes_at("manifest"));
	wire.set_signature(bytes_at("signature"));
	wire.set_document(packed(files_.read(path_of(0)).value_or("")));
	wire.set_compiled(files_.read(directory_ + compiled_file).value_or(""));
	return wire;
}

Result<v1::SignedBundle> BundleCache::load(int age) const
{
	if (age == 0)
		return load_current();
	const auto bytes = NW_TRY(files_.read(path_of(age)));
	v1::SignedBundle wire;
	if (!wire.ParseFromString(bytes))
		return fail(ErrorKind::corrupt, "not a bundle");
	return wire;
}

Result<> BundleCache::add_to_history(const Bundle &bundle)
{
	const std::string bytes = bundle.wire.SerializeAsString();
	const auto newest = files_.read(path_of(1));
	if (newest == bytes)
		return {};
	for (int age = history_count; newest && age > 1;
	     age--) // without `newest`, an earlier attempt has already shifted the history
		if (auto moved = files_.rename(path_of(age - 1), path_of(age));
		    !moved && moved.error().kind != ErrorKind::not_found)
			return moved;
	return write_whole(files_, path_of(1), bytes);
}

Result<> BundleCache::write_if_changed(const std::string &path, std::string_view content)
{
	return files_.read(path).value_or("") == content ? Result<>() : write_whole(files_, path, content);
}

Result<> BundleCache::save(const Bundle &bundle, const Bundle *before, std::int64_t now_ms)
{
	const auto content = unpack_bundle(bundle);
	if (!content)
		return fail(ErrorKind::internal, describe(content.error()));
	if (before && before->manifest.release().hash() != bundle.manifest.release().hash())
		NW_TRY(add_to_history(*before));
	NW_TRY(write_if_changed(directory_ + compiled_file, bundle.wire.compiled()));
	NW_TRY(write_if_changed(path_of(0), content->document));
	return write_whole(files_, directory_ + meta_file, meta_of(bundle, now_ms));
}

Result<std::string> BundleCache::signing_key() const
{
	const auto written = files_.read(directory_ + key_file);
	if (!written)
		return written.error().kind == ErrorKind::not_found ? std::string() : written;
	return crypto::from_base64(trimmed(*written)).transform_error([&](const Error &) {
		return Error{ErrorKind::corrupt, text(directory_, key_file, " is not base64")};
	});
}

std::string BundleCache::read_file(std::string_view name) const
{
	return files_.read(text(directory_, '/', name)).value_or("");
}

Result<> BundleCache::write_file(std::string_view name, std::string_view content)
{
	return write_if_changed(text(directory_, '/', name), content);
}

std::string BundleCache::previous_signing_key() const
{
	return crypto::from_base64(trimmed(read_file(previous_key_file))).value_or("");
}

// The old key stays on disk, because a crash can leave only bundles that it has signed.
Result<> BundleCache::pin_signing_key(std::string_view key)
{
	if (const std::string old = signing_key().value_or(""); !old.empty() && old != key)
		NW_TRY(write_file(previous_key_file, crypto::to_base64(old) + '\n'));
	return write_if_changed(directory_ + key_file, crypto::to_base64(key) + '\n');
}

v1::Directives BundleCache::directives() const
{
	v1::Directives read;
	if (!read.ParseFromString(files_.read(directory_ + directives_file).value_or("")))
		read.Clear();
	return read;
}

Result<> BundleCache::save_directives(const v1::Directives &directives)
{
	return write_if_changed(directory_ + directives_file, directives.SerializeAsString());
}

} // namespace neuwerk::distribution
