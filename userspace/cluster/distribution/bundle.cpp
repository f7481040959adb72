// Signs, verifies and compresses bundles. No other file of this module uses xxHash or zstd.
#include "cluster/distribution/bundle.h"

#include "base/compression.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <xxhash.h>

#include <tuple>

namespace neuwerk::distribution {

namespace {

constexpr std::string_view signature_context = "neuwerk bundle\n";

v1::Digest digest_of(std::string_view part)
{
	v1::Digest digest;
	digest.set_bytes(part.size());
	digest.set_sha256(crypto::sha256(part));
	return digest;
}

Checked<std::string> unpack_part(std::string_view name, const std::string &part, const v1::Digest &digest)
{
	if (digest.bytes() > part_limit_bytes)
		return refusal(code::not_loadable, text("the ", name, " has ", digest.bytes(),
							" bytes; the limit is ", part_limit_bytes));
	auto bytes = zstd::decompress(part, digest.bytes());
	if (!bytes || crypto::sha256(*bytes) != digest.sha256())
		return refusal(code::hash_mismatch,
			       text("the ", name, " is not the one that was signed: altered or cut short"));
	return std::move(*bytes);
}

} // namespace

std::unexpected<v1::BundleRefusal> refusal(std::string_view code, std::string detail)
{
	v1::BundleRefusal made;
	made.set_code(std::string(code));
	made.set_detail(std::move(detail));
	return std::unexpected(std::move(made));
}

std::string describe(const v1::BundleRefusal &refusal)
{
	return text(refusal.code(), ": ", refusal.detail());
}

std::uint64_t hash_of(std::string_view bytes)
{
	return XXH64(bytes.data(), bytes.size(), 0);
}

std::string hex_of(std::uint64_t hash)
{
	XXH64_canonical_t bytes;
	XXH64_canonicalFromHash(&bytes, hash);
	return crypto::to_hex({reinterpret_cast<const char *>(bytes.digest), sizeof bytes.digest});
}

std::strong_ordering order(const v1::Release &a, const v1::Release &b)
{
	return std::tuple(a.epoch(), a.rollback(), a.version(), a.created_ms()) <=>
	       std::tuple(b.epoch(), b.rollback(), b.version(), b.created_ms());
}

std::string packed(std::string_view part)
{
	return zstd::compress(part, zstd::Level::standard);
}

Result<Bundle> sign_bundle(v1::Manifest manifest, const Content &content, std::string_view private_key)
{
	v1::SignedBundle wire;
	manifest.set_format(bundle_format);
	manifest.mutable_release()->set_hash(hash_of(content.document));
	*manifest.mutable_document() = digest_of(content.document);
	wire.set_document(packed(content.document));
	if (content.document.size() > part_limit_bytes || wire.ByteSizeLong() > bundle_limit_bytes)
		return fail(ErrorKind::resource_exhausted,
			    text("bundle: the document has ", content.document.size(), " bytes, packed ",
				 wire.document().size(), "; the limits are ", part_limit_bytes, " and ",
				 bundle_limit_bytes));
	if (!content.compiled.empty() && content.compiled.size() <= part_limit_bytes)
		wire.set_compiled(packed(content.compiled));
	if (wire.ByteSizeLong() > bundle_limit_bytes)
		wire.clear_compiled(); // data planes can compile the document
	if (wire.compiled().empty())
		manifest.clear_compiled_for();
	else
		*manifest.mutable_compiled() = digest_of(content.compiled);
	wire.set_manifest(manifest.SerializeAsString());
	auto signature = NW_TRY(crypto::sign(private_key, text(signature_context, wire.manifest())));
	wire.set_signature(std::move(signature));
	return Bundle{std::move(manifest), std::move(wire)};
}

Checked<Bundle> verify_bundle(v1::SignedBundle wire, std::string_view public_key)
{
	if (public_key.empty())
		return refusal(code::unknown_key,
			       "only a control plane may introduce the signing key, and the parent is a "
			       "relay or has a data plane's certificate: set "
			       "cluster.data_plane.signing_key to what `neuwerkctl config "
			       "hash` shows there");
	if (!crypto::verify(public_key, text(signature_context, wire.manifest()), wire.signature()))
		return refusal(code::bad_signature,
			       text("not signed by key ", crypto::to_base64(public_key),
				    ": forged, or of another cluster (see cluster.data_plane.signing_key)"));
	v1::Manifest manifest;
	if (!manifest.ParseFromString(wire.manifest()) || manifest.format() != bundle_format)
		return refusal(code::unknown_format, text("format ", manifest.format(), " is not ",
							  bundle_format, ": upgrade this node"));
	return Bundle{std::move(manifest), std::move(wire)};
}

Checked<Content> unpack_bundle(const Bundle &bundle)
{
	auto document = NW_TRY(unpack_part("document", bundle.wire.document(), bundle.manifest.document()));
	if (hash_of(document) != bundle.manifest.release().hash())
		return refusal(code::hash_mismatch, "the document has another XXH64 than its manifest says");
	if (bundle.wire.compiled().empty())
		return Content{std::move(document), {}};
	auto compiled =
		NW_TRY(unpack_part("compiled policy", bundle.wire.compiled(), bundle.manifest.compiled()));
	return Content{std::move(document), std::move(compiled)};
}

} // namespace neuwerk::distribution
