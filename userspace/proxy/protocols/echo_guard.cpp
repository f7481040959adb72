// Releases the bytes of a body once the text that they stand for is known to have no secret.
#include "proxy/protocols/echo_guard.h"

#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>
#include <array>

namespace neuwerk::proxy {

namespace {

// Servers also send values that name no compression, such as `utf-8`. Such a body is searched as it is.
constexpr std::string_view compressions[] = {"gzip",     "x-gzip",     "deflate", "br", "zstd",
					     "compress", "x-compress", "dcb",     "dcz"};

// Returns the compressions of the body, separated by commas.
std::string compressions_of(const Fields &fields)
{
	std::string found;
	for (const auto &[name, value] : fields.all()) {
		if (!equal_ignoring_case(name, "content-encoding"))
			continue;
		for (std::string_view rest = value; !rest.empty();) {
			const std::size_t end = std::min(rest.find(','), rest.size());
			const std::string coding = lower(trimmed(rest.substr(0, end)));
			if (std::ranges::count(compressions, coding) != 0)
				found += text(found.empty() ? "" : ", ", coding);
			rest.remove_prefix(std::min(end + 1, rest.size()));
		}
	}
	return found;
}

// No decoder can begin in the middle, and neither can the client.
bool lacks_start(const Head &response)
{
	constexpr unsigned partial_content = 206;
	return response.status == partial_content &&
	       !response.fields.find("content-range").value_or("").starts_with("bytes 0-");
}

} // namespace

void EchoGuard::mask(Fields &fields) const
{
	if (std::ranges::none_of(fields.all(), [&](const inspection::Header &field) {
		    return search_.masked(field.name) || search_.masked(field.value);
	    }))
		return;
	Fields masked;
	for (const auto &[name, value] : fields.all())
		masked.add(search_.masked(name) ? "neuwerk-masked" : name,
			   search_.masked(value).value_or(std::string(value)));
	fields = std::move(masked);
}

void EchoGuard::mask(Head &response)
{
	mask(response.fields);
	response.reason = search_.masked(response.reason).value_or(response.reason);
	const std::string coding = lacks_start(response) ? "" : compressions_of(response.fields);
	decoder_ = make_content_decoder(coding);
	unreadable_coding_ = decoder_ ? "" : coding;
}

void EchoGuard::search(std::string_view text)
{
	decoded_bytes_ += text.size();
	if (!search_.add(text))
		problem_ = {inspection::Reason::secret_echoed, "the body was ended before the value"};
}

void EchoGuard::decode(std::string_view part)
{
	// NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): the decoder fills it
	std::array<char, 32 << 10> output;
	for (bool is_full = false; !problem_ && (is_full || !part.empty());) {
		const ContentDecoder::Step step = decoder_->decode(part, output);
		is_full = step.output_bytes == output.size();
		search({output.data(), step.output_bytes});
		if (!problem_ && !step.is_valid)
			problem_ = {inspection::Reason::bad_response,
				    "the body cannot be decompressed, so it may repeat a secret"};
		if (decoded_bytes_ > expansion_limit_bytes + expansion_limit_factor * added_bytes_)
			problem_ = {inspection::Reason::overload,
				    "the body expands too much to be searched for secrets"};
		if (!problem_ && step.is_settled && !is_full)
			marks_.push_back({added_bytes_ - part.size(), decoded_bytes_});
		for (; !marks_.empty() && marks_.front().decoded_bytes <= search_.clear_bytes();
		     marks_.pop_front())
			released_bytes_ = marks_.front().encoded_bytes;
	}
}

void EchoGuard::add(std::string_view part)
{
	added_bytes_ += part.size();
	if (problem_ || part.empty())
		return;
	if (!unreadable_coding_.empty()) {
		problem_ = {inspection::Reason::bad_response,
			    text("a body with the coding ", unreadable_coding_,
				 " cannot be searched for secrets")};
	} else if (decoder_) {
		decode(part);
	} else {
		search(part);
		released_bytes_ = search_.clear_bytes();
	}
	if (!problem_ && withheld_bytes() > withheld_limit_bytes)
		problem_ = {inspection::Reason::overload,
			    "too much of the body cannot be searched for secrets yet"};
}

std::size_t EchoGuard::memory_bytes() const
{
	return decoder_ ? std::min<std::uint64_t>(decoded_bytes_, decoder_->window_limit_bytes()) : 0;
}

} // namespace neuwerk::proxy
