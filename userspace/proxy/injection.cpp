// Finds placeholders in header values, in Basic credentials (RFC 7617) and in query parameters.
#include "proxy/injection.h"

#include "base/crypto/crypto.h"
#include "base/percent_encoding.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/injection.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

constexpr std::string_view basic_scheme = "basic ";

class Injector {
public:
	explicit Injector(const Injection &injection) : injection_(injection) {}

	// Returns nullopt if the header has no placeholder.
	std::optional<std::string> new_value(const inspection::Header &header)
	{
		const std::string name = lower(header.name);
		rules_.clear();
		for (const model::InjectionRule *rule : injection_.rules)
			if (std::ranges::count(rule->headers, name) != 0)
				rules_.push_back(rule);
		if (rules_.empty())
			return std::nullopt;
		if (const auto credentials = basic_credentials(header.value))
			if (const auto filled = with_secrets(*credentials))
				return text(header.value.substr(0, basic_scheme.size()),
					    crypto::to_base64(*filled));
		return with_secrets(header.value);
	}

	// Returns nullopt if no parameter has a placeholder whose secret may go there.
	std::optional<std::string> new_target(std::string_view target)
	{
		std::string out;
		std::size_t copied = 0;
		for (const auto &[name, value] : query_of(target)) {
			rules_.clear();
			for (const model::InjectionRule *rule : injection_.rules)
				if (std::ranges::count(injection_.parameters,
						       text(rule->secret, '=', name)) != 0)
					rules_.push_back(rule);
			if (const auto filled = with_secrets(value, true)) {
				const auto at = static_cast<std::size_t>(value.begin() - target.begin());
				out.append(target.substr(copied, at - copied)).append(*filled);
				copied = at + value.size();
			}
		}
		if (copied == 0)
			return std::nullopt;
		return out.append(target.substr(copied));
	}

	std::optional<Refusal> refusal;

private:
	struct Found {
		std::size_t at = std::string_view::npos;
		const model::InjectionRule *rule = nullptr;
	};

	// Of the placeholders that start at the same byte, the longest counts, and then the first rule.
	[[nodiscard]] Found first_in(std::string_view rest) const
	{
		Found first;
		for (const model::InjectionRule *rule : rules_) {
			const std::size_t at = rest.find(rule->placeholder);
			if (at < first.at || (first.rule && at == first.at &&
					      rule->placeholder.size() > first.rule->placeholder.size()))
				first = {at, rule};
		}
		return first;
	}

	// An inserted value is not searched again.
	std::optional<std::string> with_secrets(std::string_view rest, bool is_in_url = false)
	{
		Found found = first_in(rest);
		if (!found.rule)
			return std::nullopt;
		std::string out;
		for (; found.rule && !refusal; found = first_in(rest)) {
			const std::string_view secret = secret_of(*found.rule);
			out.append(rest.substr(0, found.at))
				.append(is_in_url ? percent_encoded(secret) : std::string(secret));
			rest.remove_prefix(found.at + found.rule->placeholder.size());
		}
		return out.append(rest);
	}

	std::string_view secret_of(const model::InjectionRule &rule)
	{
		const auto found = injection_.secrets.find(rule.secret);
		std::string problem;
		if (found == injection_.secrets.end() || !policy::fits_header(found->second.value))
			problem = text("this node has no secret ", rule.secret, " with hosts");
		else if (!policy::covers_host(found->second.hosts, injection_.host))
			problem = text("the secret ", rule.secret, " is not stored for ", injection_.host);
		else if (!injection_.is_verified)
			problem =
				text("the server was not verified as ", injection_.host,
				     ": that needs a server name, and tls_intercept.upstream_verify: strict");
		if (!problem.empty())
			refusal = {inspection::Reason::no_secret, "",
				   text("injection rule ", rule.id, ": ", problem)};
		else if (++placeholder_count_ > placeholder_limit_count)
			refusal = {inspection::Reason::bad_request, "",
				   text("it has more than ", placeholder_limit_count, " placeholders")};
		return refusal ? std::string_view() : found->second.value;
	}

