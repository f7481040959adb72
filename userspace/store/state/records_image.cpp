// state.db as an image: a copy that travels to another node, and becoming one.
#include "base/compression.h"
#include "base/disk_space.h"
#include "base/files.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "store/state/records.h"

#include <filesystem>
#include <utility>

namespace neuwerk::state {

namespace {

constexpr std::string_view changed_rows =
	"SELECT fresh.key, fresh.value, fresh.unpacked_bytes FROM image.kv AS fresh LEFT JOIN main.kv AS old "
	"ON old.key = fresh.key WHERE old.key IS NULL OR old.crc != fresh.crc ORDER BY fresh.key";
constexpr std::string_view erased_rows =
	"SELECT key FROM main.kv WHERE key NOT IN (SELECT key FROM image.kv) ORDER BY key";
// The row `applied` keeps what is this node's own: durable_count and driven are written anew.
constexpr std::string_view take_over = R"(
	DELETE FROM main.kv;
	INSERT INTO main.kv SELECT * FROM image.kv;
)";

std::string quoted_for_sql(std::string_view path)
{
	std::string out = "'";
	for (const char c : path) {
		out.push_back(c);
		if (c == '\'')
			out.push_back(c);
	}
	return out + "'";
}

// A copy that fills the disk would take the log's room, and end this node.
Result<> has_room_for_image(const std::string &database)
{
	std::error_code unknown;
	const std::uint64_t bytes = std::filesystem::file_size(database, unknown);
	const auto free_bytes = free_bytes_of(directory_of(database));
	if (unknown || !free_bytes || *free_bytes / 2 >= bytes)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text("image: ", bytes, " bytes of records, and ", *free_bytes, " are free beside ",
			 database, ": twice as many have to be"));
}

consensus::Image image_of(const Records &copy, const std::string &path)
{
	return {.path = path,
		.index = copy.applied_index(),
		.term = copy.applied_term(),
		.configuration = copy.configuration(),
		.sha256 = {}};
}

} // namespace

Result<consensus::Image> Records::make_image(const std::string &path)
{
	if (auto room = vfs_.empty() ? has_room_for_image(database_.path()) : Result<>{}; !room)
		return std::unexpected(room.error());
	auto reader = storage::Database::open({.path = database_.path(), .vfs = vfs_, .read_only = true});
	if (!reader)
		return std::unexpected(reader.error());
	if (auto copied = reader->backup_to(path); !copied)
		return std::unexpected(copied.error());
	const auto copy = read_image(path, vfs_);
	if (!copy)
		return std::unexpected(copy.error());
	const auto bytes = (*copy)->database_.content();
	if (!bytes)
		return std::unexpected(bytes.error());
	consensus::Image image = image_of(**copy, path);
	image.sha256 = crypto::sha256(*bytes);
	image.bytes = bytes->size();
	return image;
}

Result<consensus::Image> Records::examine(const std::string &image_path) const
{
	const auto copy = read_image(image_path, vfs_);
	if (!copy)
		return std::unexpected(copy.error());
	return image_of(**copy, image_path);
}

Result<std::unique_ptr<Records>> Records::read_image(const std::string &path, const std::string &vfs)
{
	auto database = storage::Database::open({.path = path, .vfs = vfs, .read_only = true});
	if (!database)
		return std::unexpected(database.error());
	auto image = std::make_unique<Records>();
	image->database_ = std::move(*database);
	if (auto loaded = image->load(); !loaded)
		return std::unexpected(loaded.error());
	return image;
}

Result<std::vector<Change>> Records::differences(Index index)
{
	std::vector<Change> changes;
	auto erased = database_.prepare(erased_rows);
	if (!erased)
		return std::unexpected(erased.error());
	for (;;) {
		const auto row = erased->step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			break;
		changes.push_back({std::string(erased->bytes(0)), std::nullopt, index});
	}
	auto changed = database_.prepare(changed_rows);
	if (!changed)
		return std::unexpected(changed.error());
	for (;;) {
		const auto row = changed->step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			return changes;
		std::string value(changed->bytes(1));
		if (const auto unpacked = static_cast<std::uint64_t>(changed->integer(2)); unpacked != 0) {
			auto plain = zstd::decompress(value, unpacked);
			if (!plain)
				return std::unexpected(plain.error());
			value = std::move(*plain);
		}
		changes.push_back({std::string(changed->bytes(0)), std::move(value), index});
	}
}

Result<> Records::install(const std::string &image_path)
{
	const auto read = read_image(image_path, vfs_);
	if (!read)
		return std::unexpected(read.error());
	Records &image = **read;
	if (auto attached = database_.execute(text("ATTACH ", quoted_for_sql(image_path), " AS image"));
	    !attached)
		return attached;
	auto changes = differences(image.applied_);
	if (!changes)
		return std::unexpected(changes.error());
	recent_.clear();
	applied_ = image.applied_;
	term_ = image.term_;
	configuration_ = image.configuration_;
	time_ms_ = image.time_ms_;
	record_count_ = image.record_count_;
	digest_ = image.digest_;
	durable_count_++;
	driven_ = true;
	auto done = commit_durably([this]() -> Result<> {
		if (auto begun = database_.begin(); !begun)
			return begun;
		auto moved = database_.execute(take_over);
		if (moved)
			moved = write_applied();
		if (moved)
			moved = database_.commit();
		if (!moved)
			database_.rollback();
		return moved;
	});
	if (done)
		done = database_.execute("DETACH image");
	if (!done)
		return done;
	publish();
	if (!changes->empty())
		committed_(*changes);
	return {};
}

} // namespace neuwerk::state
