// Encodes and decodes the format of backup archives.
#include "controller/recovery/backup_archive.h"

#include "base/text.h"
#include "base/crypto/crypto.h"
#include "base/crypto/seal.h"

#include <boost/json.hpp>

#include <optional>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// POSIX ustar; positions of the fields that are not always the same.
constexpr std::size_t block_bytes = 512;
constexpr std::size_t size_position = 124, time_position = 136, sum_position = 148;
constexpr std::size_t number_digits = 11;

constexpr std::string_view manifest_name = "manifest.json", seal_name = "manifest.seal",
			   keys_name = "root-key.json", records_name = "state.db";
constexpr std::string_view seal_label = "neuwerk backup manifest v1"; // never changes

void set_octal(std::string &header, std::size_t position, std::size_t digits, std::uint64_t value)
{
	for (std::size_t i = digits; i-- > 0; value /= 8)
		header[position + i] = static_cast<char>('0' + value % 8);
}

std::optional<std::uint64_t> octal_at(std::string_view header, std::size_t position)
{
	std::uint64_t value = 0;
	for (const char digit : header.substr(position, number_digits)) {
		if (digit < '0' || digit > '7')
			return std::nullopt;
		value = value * 8 + static_cast<std::uint64_t>(digit - '0');
	}
	return value;
}

std::string header_of(std::string_view name, std::uint64_t bytes, std::uint64_t time_s)
{
	std::string header(block_bytes, '\0');
	const auto put = [&header](std::size_t position, std::string_view value) {
		header.replace(position, value.size(), value);
	};
	put(0, name);
	put(100, "0000600"); // mode
	put(108, "0000000"); // owner
	put(116, "0000000"); // group
	set_octal(header, size_position, number_digits, bytes);
	set_octal(header, time_position, number_digits, time_s);
	put(sum_position, "        "); // counts as blanks
	put(156, "0");                 // a regular file
	put(257, std::string_view("ustar\00000", 8));
	std::uint64_t sum = 0;
	for (const char byte : header)
		sum += static_cast<unsigned char>(byte);
	set_octal(header, sum_position, 6, sum);
	header[sum_position + 6] = '\0';
	return header;
}

std::string padding_of(std::size_t bytes)
{
	return std::string((block_bytes - bytes % block_bytes) % block_bytes, '\0');
}

std::string as_part(std::string_view name, std::string_view content, std::int64_t now_s)
{
	return text(header_of(name, content.size(), static_cast<std::uint64_t>(now_s)), content,
		    padding_of(content.size()));
}

std::unexpected<Error> altered(std::string_view what)
{
	return fail(ErrorKind::corrupt,
		    text("backup: ", what,
			 ": the file was altered or damaged: use another copy of it, or an older backup"));
}

bool is_zero(std::string_view bytes)
{
	return bytes.find_first_not_of('\0') == std::string_view::npos;
}

// Reads the parts of an archive in order.
class Parts {
public:
	explicit Parts(std::string_view archive) : rest_(archive) {}

	Result<std::string_view> next(std::string_view name)
	{
		if (rest_.size() < block_bytes)
			return torn(name);
		const std::string_view header = take(block_bytes);
		const auto bytes = octal_at(header, size_position), time_s = octal_at(header, time_position);
		if (!bytes || !time_s || header != header_of(name, *bytes, *time_s))
			return altered(text("the header of ", name, " is invalid"));
		const std::string padding = padding_of(*bytes);
		if (rest_.size() < *bytes + padding.size())
			return torn(name);
		const std::string_view content = take(*bytes);
		if (!is_zero(take(padding.size())))
			return altered(text("unexpected data after ", name));
		return content;
	}
	Result<> end()
	{
		if (rest_.size() < 2 * block_bytes)
			return torn("its end marker");
		if (rest_.size() > 2 * block_bytes || !is_zero(rest_))
			return altered("unexpected data after the end of the archive");
		return {};
	}

private:
	std::string_view take(std::size_t bytes)
	{
		const std::string_view taken = rest_.substr(0, bytes);
		rest_.remove_prefix(bytes);
		return taken;
	}
	static std::unexpected<Error> torn(std::string_view where)
	{
		return fail(ErrorKind::corrupt,
			    text("backup: the file is truncated in ", where, ": copy it again"));
	}

	std::string_view rest_;
};

std::string mac_of(const cluster::RootKey &root, std::string_view manifest)
{
	std::string key = crypto::hkdf_sha256({}, root.bytes(), seal_label, cluster::root_key_bytes);
	std::string mac = crypto::to_hex(crypto::hmac_sha256(key, manifest));
	crypto::wipe(key);
	return mac;
}

// Two lines of hexadecimal digits.
std::string seal_of(std::string_view manifest, std::string_view mac)
{
	return text(crypto::to_hex(crypto::sha256(text(manifest, mac))), '\n', mac, '\n');
}

std::string_view mac_in(std::string_view seal)
{
	const std::size_t start = seal.find('\n');
	return start == std::string_view::npos || seal.back() != '\n'
		       ? std::string_view()
		       : seal.substr(start + 1, seal.size() - start - 2);
}

