// JSON files, directories of them, and the secrets in them.
#include "controller/migration/old_directory.h"

#include "base/text.h"

#include <algorithm>
#include <filesystem>
#include <utility>

namespace neuwerk::migration {

namespace {

constexpr const char *local_kid = "local-v1";
constexpr std::size_t secret_bytes = 32;

// The earlier implementation writes bytes as a list of numbers; base64, as ours does, is read too.
std::optional<std::string> base64_of(const json::value *bytes)
{
	if (!bytes || !(bytes->is_string() || bytes->is_array()))
		return std::nullopt;
	if (bytes->is_string())
		return std::string(bytes->get_string());
	std::string raw;
	for (const json::value &byte : bytes->get_array()) {
		if (!byte.is_int64() || byte.get_int64() < 0 || byte.get_int64() > 255)
			return std::nullopt;
		raw += static_cast<char>(byte.get_int64());
	}
	return crypto::to_base64(raw);
}

// As crypto::unseal reads it; nullopt: no envelope.
std::optional<std::string> envelope_of(const json::value &value)
{
	if (!value.is_object())
		return std::nullopt;
	json::object envelope = value.get_object();
	for (const char *name : {"salt", "nonce", "ciphertext"}) {
		const auto bytes = base64_of(envelope.if_contains(name));
		if (!bytes)
			return std::nullopt;
		envelope[name] = *bytes;
	}
	return json::serialize(envelope);
}

} // namespace

std::unexpected<Error> damaged(std::string_view path, std::string_view why)
{
	return fail(ErrorKind::corrupt, text(path, ": ", why));
}

bool is_there(const Source &source)
{
	std::error_code ignored; // what cannot be looked at is named when it is read
	for (const std::string &path : {source.state + "/local-policy-store",
					source.state + "/service-accounts", source.tls + "/api-auth.json"})
		if (std::filesystem::exists(path, ignored))
			return true;
	return false;
}

Result<std::optional<std::string>> OldDirectory::read(const std::string &path) const
{
	auto content = files_.read(path);
	if (content)
		return std::move(*content);
	if (content.error().kind == ErrorKind::not_found)
		return std::nullopt;
	return std::unexpected(std::move(content.error()));
}

Result<std::optional<JsonFile>> OldDirectory::object(std::string_view name) const
{
	const std::string path = text(source_.state, '/', name);
	const auto content = read(path);
	if (!content)
		return std::unexpected(content.error());
	if (!*content)
		return std::nullopt;
	boost::system::error_code error;
	json::value tree = json::parse(**content, error);
	if (error)
		return damaged(path,
			       text("no JSON: ", error.message(),
				    (*content)->empty() ? ": the file is empty, as after a full disk or a "
							  "power loss"
							: "",
				    ": restore it from a backup"));
	if (!tree.is_object())
		return damaged(path, "no JSON object: restore it from a backup");
	return JsonFile{path, std::move(tree.get_object())};
}

Result<std::vector<JsonFile>> OldDirectory::objects(std::string_view directory) const
{
	const std::string path = text(source_.state, '/', directory);
	std::error_code error;
	std::vector<std::string> names;
	std::filesystem::directory_iterator entry(path, error);
	for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error))
		if (entry->path().extension() == ".json")
			names.push_back(entry->path().filename());
	if (error == std::errc::no_such_file_or_directory)
		return std::vector<JsonFile>();
	if (error)
		return std::unexpected(system_error("read directory", path, error.value()));
	std::ranges::sort(names);
	std::vector<JsonFile> files;
	for (const std::string &name : names) {
		auto file = object(text(directory, '/', name));
		if (!file)
			return std::unexpected(file.error());
		if (*file)
			files.push_back(std::move(**file));
	}
	return files;
}

Result<> OldDirectory::check_index(const JsonFile &index, std::string_view list,
				   std::string_view directory) const
{
	const json::value *ids = index.content.if_contains(list);
	if (!ids || !ids->is_array())
		return damaged(index.path, text("no list '", list, "': restore it from a backup"));
	for (const json::value &id : ids->get_array()) {
		const std::string name = id.is_string() ? std::string(id.get_string()) : json::serialize(id);
		const std::string path = text(source_.state, '/', directory, '/', name, ".json");
		std::error_code ignored;
		if (!std::filesystem::exists(path, ignored))
			return damaged(path, text("missing, but ", index.path,
						  " names it: restore it, or remove the entry there"));
	}
	return {};
}

// Beside the files that it seals; or, in a copy that somebody tidied up, at the top.
Result<crypto::SealingKey> OldDirectory::secret_key(std::string_view directory) const
{
	const std::string own = text(source_.state, '/', directory, "/secret.key");
	for (const std::string &path : {own, source_.state + "/secret.key"}) {
		auto secret = read(path);
		if (!secret)
			return std::unexpected(secret.error());
		if (*secret && (*secret)->size() != secret_bytes)
			return damaged(path, text((*secret)->size(), " bytes, not ", secret_bytes,
						  ": restore it from a backup"));
		if (*secret)
			return crypto::SealingKey{local_kid, std::move(**secret)};
	}
	return damaged(own, "missing: the secrets beside it are sealed with it: restore it from a backup");
}

Result<std::string> OldDirectory::secret(const JsonFile &file, std::string_view directory,
					 std::string_view member, std::string_view clear_member) const
{
	const json::value *sealed = file.content.if_contains(member);
	const json::value *clear = file.content.if_contains(clear_member);
	if ((!sealed || sealed->is_null()) && clear && clear->is_string())
		return std::string(clear->get_string());
	const auto envelope = sealed ? envelope_of(*sealed) : std::nullopt;
	if (!envelope)
		return damaged(file.path, text(member, ": no envelope of kid, salt, nonce and ciphertext"));
	const auto key = secret_key(directory);
	if (!key)
		return std::unexpected(key.error());
	auto opened = crypto::unseal(*key, *envelope);
	if (!opened)
		return damaged(file.path, text(member, ": ", opened.error().what, " (looked for in ",
					       source_.state, '/', directory, "/secret.key)"));
	return opened;
}

} // namespace neuwerk::migration
