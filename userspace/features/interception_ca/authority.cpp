// Orders a CA's chain, and finds what would make clients reject it.
#include "features/interception_ca/authority.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/pki.h"

#include <algorithm>

namespace neuwerk::interception {

namespace {

using Certificates = std::vector<crypto::CaCertificate>;

constexpr int security_min_bits = 112; // RSA 2048

std::unexpected<Error> unfit(const crypto::CaCertificate &certificate, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text("certificate '", certificate.subject, "' ", why));
}

// Moves the matching certificate that is valid longest to the chain, and drops its copies.
bool move_to_chain(Certificates &pool, Certificates &chain, const auto &matches)
{
	const crypto::CaCertificate *best = nullptr;
	for (const crypto::CaCertificate &each : pool)
		if (matches(each) && (!best || each.validity.until_s > best->validity.until_s))
			best = &each;
	if (!best)
		return false;
	chain.push_back(*best);
	std::erase_if(pool, [&](const auto &each) { return each.fingerprint == chain.back().fingerprint; });
	return true;
}

// Returns a certificate whose path length forbids this number of CAs below the signing certificate.
const crypto::CaCertificate *forbids_depth(const Certificates &chain, long depth)
{
	for (const crypto::CaCertificate &each : chain) {
		if (each.path_length && *each.path_length < depth)
			return &each;
		depth++;
	}
	return nullptr;
}

} // namespace

Result<Authority> Authority::read(std::string_view certificates_pem, std::string_view key_pem)
{
	auto pool = NW_TRY(crypto::read_certificates(certificates_pem));
	const auto public_key = NW_TRY(crypto::public_key_of(key_pem));
	Authority ca{.chain = {}, .key_pem = std::string(key_pem)};
	// A public key has several encodings, so OpenSSL compares those that differ.
	const auto has_key = [&](const crypto::CaCertificate &each) {
		return each.public_key == public_key || crypto::check_ca_pair(each.pem, key_pem).has_value();
	};
	if (!move_to_chain(pool, ca.chain, has_key))
		return unfit(pool.front(), "does not match the private key");
	const auto is_issuer = [&](const auto &each) { return crypto::is_issued_by(ca.chain.back(), each); };
	while (!ca.chain.back().is_self_signed && move_to_chain(pool, ca.chain, is_issuer))
		if (ca.chain.size() > chain_limit_count)
			return fail(ErrorKind::invalid_argument,
				    text("the chain has more than ", chain_limit_count, " certificates"));
	for (const crypto::CaCertificate &each : pool)
		ca.unrelated_subjects.push_back(each.subject);
	if (!ca.chain.front().is_ca)
		return unfit(ca.chain.front(),
			     "is not a CA: it needs basicConstraints CA:TRUE and the key usage keyCertSign");
	return ca;
}

crypto::Validity Authority::validity() const
{
	crypto::Validity all = chain.front().validity;
	for (const crypto::CaCertificate &each : chain)
		all = {std::max(all.from_s, each.validity.from_s),
		       std::min(all.until_s, each.validity.until_s)};
	return all;
}

std::string Authority::served_chain_pem() const
{
	std::string pem;
	for (const crypto::CaCertificate &each : chain)
		if (pem.empty() || !each.is_self_signed)
			pem += each.pem;
	return pem;
}

Result<> Authority::check_usable() const
{
	for (const crypto::CaCertificate &each : chain) {
		if (!each.is_ca && !each.is_self_signed) // An old root may have no extensions.
			return unfit(each, "is not a CA");
		if (!each.allows_servers)
			return unfit(each, "has an extended key usage without serverAuth");
		if (each.security_bits < security_min_bits)
			return unfit(
				each,
				"has a key that clients reject as too weak: use at least RSA 2048 or P-256");
	}
	if (const auto *issuer = forbids_depth(chain, 0))
		return unfit(*issuer, "has a path length that forbids the CAs below it");
	return {};
}

Result<> Authority::check_valid_at(std::int64_t now_s) const
{
	for (const crypto::CaCertificate &each : chain)
		if (now_s > each.validity.until_s)
			return unfit(each, "expired at " + format_time_s(each.validity.until_s));
	for (const crypto::CaCertificate &each : chain)
		if (now_s + clock_tolerance_s < each.validity.from_s)
			return unfit(each, text("is not valid before ", format_time_s(each.validity.from_s),
						", and this node's time is ", format_time_s(now_s)));
	return {};
}

Result<> Authority::check_allows_intermediates() const
{
	if (const auto *issuer = forbids_depth(chain, 1))
		return unfit(*issuer, "has a path length that forbids the intermediates of data planes, so "
				      "they cannot intercept: use a CA whose pathlen is higher by one");
	return {};
}

std::string Authority::expiry_warning(std::int64_t now_s) const
{
	if (const auto valid = check_valid_at(now_s); !valid)
		return valid.error().what;
	const std::int64_t until_s = validity().until_s;
	return until_s - now_s < expiry_warning_s
		       ? text("the interception CA expires at ", format_time_s(until_s), ": rotate it")
		       : "";
}

std::vector<std::string> Authority::warnings(std::int64_t now_s) const
{
	std::vector<std::string> all;
	if (std::string expiry = expiry_warning(now_s); !expiry.empty())
		all.push_back(std::move(expiry));
	if (const auto fit = check_usable().and_then([&] { return check_allows_intermediates(); }); !fit)
		all.push_back(fit.error().what);
	const auto warn = [&](const crypto::CaCertificate &certificate, std::string_view why) {
		all.push_back(unfit(certificate, why).error().what);
	};
	for (const crypto::CaCertificate &each : chain) {
		if (!each.has_strict_extensions)
			warn(each,
			     "lacks a key usage, a subject key identifier or critical basic constraints, "
			     "so strict clients such as Python 3.13 reject it");
		if (!each.has_rsa_or_ecdsa)
			warn(each, "has neither an RSA nor an ECDSA key, so browsers reject it");
	}
	if (!chain.back().is_self_signed)
		warn(chain.back(), "came without its issuer, which clients must get elsewhere");
	if (!unrelated_subjects.empty())
		all.push_back(text("certificate '", unrelated_subjects.front(),
				   "' is not part of the chain and is ignored"));
	return all;
}

} // namespace neuwerk::interception
