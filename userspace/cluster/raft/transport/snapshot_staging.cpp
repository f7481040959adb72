// Stages incoming snapshots on disk.
#include "cluster/raft/transport/snapshot_staging.h"

#include "base/compression.h"
#include "base/disk_space.h"
#include "base/files.h"
#include "base/mapping.h"
#include "base/text.h"
#include "base/crypto/crypto.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

namespace neuwerk::cluster {

namespace {

constexpr std::size_t token_bytes = 32; // SHA-256

Result<> write_all(const Fd &file, const std::string &path, std::uint64_t offset, std::string_view bytes)
{
	while (!bytes.empty()) {
		const ssize_t count =
			pwrite(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return std::unexpected(system_error("write", path, errno));
		bytes.remove_prefix(static_cast<std::size_t>(count));
		offset += static_cast<std::uint64_t>(count);
	}
	return {};
}

} // namespace

SnapshotStaging::SnapshotStaging(Options options) : options_(std::move(options)) {}

Result<SnapshotStaging> SnapshotStaging::open(Options options)
{
	if (!options.free_bytes)
		options.free_bytes = free_bytes_of;
	NW_TRY(make_directories(options.directory));
	if (chmod(options.directory.c_str(), 0700) != 0)
		return std::unexpected(system_error("chmod", options.directory, errno));
	std::error_code failed;
	for (const auto &entry : std::filesystem::directory_iterator(options.directory, failed))
		std::filesystem::remove_all(entry.path(), failed);
	if (failed)
		return std::unexpected(system_error("empty", options.directory, failed.value()));
	return SnapshotStaging(std::move(options));
}

Result<SnapshotStaging::Begun> SnapshotStaging::begin(consensus::NodeId sender, std::string_view token,
						      std::uint64_t image_bytes, Instant now)
{
	if (token.size() != token_bytes)
		return fail(ErrorKind::invalid_argument, text("image of ", sender, ": its token has ",
							      token.size(), " bytes, not ", token_bytes));
	if (image_bytes == 0 || image_bytes > options_.snapshot_bytes_max)
		return fail(ErrorKind::invalid_argument,
			    text("image of ", sender, ": ", image_bytes, " bytes, not 1 to ",
				 options_.snapshot_bytes_max));
	auto found = parts_.find(sender);
	const bool goes_on = found != parts_.end() && found->second.token == token &&
			     found->second.image_bytes == image_bytes;
	if (found != parts_.end() && !goes_on) {
		remove(found);
		found = parts_.end();
	}
	NW_TRY(has_room(image_bytes - (goes_on ? found->second.have_bytes : 0)));
	const std::uint64_t ticket = ++tickets_;
	if (goes_on) {
		found->second.ticket = ticket;
		found->second.touched = now;
		return Begun{ticket, found->second.have_bytes};
	}
	Part part{ticket, std::string(token), image_bytes, 0, {}, {}, now};
	NW_TRY(create(part, sender));
	parts_.emplace(sender, std::move(part));
	return Begun{ticket, 0};
}

Result<> SnapshotStaging::has_room(std::uint64_t bytes) const
{
	const auto free = options_.free_bytes(options_.directory);
	if (free && *free < bytes + options_.free_bytes_min)
		return fail(ErrorKind::resource_exhausted,
			    text("image: ", options_.directory, ": ", bytes, " bytes are needed beside ",
				 options_.free_bytes_min, " that stay free, ", *free, " are free"));
	return {};
}

Result<> SnapshotStaging::create(Part &part, consensus::NodeId sender) const
{
	// The ticket keeps it apart from a file that was handed over before and has the same token.
	part.path = text(options_.directory, "/", sender, "-", part.ticket, "-", crypto::to_hex(part.token),
			 ".part");
	part.file = Fd(::open(part.path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
	if (!part.file)
		return std::unexpected(system_error("create", part.path, errno));
	return {};
}

Result<SnapshotStaging::Parts::iterator> SnapshotStaging::find(std::uint64_t ticket)
{
	for (auto part = parts_.begin(); part != parts_.end(); ++part)
		if (part->second.ticket == ticket)
			return part;
	return fail(ErrorKind::conflict, "image: its sender began again, or it was abandoned");
}

Result<std::uint64_t> SnapshotStaging::write(std::uint64_t ticket, std::uint64_t offset,
					     std::string_view bytes, Instant now)
{
	const auto found = NW_TRY(find(ticket));
	Part &part = found->second;
	if (offset != part.have_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("image: a part at ", offset, ", ", part.have_bytes, " had to follow"));
	if (bytes.size() > part.image_bytes - offset)
		return fail(ErrorKind::invalid_argument,
			    text("image: more than the ", part.image_bytes, " bytes that were announced"));
	NW_TRY(write_all(part.file, part.path, offset, bytes));
	part.have_bytes += bytes.size();
	part.touched = now;
	return part.have_bytes;
}

Result<std::string> SnapshotStaging::finish(std::uint64_t ticket)
{
	const auto found = NW_TRY(find(ticket));
	Part &part = found->second;
	if (part.have_bytes != part.image_bytes)
		return fail(ErrorKind::invalid_argument, text("image: it ends after ", part.have_bytes,
							      " of ", part.image_bytes, " bytes"));
	const Mapping image(part.file.get(), part.image_bytes);
	if (!image.is_valid())
		return std::unexpected(system_error("mmap", part.path, errno));
	if (crypto::sha256(image.view()) != part.token) {
		remove(found);
		return fail(ErrorKind::corrupt, "image: its SHA-256 is not the one that the message names: "
						"damaged on the way, or at the sender");
	}
	if (fsync(part.file.get()) != 0)
		return std::unexpected(system_error("fsync", part.path, errno));
	std::string path = part.path.substr(0, part.path.rfind('.')) + ".image";
	NW_TRY(SystemFiles().rename(part.path, path));
	parts_.erase(found);
	return path;
}

void SnapshotStaging::forget_abandoned(Instant now)
{
	for (auto part = parts_.begin(); part != parts_.end();) {
		const auto candidate = part++;
		if (now - candidate->second.touched >= options_.keep)
			remove(candidate);
	}
}

void SnapshotStaging::remove(Parts::iterator part)
{
	(void)unlink(part->second.path.c_str()); // what stays is swept at the next start
	parts_.erase(part);
}

Result<SnapshotFile> open_snapshot(const std::string &path)
{
	SnapshotFile image{Fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC)), 0};
	struct stat facts {};
	if (!image.file || fstat(image.file.get(), &facts) != 0)
		return std::unexpected(system_error("open", path, errno));
	if (!S_ISREG(facts.st_mode) || facts.st_size == 0)
		return fail(ErrorKind::invalid_argument, text("image: ", path, ": not a file with content"));
	image.bytes = static_cast<std::uint64_t>(facts.st_size);
	return image;
}

Result<std::string> read_snapshot(const SnapshotFile &image, std::uint64_t offset, std::size_t count)
{
	std::string bytes(count, '\0');
	std::size_t done = 0;
	while (done < count) {
		const ssize_t got = pread(image.file.get(), bytes.data() + done, count - done,
					  static_cast<off_t>(offset + done));
		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return std::unexpected(system_error("read", "image", errno));
		if (got == 0)
			return fail(ErrorKind::corrupt, "image: the file became shorter while it was sent");
		done += static_cast<std::size_t>(got);
	}
	return bytes;
}

std::string pack(std::string bytes)
{
	std::string packed = zstd::compress(bytes, zstd::Level::fast);
	return std::move(packed.size() < bytes.size() ? packed : bytes);
}

Result<std::string> unpack(std::string packed, std::size_t unpacked_bytes)
{
	if (packed.size() == unpacked_bytes)
		return packed;
	auto bytes = zstd::decompress(packed, unpacked_bytes);
	if (!bytes)
		bytes.error().what.insert(0, "image: ");
	return bytes;
}

} // namespace neuwerk::cluster
