// Reads, creates, checks and resets node_id, incarnation and tls/.
#include "cluster/pki/node_identity.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/certificate_names.h"
#include "cluster/pki/framing.h"
#include "base/crypto/pki.h"
#include "base/delegated_files.h"

#include <sys/stat.h>

#include <cerrno>
#include <ctime>

namespace neuwerk::cluster {

namespace {

constexpr mode_t private_mode = 0600;
constexpr mode_t public_mode = 0644;
constexpr int resets_per_second_limit_count = 100;

// Checks the version and the variant of a random UUID (RFC 9562 §5.4).
bool is_version_4(std::string_view canonical)
{
	return canonical[14] == '4' && std::string_view("89ab").contains(canonical[19]);
}

Result<> create(Files &files, const std::string &path, std::string_view content)
{
	const std::string directory = directory_of(path);
	NW_TRY(make_directories(directory));
	return write_whole(files, path, content, private_mode);
}

std::uint64_t random_incarnation()
{
	std::uint64_t number = 0;
	while (number == 0)
		for (const char byte : crypto::random_bytes(sizeof number))
			number = number << 8 | static_cast<std::uint8_t>(byte);
	return number;
}

Result<std::optional<std::string>> read_if_there(Files &files, const std::string &path)
{
	auto content = files.read(path);
	if (content)
		return std::optional(std::move(*content));
	if (content.error().kind == ErrorKind::not_found)
		return std::nullopt;
	return std::unexpected(std::move(content.error()));
}

bool is_there(const std::string &path)
{
	struct stat found;
	return lstat(path.c_str(), &found) == 0 || file_exists(path);
}

// The name contains the time. A further reset within the same second appends a number.
std::string name_before_reset(const std::string &directory)
{
	const std::string first = text(directory, ".before-reset-", format_basic_time(std::time(nullptr)));
	std::string name = first;
	for (int number = 2; number <= resets_per_second_limit_count && is_there(name); number++)
		name = text(first, '-', number);
	return name;
}

} // namespace

Result<std::string> load_or_create_node_id(Files &files, const std::string &path)
{
	auto content = NW_TRY(read_if_there(files, path));
	if (!content) {
		std::string made = crypto::random_uuid();
		NW_TRY(create(files, path, made + "\n"));
		return made;
	}
	auto id = crypto::canonical_uuid(trimmed(*content));
	if (!id || !is_version_4(*id))
		return fail(ErrorKind::invalid_argument,
			    text("invalid node id: ", path,
				 ": it does not hold a version 4 UUID: restore the file from a backup, or "
				 "`neuwerkctl node reset-identity` makes this a new node"));
	return std::move(*id);
}

Result<std::uint64_t> begin_incarnation(Files &files, const std::string &path)
{
	const std::uint64_t made = random_incarnation();
	NW_TRY(create(files, path, text(made, '\n')));
	return made;
}

Result<std::uint64_t> load_or_create_incarnation(Files &files, const std::string &path)
{
	auto content = NW_TRY(read_if_there(files, path));
	if (!content)
		return begin_incarnation(files, path);
	auto number = parse_number(trimmed(*content), UINT64_MAX);
	if (!number || *number == 0)
		return fail(ErrorKind::invalid_argument,
			    text("invalid incarnation: ", path,
				 ": it does not hold a number above 0: restore the file from a backup"));
	return number;
}

std::uint64_t raft_id_of(std::string_view cluster_id, std::string_view node_id, std::uint64_t incarnation)
{
	const std::string digest =
		crypto::sha256(uuid_bytes_of(cluster_id) + uuid_bytes_of(node_id) + big_endian(incarnation));
	std::uint64_t id = 0;
	for (std::size_t i = 0; i < sizeof id; i++)
		id = id << 8 | static_cast<std::uint8_t>(digest[i]);
	return id == 0 ? 1 : id;
}

Result<> save_tls(Files &files, const std::string &directory, const TlsFiles &tls)
{
	NW_TRY(make_private_directory(directory));
	const struct {
		const char *name;
		const std::string &content;
		mode_t mode;
	} parts[] = {
		{"/node.key", tls.key_pem, private_mode},
		{"/ca.crt", tls.ca_pem, public_mode},
		{"/node.crt", tls.certificate_pem, public_mode},
	};
	for (const auto &part : parts)
		NW_TRY(write_whole(files, directory + part.name, part.content, part.mode));
	return {};
}

Result<std::optional<TlsFiles>> load_tls(Files &files, const std::string &directory)
{
	auto key = read_if_there(files, directory + "/node.key");
	auto certificate = read_if_there(files, directory + "/node.crt");
	auto ca = read_if_there(files, directory + "/ca.crt");
	for (auto *part : {&key, &certificate, &ca}) {
		if (!*part)
			return std::unexpected(std::move(part->error()));
		if (!**part)
			return std::nullopt;
	}
	const auto facts = crypto::certificate_facts(**certificate);
	const auto public_key = crypto::public_key_of(**key);
	if (!facts || !public_key || facts->public_key != *public_key)
		return fail(ErrorKind::corrupt,
			    text("TLS files: ", directory,
				 ": node.key and node.crt do not belong together: move both away and the "
				 "node enrols again"));
	return TlsFiles{std::move(**key), std::move(**certificate), std::move(**ca)};
}

Result<Enrolled> check_enrolled(const TlsFiles &tls, std::string_view node_id, std::uint64_t incarnation,
				std::int64_t now_s)
{
	auto facts = NW_TRY(crypto::certificate_facts(tls.certificate_pem));
	auto subject = NW_TRY(subject_of(facts));
	if (subject.node_id != node_id)
		return fail(ErrorKind::forbidden, text("node certificate: it is about node ", subject.node_id,
						       ", this is ", node_id));
	if (auto checked = crypto::check_signed_by(tls.certificate_pem, tls.ca_pem, now_s); !checked)
		return fail(ErrorKind::forbidden,
			    text("node ", checked.error().what, ": serial ", facts.serial));
	return Enrolled{subject.cluster_id, raft_id_of(subject.cluster_id, node_id, incarnation)};
}

Result<std::string> reset_identity(Files &files, const IdentityPaths &paths)
{
	std::string set_aside;
	if (is_there(paths.store_directory)) {
		set_aside = name_before_reset(paths.store_directory);
		NW_TRY(files.rename(paths.store_directory, set_aside));
		NW_TRY(files.sync_directory(directory_of(paths.store_directory)));
	}
	std::vector<std::string> forgotten = paths.other_files;
	for (const char *name : {"/node.crt", "/node.key", "/ca.crt"})
		forgotten.push_back(paths.tls_directory + name);
	forgotten.push_back(paths.incarnation);
	forgotten.push_back(paths.node_id);
	for (const auto &path : forgotten) {
		if (!is_there(path))
			continue;
		NW_TRY(files.remove(path));
		NW_TRY(files.sync_directory(directory_of(path)));
	}
	return set_aside;
}

} // namespace neuwerk::cluster
