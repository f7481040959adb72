// Parses the bootstrap-token file, with a specific message for each kind of mistake.
#include "cluster/pki/bootstrap_tokens.h"

#include "base/saved_text.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/crypto/crypto.h"
#include "base/crypto/seal.h"
#include "base/delegated_files.h"
#include "base/json_fields.h"

#include <boost/json.hpp>

#include <algorithm>
#include <cerrno>
#include <tuple>

#include <sys/stat.h>

namespace neuwerk::cluster {

namespace {

namespace json = boost::json;

constexpr std::string_view known_fields[] = {"kid",         "token", "valid_from",
					     "valid_until", "roles", "max_uses"};

std::unexpected<Error> wrong(std::string_view what)
{
	return fail(ErrorKind::invalid_argument, text("bootstrap token: ", what));
}

Result<std::string> from_hex(std::string_view digits)
{
	if (digits.size() % 2 != 0)
		return fail(ErrorKind::invalid_argument, "bad hex: an odd number of digits");
	std::string bytes;
	for (std::size_t i = 0; i < digits.size(); i += 2) {
		const int high = hex_digit(digits[i]);
		const int low = hex_digit(digits[i + 1]);
		if (high < 0 || low < 0)
			return fail(ErrorKind::invalid_argument,
				    text("bad hex: digit ", (high < 0 ? i : i + 1) + 1));
		bytes += static_cast<char>(high << 4 | low);
	}
	return bytes;
}

// Errors name the place, never the value: it is a secret.
Result<std::string> secret_of(std::string_view kid, std::string_view encoded)
{
	Result<std::string> secret;
	if (encoded.starts_with("hex:"))
		secret = from_hex(encoded.substr(4));
	else if (encoded.starts_with("b64:"))
		secret = crypto::from_base64(encoded.substr(4));
	else
		return wrong(text("kid '", kid, "': unknown encoding: begin the token with hex: or b64:"));
	if (!secret)
		return wrong(text("kid '", kid, "': ", secret.error().what));
	if (secret->empty())
		return wrong(text("kid '", kid, "': empty token"));
	return secret;
}

Result<std::optional<std::int64_t>> bound_of(const json::object &entry, std::string_view kid,
					     std::string_view name)
{
	const auto *value = json_fields::member(entry, name);
	if (!value)
		return std::nullopt;
	const auto time_ms = value->is_string() ? parse_time_ms(value->get_string()) : std::nullopt;
	if (!time_ms)
		return wrong(text("kid '", kid, "': ", name,
				  ": bad timestamp: not RFC 3339, as in 2026-01-31T00:00:00Z"));
	return time_ms;
}

Result<std::vector<Role>> roles_of(const json::object &entry, std::string_view kid)
{
	const auto *value = json_fields::member(entry, "roles");
	if (!value)
		return std::vector<Role>{};
	const auto refuse = [kid] {
		return wrong(text("kid '", kid,
				  "': roles: not a list of voter, data_plane and relay with at least one"));
	};
	if (!value->is_array() || value->get_array().empty())
		return refuse();
	std::vector<Role> roles;
	for (const auto &name : value->get_array()) {
		const auto role =
			name.is_string() ? role_of(std::string_view(name.get_string())) : std::nullopt;
		if (!role)
			return refuse();
		roles.push_back(*role);
	}
	return roles;
}

Result<std::optional<std::uint64_t>> max_uses_of(const json::object &entry, std::string_view kid)
{
	const auto *value = json_fields::member(entry, "max_uses");
	if (!value)
		return std::nullopt;
	boost::system::error_code error;
	const auto count = value->to_number<std::uint64_t>(error);
	if (error || count == 0)
		return wrong(text("kid '", kid, "': max_uses: not a whole number above 0"));
	return count;
}

Result<BootstrapToken> token_of(const json::value &value, std::size_t position)
{
	const auto *entry = value.if_object();
	if (!entry)
		return wrong(text("bad JSON: tokens[", position, "] is not an object"));
	BootstrapToken token;
	token.kid = json_fields::text_member(*entry, "kid").value_or("");
	if (token.kid.empty())
		return wrong(text("tokens[", position, "]: empty kid"));
	if (token.kid.size() > kid_limit_bytes)
		return wrong(text("tokens[", position, "]: kid of ", token.kid.size(), " bytes, more than ",
				  kid_limit_bytes));
	const std::string encoded = json_fields::text_member(*entry, "token").value_or("");
	if (encoded.empty())
		return wrong(text("kid '", token.kid, "': empty token"));
	auto secret = secret_of(token.kid, encoded);
	auto from_ms = bound_of(*entry, token.kid, "valid_from");
	auto until_ms = bound_of(*entry, token.kid, "valid_until");
	auto roles = roles_of(*entry, token.kid);
	auto max_uses = max_uses_of(*entry, token.kid);
	if (!secret)
		return std::unexpected(std::move(secret.error()));
	for (auto *bound : {&from_ms, &until_ms})
		if (!*bound)
			return std::unexpected(std::move(bound->error()));
	if (!roles)
		return std::unexpected(std::move(roles.error()));
	if (!max_uses)
		return std::unexpected(std::move(max_uses.error()));
	if (*from_ms && *until_ms && **from_ms > **until_ms)
		return wrong(text("kid '", token.kid, "': valid_from is later than valid_until"));
	token.secret = std::move(*secret);
	token.valid_from_ms = *from_ms;
	token.valid_until_ms = *until_ms;
	token.roles = std::move(*roles);
	token.max_uses = *max_uses;
	return token;
}

Result<json::value> parse_json(std::string_view text_of_file)
{
	json::stream_parser parser;
	boost::system::error_code error;
	std::size_t consumed = parser.write_some(text_of_file.data(), text_of_file.size(), error);
	if (!error && consumed < text_of_file.size())
		error = json::error::extra_data;
	if (!error) {
		consumed = text_of_file.size();
		parser.finish(error);
	}
	if (error)
		return wrong(text("bad JSON: ",
				  json_fault(text_of_file, consumed, error.message(), Excerpt::secret)));
	return parser.release();
}

void review(const json::object &entry, const BootstrapToken &token, std::vector<std::string> &warnings)
{
	for (const auto &field : entry)
		if (std::ranges::find(known_fields, std::string_view(field.key())) == std::end(known_fields))
			warnings.push_back(text("bootstrap token: kid '", token.kid, "': field '",
						std::string_view(field.key()),
						"' is unknown and is ignored"));
	if (token.secret.size() < token_advised_bytes)
		warnings.push_back(text("bootstrap token: kid '", token.kid, "': ", token.secret.size(),
					" bytes: below ", token_advised_bytes, " it can be guessed"));
}

} // namespace

bool BootstrapToken::is_valid_at(std::int64_t now_ms) const
{
	return (!valid_from_ms || *valid_from_ms <= now_ms) && (!valid_until_ms || now_ms <= *valid_until_ms);
}

bool BootstrapToken::may_enrol(Role role) const
{
	return roles.empty() || std::ranges::find(roles, role) != roles.end();
}

const BootstrapToken *BootstrapTokens::find(std::string_view kid) const
{
	const auto found = std::ranges::find(tokens, kid, &BootstrapToken::kid);
	return found == tokens.end() ? nullptr : &*found;
}

Result<BootstrapToken> BootstrapTokens::current(std::int64_t now_ms, Role role) const
{
	const auto rank = [role](const BootstrapToken &token) {
		return std::tuple(token.may_enrol(role), !token.may_enrol(Role::voter),
				  token.valid_from_ms.value_or(0), token.valid_until_ms.value_or(INT64_MAX),
				  std::string_view(token.kid));
	};
	const BootstrapToken *best = nullptr;
	for (const auto &token : tokens)
		if (token.is_valid_at(now_ms) && (!best || rank(*best) < rank(token)))
			best = &token;
	if (!best)
		return fail(ErrorKind::not_found,
			    text("bootstrap token: no token currently valid among ", tokens.size(),
				 ": see valid_from and valid_until, and this machine's clock"));
	return *best;
}

Result<BootstrapTokens> parse_bootstrap_tokens(std::string_view bytes)
{
	std::string converted;
	const auto text_of_file = utf8_of(bytes, converted);
	if (!text_of_file)
		return wrong(text_of_file.error().what);
	const auto parsed = parse_json(*text_of_file);
	crypto::wipe(converted);
	if (!parsed)
		return std::unexpected(parsed.error());
	const auto *object = parsed->if_object();
	const auto *list = object ? object->if_contains("tokens") : nullptr;
	if (!list || !list->is_array())
		return wrong("bad JSON: not an object with a list `tokens`");
	if (list->get_array().size() > token_limit_count)
		return wrong(text(list->get_array().size(), " tokens, more than ", token_limit_count));
	BootstrapTokens tokens;
	std::size_t position = 0;
	for (const auto &entry : list->get_array()) {
		auto token = NW_TRY(token_of(entry, position++));
		if (tokens.find(token.kid))
			return wrong(text("duplicate kid '", token.kid, "'"));
		review(entry.get_object(), token, tokens.warnings);
		tokens.tokens.push_back(std::move(token));
	}
	return tokens;
}

Result<BootstrapTokens> load_bootstrap_tokens(Files &files, const std::string &path)
{
	struct stat found;
	if (!stat_file(path, found)) {
		auto error = system_error("bootstrap token: unreadable", path, errno);
		return std::unexpected(std::move(error));
	}
	if ((found.st_mode & 077) != 0) {
		const char digits[] = {'0', static_cast<char>('0' + (found.st_mode >> 6 & 7)),
				       static_cast<char>('0' + (found.st_mode >> 3 & 7)),
				       static_cast<char>('0' + (found.st_mode & 7)), '\0'};
		return fail(ErrorKind::forbidden, text("bootstrap token: ", path, ": mode ", digits,
						       ", expected 0600 or stricter: chmod 600"));
	}
	if (static_cast<std::uint64_t>(found.st_size) > token_file_limit_bytes)
		return wrong(text(path, ": ", found.st_size, " bytes, more than ", token_file_limit_bytes));
	auto content = files.read(path);
	if (!content)
		return fail(content.error().kind,
			    text("bootstrap token: unreadable: ", content.error().what));
	auto tokens = parse_bootstrap_tokens(*content);
	crypto::wipe(*content);
	if (!tokens)
		return fail(tokens.error().kind, text(tokens.error().what, ": in ", path));
	return tokens;
}

} // namespace neuwerk::cluster