json::object description_of(std::string_view content)
{
	return {{"bytes", content.size()}, {"sha256", crypto::to_hex(crypto::sha256(content))}};
}

BackupMetadata facts_of(const json::object &manifest)
{
	const auto words = [&manifest](std::string_view key) {
		return std::string(manifest.at(key).as_string());
	};
	const auto number = [&manifest](std::string_view key) {
		return manifest.at(key).to_number<std::uint64_t>();
	};
	const json::value *blocks = manifest.if_contains("blocks");
	return {.created = words("created"),
		.version = words("neuwerk_version"),
		.node_id = words("node_id"),
		.cluster_id = words("cluster_id"),
		.epoch = number("epoch"),
		.index = number("index"),
		.term = number("term"),
		.blocks = blocks && blocks->is_array() ? json::serialize(*blocks) : ""};
}

// The checksum has matched, so a manifest that does not parse comes from another version.
Result<json::object> read_manifest(std::string_view manifest)
{
	boost::system::error_code failed;
	json::value value = json::parse(manifest, failed);
	const json::value *format =
		failed || !value.is_object() ? nullptr : value.as_object().if_contains("format");
	if (!format || !format->is_int64())
		return fail(ErrorKind::invalid_argument,
			    "backup: manifest.json: the format version is missing");
	if (format->as_int64() > backup_format)
		return fail(ErrorKind::invalid_argument,
			    text("backup: it has format ", format->as_int64(), ", this neuwerkd reads up to ",
				 backup_format, ": restore it with a newer version"));
	return std::move(value.as_object());
}

} // namespace

BackupFrame frame_backup(const BackupMetadata &facts, const cluster::RootKey &root,
			 const RootKeyCopies &copies, std::string_view records, std::int64_t now_s)
{
	const std::string keys = json::serialize(json::value_from(copies));
	const json::object parts{{keys_name, description_of(keys)}, {records_name, description_of(records)}};
	const std::string manifest =
		json::serialize(json::object{
			{"format", backup_format},
			{"created", facts.created},
			{"neuwerk_version", facts.version},
			{"node_id", facts.node_id},
			{"cluster_id", facts.cluster_id},
			{"epoch", facts.epoch},
			{"index", facts.index},
			{"term", facts.term},
			{"blocks", facts.blocks.empty() ? json::value() : json::parse(facts.blocks)},
			{"parts", parts}}) +
		'\n';
	return {.head = text(as_part(manifest_name, manifest, now_s),
			     as_part(seal_name, seal_of(manifest, mac_of(root, manifest)), now_s),
			     as_part(keys_name, keys, now_s),
			     header_of(records_name, records.size(), static_cast<std::uint64_t>(now_s))),
		.tail = padding_of(records.size()) + std::string(2 * block_bytes, '\0')};
}

Result<Backup> read_backup(std::string_view archive)
{
	if (!archive.starts_with(manifest_name))
		return fail(ErrorKind::invalid_argument, "backup: not a backup file: it does not begin with "
							 "a manifest.json (is it encrypted, or compressed?)");
	Parts parts(archive);
	const auto manifest = parts.next(manifest_name);
	const auto seal = NW_TRY(manifest ? parts.next(seal_name) : manifest);
	if (seal != seal_of(*manifest, mac_in(seal)))
		return altered("the SHA-256 of manifest.json does not match its seal");
	const auto fields = NW_TRY(read_manifest(*manifest));
	const auto keys = parts.next(keys_name);
	const auto records = NW_TRY(keys ? parts.next(records_name) : keys);
	NW_TRY(parts.end());
	try {
		for (const auto &[name, content] : {std::pair{keys_name, *keys}, {records_name, records}})
			if (fields.at("parts").at(name) != json::value(description_of(content)))
				return altered(text(name, " does not match its SHA-256 in manifest.json"));
		return Backup{.facts = facts_of(fields),
			      .manifest = *manifest,
			      .seal = seal,
			      .records = records,
			      .copies = json::value_to<RootKeyCopies>(json::parse(*keys))};
	} catch (const std::exception &error) {
		return fail(ErrorKind::invalid_argument, text("backup: manifest.json: ", error.what()));
	}
}

Result<cluster::RootKey> open_backup(const Backup &backup, const cluster::BootstrapTokens &tokens)
{
	std::string kids;
	for (const auto &[kid, copy] : backup.copies) {
		kids += (kids.empty() ? "" : ", ") + kid;
		const auto *token = tokens.find(kid);
		auto root = token ? cluster::root_key_of_token(*token, copy)
				  : fail(ErrorKind::not_found, "no such token");
		if (!root)
			continue;
		if (!crypto::equal_in_constant_time(mac_of(*root, backup.manifest), mac_in(backup.seal)))
			return fail(ErrorKind::forbidden,
				    "backup: its manifest was not written by a node of this cluster: the "
				    "file was created or changed without the root key");
		return root;
	}
	return fail(
		ErrorKind::forbidden,
		text("backup: no token in the bootstrap-token file can decrypt it: it needs the secret of ",
		     kids));
}

} // namespace neuwerk::daemon
