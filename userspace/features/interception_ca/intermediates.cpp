// Signs, renews and saves intermediates.
#include "features/interception_ca/intermediates.h"

#include "base/json_fields.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/pki.h"

namespace neuwerk::interception {

namespace {

constexpr std::size_t common_name_limit_bytes = 64;
constexpr std::size_t refusal_limit_bytes = 512;

std::string pem_of_chain(const Authority &ca)
{
	std::string pem;
	for (const crypto::CaCertificate &each : ca.chain)
		pem += each.pem;
	return pem;
}

} // namespace

Result<std::string> sign_request(const Authority &ca, const v1::IntermediateRequest &request,
				 std::int64_t now_s)
{
	const auto sign = [&](const crypto::RequestFacts &facts) {
		// With its blanks, no verifier takes the name for a host that name constraints must permit.
		const std::string name =
			("Neuwerk data plane " + request.node_id()).substr(0, common_name_limit_bytes);
		return crypto::issue_intermediate(
			{ca.chain.front().pem, ca.key_pem}, facts.public_key, name,
			{now_s - backdating_s,
			 std::min(now_s + intermediate_lifetime_s, ca.validity().until_s)});
	};
	return ca.check_valid_at(now_s)
		.and_then([&] { return ca.check_allows_intermediates(); })
		.and_then([&] { return crypto::read_request(request.request()); })
		.and_then(sign)
		.transform([&](const std::string &pem) { return pem + pem_of_chain(ca); });
}

IntermediateRenewer::IntermediateRenewer(Files &files, const Clock &clock, std::string path)
    : files_(files), clock_(clock), path_(std::move(path))
{
	if (const auto loaded = load(); !loaded && loaded.error().kind != ErrorKind::not_found) {
		refusal_ = text("cannot load ", path_, ": ", loaded.error().what);
		log::warning("interception: " + refusal_);
	}
}

Result<> IntermediateRenewer::load()
{
	const auto saved = NW_TRY(files_.read(path_));
	json_fields::Reader reader(saved, "saved intermediate");
	if (const std::int64_t format = reader.number("format"); format > file_format)
		return fail(ErrorKind::corrupt, text("it has format ", format, " of a newer release"));
	const std::string fingerprint = reader.text("ca_fingerprint"), chain_pem = reader.text("chain_pem"),
			  key_pem = reader.text("key_pem");
	NW_TRY(reader.check());
	const auto authority = NW_TRY(Authority::read(chain_pem, key_pem));
	held_ = Held{fingerprint, authority};
	wanted_ = fingerprint;
	return {};
}

void IntermediateRenewer::save()
{
	const auto saved = held_ ? write_whole(files_, path_,
					       json_fields::Writer()
						       .set("format", file_format)
						       .set("ca_fingerprint", held_->ca_fingerprint)
						       .set("chain_pem", pem_of_chain(held_->authority))
						       .set("key_pem", held_->authority.key_pem)
						       .json())
				 : files_.remove(path_).and_then(
					   [&] { return files_.sync_directory(directory_of(path_)); });
	save_error_ = saved ? "" : "cannot save the intermediate: " + saved.error().what;
	save_due_ = saved ? Instant::max() : clock_.now() + first_pause;
}

bool IntermediateRenewer::is_due(std::int64_t now_s) const
{
	return !held_ || held_->ca_fingerprint != wanted_ || !held_->authority.check_valid_at(now_s) ||
	       now_s >=
		       held_->authority.chain.front().validity.from_s + backdating_s + intermediate_renewal_s;
}

std::optional<std::string> IntermediateRenewer::tick(const Parent &parent, std::int64_t now_s)
{
	const Instant now = clock_.now();
	if (now >= save_due_)
		save();
	// A parent that is cut off may have missed a rotation. It may renew a valid intermediate, but not end
	// it.
	const bool is_doubtful = parent.is_cut_off && held_ && parent.ca != held_->ca_fingerprint &&
				 held_->authority.check_valid_at(now_s).has_value();
	const std::optional<std::string> announced = is_doubtful ? std::nullopt : parent.ca;
	if (std::exchange(announced_, announced) != announced) {
		request_due_ = now;
		pause_ = first_pause;
	}
	if (!announced)
		return std::nullopt;
	wanted_ = *announced;
	if (wanted_.empty() && held_) {
		log::info("interception: the CA was deleted, so this node deletes its intermediate");
		held_.reset();
		save();
	}
	if (wanted_.empty() || !is_due(now_s)) {
		pause_ = first_pause;
		pending_key_pem_.clear();
		refusal_.clear();
		return std::nullopt;
	}
	if (now < request_due_)
		return std::nullopt;
	request_due_ = now + pause_;
	pause_ = std::min(2 * pause_, longest_pause);
	if (pending_key_pem_.empty())
		pending_key_pem_ = crypto::generate_private_key(crypto::KeyType::p256);
	auto request = crypto::create_request(pending_key_pem_, {});
	if (request)
		return std::move(*request);
	refusal_ = request.error().what;
	return std::nullopt;
}

void IntermediateRenewer::receive(const v1::IntermediateAnswer &answer, std::int64_t now_s)
{
	if (pending_key_pem_.empty() || answer.ca_fingerprint() != wanted_)
		return;
	if (!answer.refusal().empty()) {
		refusal_ = printable_ascii(answer.refusal().substr(0, refusal_limit_bytes));
		return;
	}
	auto authority = Authority::read(answer.chain_pem(), pending_key_pem_);
	const auto valid =
		authority.and_then([&](const Authority &read) { return read.check_valid_at(now_s); });
	if (!valid) {
		refusal_ = valid.error().what;
		return;
	}
	log::info(text("interception: received an intermediate that is valid until ",
		       format_time_s(authority->validity().until_s)));
	held_ = Held{wanted_, std::move(*authority)};
	pending_key_pem_.clear();
	refusal_.clear();
	save();
}

std::string IntermediateRenewer::warning(std::int64_t now_s) const
{
	const std::string cause = refusal_.empty() ? "no control plane has signed one" : refusal_;
	if (!held_)
		return wanted_.empty() && refusal_.empty() ? save_error_
							   : "there is no intermediate CA: " + cause;
	if (held_->ca_fingerprint != wanted_)
		return "there is no intermediate of the active CA: " + cause;
	if (const auto valid = held_->authority.check_valid_at(now_s); !valid)
		return valid.error().what + ", and there is no new one: " + cause;
	const Authority &authority = held_->authority;
	const std::int64_t until_s = authority.validity().until_s;
	if (until_s - now_s >= intermediate_warning_s)
		return save_error_;
	const bool ends_with_ca =
		until_s < authority.chain.front().validity.from_s + backdating_s + intermediate_lifetime_s;
	return ends_with_ca ? authority.expiry_warning(now_s)
			    : text("the intermediate CA expires at ", format_time_s(until_s),
				   ", and there is no new one: ", cause);
}

} // namespace neuwerk::interception