	const Injection &injection_;
	std::vector<const model::InjectionRule *> rules_; // of the current header or parameter
	std::size_t placeholder_count_ = 0;
};

// Returns the characters of base64 that depend only on the value, if `shift` bytes precede it in a group of
// three.
std::string base64_core(const std::string &value, std::size_t shift)
{
	const std::size_t begin = (4 * shift + 2) / 3, end = 4 * (shift + value.size()) / 3;
	return crypto::to_base64(std::string(shift, ' ') + value).substr(begin, end - begin);
}

// Some JSON encoders escape the slash.
std::string with_escaped_slashes(std::string_view value)
{
	std::string out;
	for (const char each : value)
		out += each == '/' ? "\\/" : std::string(1, each);
	return out;
}

} // namespace

std::unique_ptr<EchoGuard> guard_for(const Injection &injection, std::span<const Replacement> replacements)
{
	std::vector<SecretForm> forms;
	const auto add = [&](std::string bytes, std::string placeholder) {
		if (std::ranges::count(forms, bytes, &SecretForm::bytes) == 0)
			forms.push_back({std::move(bytes), std::move(placeholder)});
	};
	for (const model::InjectionRule *rule : injection.rules) {
		const auto found = injection.secrets.find(rule->secret);
		if (found == injection.secrets.end() || found->second.value.size() < searched_min_bytes ||
		    !policy::covers_host(found->second.hosts, injection.host))
			continue;
		const std::string &value = found->second.value;
		for (const Replacement &each : replacements)
			if (basic_credentials(each.to).value_or("").contains(value))
				add(each.to.substr(basic_scheme.size()),
				    each.from.substr(basic_scheme.size()));
		add(value, rule->placeholder);
		add(percent_encoded(value), percent_encoded(rule->placeholder));
		add(with_escaped_slashes(value), rule->placeholder);
		for (const std::size_t shift : {0U, 1U, 2U})
			add(base64_core(value, shift), base64_core(rule->placeholder, shift));
	}
	return forms.empty() ? nullptr : std::make_unique<EchoGuard>(std::move(forms));
}

// Some clients omit the padding.
std::optional<std::string> basic_credentials(std::string_view value)
{
	constexpr std::size_t base64_group_bytes = 4;
	if (!equal_ignoring_case(value.substr(0, basic_scheme.size()), basic_scheme))
		return std::nullopt;
	std::string encoded(trimmed(value.substr(basic_scheme.size())));
	while (encoded.size() % base64_group_bytes != 0)
		encoded += '=';
	auto decoded = crypto::from_base64(encoded);
	return decoded ? std::optional(std::move(*decoded)) : std::nullopt;
}

std::vector<QueryParameter> query_of(std::string_view target)
{
	std::vector<QueryParameter> parameters;
	for (std::size_t at = target.find('?'); at != std::string_view::npos;) {
		const std::size_t begin = at + 1;
		at = target.find('&', begin);
		const std::string_view whole = target.substr(begin, at - begin);
		const std::size_t equals = whole.find('=');
		parameters.push_back(
			equals == std::string_view::npos
				? QueryParameter{"", whole}
				: QueryParameter{whole.substr(0, equals), whole.substr(equals + 1)});
	}
	return parameters;
}

std::expected<std::vector<Replacement>, Refusal> inject(const Injection &injection,
							inspection::Headers headers, std::string_view target)
{
	Injector injector(injection);
	std::vector<Replacement> replacements;
	for (const inspection::Header &header : headers) {
		auto value = injector.new_value(header);
		if (injector.refusal)
			return std::unexpected(std::move(*injector.refusal));
		if (value)
			replacements.push_back(
				{std::string(header.name), std::string(header.value), std::move(*value)});
	}
	auto filled = injection.parameters.empty() ? std::nullopt : injector.new_target(target);
	if (injector.refusal)
		return std::unexpected(std::move(*injector.refusal));
	if (filled)
		replacements.push_back({std::string(target_field), std::string(target), std::move(*filled)});
	return replacements;
}

} // namespace neuwerk::proxy
