// Loads, creates and renews the certificate files that the HTTPS listener and its clients read.
//
// A first start writes the CA to the store, and then node.key, node.crt and ca.crt. After a crash, the next
// start completes the sequence. A renewal replaces only node.crt, so key and certificate always match.
#include "api/certificates/tls_material.h"

#include "api/certificates/ca_records.h"
#include "api/certificates/tls_ca.h"
#include "api/certificates/tls_dates.h"
#include "api/handling/handling.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/pki.h"
#include "base/address.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <optional>
#include <utility>

namespace neuwerk::api {

namespace {

constexpr const char *leaf_name = "neuwerk";
constexpr mode_t public_mode = 0644;
constexpr mode_t secret_mode = 0600;
constexpr std::int64_t expiry_warning_s = 30 * day_s;
// Identifies the certificates that neuwerkd generated before it marked them in the serial number.
constexpr std::int64_t earlier_lifetime_s = 20 * 365 * day_s + day_s;

// Repeats the last result for the same text. The files are checked every few seconds, and OpenSSL needs
// milliseconds to parse them.
Result<std::string> cached_public_key_of(const std::string &pem)
{
	static std::mutex mutex;
	static std::optional<std::pair<std::string, Result<std::string>>> last;
	const std::lock_guard lock(mutex);
	if (!last || last->first != pem || !last->second)
		last.emplace(pem, crypto::public_key_of(pem));
	return last->second;
}

// Removes blanks and duplicates, and keeps the order.
std::vector<std::string> distinct(const std::vector<std::string> &names)
{
	std::vector<std::string> out;
	for (const auto &written : names) {
		const std::string name(trimmed(written));
		const auto is_same = [&](const auto &other) { return lower(other) == lower(name); };
		if (!name.empty() && std::ranges::none_of(out, is_same))
			out.push_back(name);
	}
	return out;
}

// Returns the name in the form that certificates use.
std::string canonical(const std::string &name)
{
	const auto address = parse_address(name);
	return address ? format_address(*address) : lower(name);
}

bool are_same(const std::vector<std::string> &names, const std::vector<std::string> &others)
{
	return std::ranges::is_permutation(names, others, {}, canonical, canonical);
}

// Returns whether a crash or a full disk left the file empty or truncated.
bool is_cut_off(const std::string &pem)
{
	const std::size_t begin = pem.find("-----BEGIN ");
	return holds_nothing(pem) ||
	       (begin != std::string::npos && pem.find("-----END ", begin) == std::string::npos);
}

class TlsDirectory {
public:
	TlsDirectory(const TlsOptions &options, state::Store &store, const crypto::SealingKey &sealing)
	    : options_(options), names_(distinct(options.names)), material_(tls_material_of(options)),
	      ca_(files_, material_, store, sealing, options.now_s)
	{
	}

	Result<TlsMaterial> prepare();
	Result<> renew();

private:
	Result<std::optional<std::string>> read_whole(const std::string &path);
	Result<> set_aside(const std::string &path, const char *suffix, std::string_view why);
	Result<> certify(const std::string &key, const crypto::CertificateFacts *before = nullptr);
	Result<> begin(std::optional<std::string> key);
	Result<> renew_own(const std::string &certificate, const std::string &key);
	Result<> keep_operators(const std::string &certificate);

	const TlsOptions &options_;
	const std::vector<std::string> names_;
	const TlsMaterial material_;
	SystemFiles files_;
	HttpCa ca_;
};

Result<> TlsDirectory::set_aside(const std::string &path, const char *suffix, std::string_view why)
{
	log::warning(text("http tls: ", path, ": ", why, ": set aside as ", suffix, ", and created again"));
	NW_TRY(files_.rename(path, path + suffix));
	return files_.sync_directory(directory_of(path));
}

// A truncated file is unusable. If the operator configured its path, the operator must fix it.
Result<std::optional<std::string>> TlsDirectory::read_whole(const std::string &path)
{
	auto content = read_if_there(files_, path);
	if (!content || !*content || !is_cut_off(**content))
		return content;
	if (!path.starts_with(options_.directory + '/'))
		return fail(ErrorKind::corrupt,
			    text("http tls: ", path,
				 ": empty or cut off: put the whole file there, or remove it"));
	NW_TRY(set_aside(path, ".damaged", "empty or cut off, as after a crash"));
	return std::nullopt;
}

Result<> TlsDirectory::certify(const std::string &key, const crypto::CertificateFacts *before)
{
	const std::vector<std::string> &names = names_.empty() && before ? before->leaf.names : names_;
	if (names.empty())
		return fail(ErrorKind::invalid_argument,
			    "http tls: no address or name for the certificate: set http.tls_san");
	const auto old = before ? std::optional(before->leaf.validity) : std::nullopt;
	// A CA whose key is lost is kept until its leaf expires, because clients trust it.
	const auto ca = NW_TRY(ca_.find_or_create(old && options_.now_s >= old->until_s));
	const auto leaf =
		crypto::certify_server(ca, key, leaf_name, names, leaf_validity(options_.now_s, old));
	if (!leaf)
		return fail(leaf.error().kind, text("http tls: ", leaf.error().what));
	const std::string chain = NW_TRY(ca_.chain_of(ca.certificate_pem));
	NW_TRY(write_whole(files_, material_.certificate_path, *leaf + chain, public_mode));
	return ca_.publish(ca.certificate_pem);
}

// Reuses an existing key, because an operator may install a certificate for it later.
Result<> TlsDirectory::begin(std::optional<std::string> key)
{
	if (key && !crypto::public_key_of(*key)) {
		NW_TRY(set_aside(material_.key_path, ".orphan", "no key that can be used"));
		key.reset();
	}
	if (key) {
		NW_TRY(set_mode(material_.key_path, secret_mode));
		return certify(*key);
	}
	const std::string made = crypto::generate_private_key(crypto::KeyType::p256);
	NW_TRY(write_whole(files_, material_.key_path, made, secret_mode));
	return certify(made);
}

// Renews the leaf if it is due, if its names or key differ, or if the store has another CA. The CA changes
// when a standalone node joins a cluster, and clients then trust the cluster's CA.
Result<> TlsDirectory::renew_own(const std::string &certificate, const std::string &key)
{
	const auto facts = crypto::certificate_facts(certificate);
	const auto public_key = cached_public_key_of(key);
	if (!facts || !public_key)
		return std::unexpected(facts ? public_key.error() : facts.error());
	const auto ca = ca_.certificate();
	const auto published = read_if_there(files_, material_.ca_path);
	if (!ca || !published)
		return std::unexpected(ca ? published.error() : ca.error());
	const bool is_current = !is_leaf_due(facts->leaf.validity, options_.now_s) &&
				facts->public_key == *public_key &&
				(names_.empty() || are_same(facts->leaf.names, names_));
	if (is_current && (!*ca || *published == *ca))
		return {};
	if (is_current && !*published)
		return ca_.publish(**ca);
	auto renewed = certify(key, &*facts);
	if (renewed)
		log::info(text("http tls: ", material_.certificate_path, ": renewed"));
	return renewed;
}

// Keeps an operator's certificate unchanged, and adds the missing files.
Result<> TlsDirectory::keep_operators(const std::string &certificate)
{
	const auto end_s = crypto::not_after(certificate);
	if (end_s && *end_s < options_.now_s + expiry_warning_s)
		log::warning(text("http tls: ", material_.certificate_path, ": expires ",
				  format_time_s(*end_s),
				  ": install the next one, or remove it and its key for one of neuwerkd's"));
	const auto ca = NW_TRY(ca_.certificate());
	if (!ca) {
		if (const auto imported = ca_.import(); !imported)
			log::warning(imported.error().what); // the listener does not need it
		return {};
	}
	const auto published = NW_TRY(read_if_there(files_, material_.ca_path));
	if (!published)
		return ca_.publish(*ca);
	if (published != ca)
		log::warning(text(
			"http tls: ", material_.ca_path,
			": differs from the CA in the store; clients that trust only the stored CA reject ",
			material_.certificate_path,
			": to get a new certificate, remove this one and its key"));
	return {};
}

Result<TlsMaterial> TlsDirectory::prepare()
{
	NW_TRY(make_directories(options_.directory));
	auto certificate = NW_TRY(read_whole(material_.certificate_path));
	auto key = NW_TRY(read_whole(material_.key_path));
	Result<> done;
	if (certificate && !key) {
		done = set_aside(material_.certificate_path, ".orphan", "its key is missing");
		certificate.reset();
	}
	if (done && !certificate)
		done = begin(std::move(key));
	else if (done)
		done = set_mode(material_.key_path, secret_mode);
	if (done && certificate && !is_own_leaf(*certificate))
		done = keep_operators(*certificate);
	if (!done)
		return std::unexpected(done.error());
	// The existing certificate stays in use until it can be renewed.
	if (const auto renewed = renew(); !renewed)
		log::warning(text("http tls: ", material_.certificate_path,
				  ": not renewed yet: ", renewed.error().what));
	return material_;
}

Result<> TlsDirectory::renew()
{
	const auto certificate = files_.read(material_.certificate_path);
	const auto key = files_.read(material_.key_path);
	// An operator may be replacing the files.
	if (!certificate || !key || !is_own_leaf(*certificate) || !cached_public_key_of(*key))
		return {};
	return renew_own(*certificate, *key);
}

} // namespace

TlsMaterial tls_material_of(const TlsOptions &options)
{
	const auto path_or = [&](const std::string &configured, const char *name) {
		return configured.empty() ? text(options.directory, '/', name) : configured;
	};
	return {path_or(options.certificate_path, "node.crt"), path_or(options.key_path, "node.key"),
		path_or(options.ca_path, "ca.crt"), options.directory + "/ca.key"};
}

bool is_own_leaf(const std::string &certificate_pem)
{
	const auto facts = crypto::certificate_facts(certificate_pem);
	if (!facts || facts->leaf.common_name != leaf_name)
		return false;
	const crypto::Validity &validity = facts->leaf.validity;
	return crypto::is_made_here(*facts) || validity.until_s - validity.from_s == earlier_lifetime_s;
}

Result<TlsMaterial> prepare_tls(const TlsOptions &options, state::Store &store,
				const crypto::SealingKey &sealing)
{
	return TlsDirectory(options, store, sealing).prepare();
}

Result<> renew_tls(const TlsOptions &options, state::Store &store, const crypto::SealingKey &sealing)
{
	return TlsDirectory(options, store, sealing).renew();
}

Result<std::string> rotate_api_ca(state::Store &store, state::Session &session,
				  const crypto::SealingKey &sealing)
{
	SystemFiles files;
	return HttpCa(files, {}, store, sealing, 0).rotate(session);
}

} // namespace neuwerk::api
