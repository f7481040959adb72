// Reads and writes the slots and blobs. A failed write loses metadata only if the poller restarts.
#include "dataplane/inspector/metadata_store.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <set>
#include <span>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t slot_format = 1;
constexpr std::uint32_t slot_magic = ('0' + slot_format) << 24 | 0x66776e; // "nwf", and the format as a digit
constexpr std::size_t page_bytes = 4096;

// A file in tmpfs takes whole pages.
std::size_t cost_of(const std::string &blob)
{
	return (blob.size() + page_bytes - 1) / page_bytes * page_bytes;
}

std::string read_blob(const std::string &path)
{
	const Fd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
	std::string bytes(verdict_message_limit_bytes, '\0');
	const ssize_t count = file ? read(file.get(), bytes.data(), bytes.size()) : 0;
	return bytes.substr(0, count < 0 ? 0 : static_cast<std::size_t>(count));
}

void write_blob(const std::string &path, const std::string &bytes)
{
	const Fd file(open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
	if (file && ::write(file.get(), bytes.data(), bytes.size()) != std::ssize(bytes))
		unlink(path.c_str());
}

} // namespace

// In host byte order. A slot with another magic is free.
struct MetadataStore::Slot {
	std::uint32_t magic;
	std::uint8_t protocol, handshake, is_granted, name_bytes;
	nw_tuple tuple;
	std::int64_t allowed_s;
	std::uint32_t name_blob, chain_blob; // 0: none
	char name[64];
};

MetadataStore::MetadataStore(std::string directory, std::uint64_t seed,
			     const std::function<bool(const nw_tuple &)> &is_open)
    : directory_(std::move(directory)), flows_(0, TupleHash{seed})
{
	static_assert(sizeof(Slot) == 128, "the next release reads it");
	if (directory_.empty())
		return;
	mkdir(directory_.c_str(), 0700);
	file_ = Fd(open((directory_ + "/flows").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	if (file_)
		load(is_open);
}

std::string MetadataStore::path_of(std::uint32_t blob_number) const
{
	return directory_ + "/" + std::to_string(blob_number);
}

void MetadataStore::load(const std::function<bool(const nw_tuple &)> &is_open)
{
	std::map<std::uint32_t, Blob> loaded;
	std::vector<Slot> slots(page_bytes);
	for (ssize_t bytes = 0; slot_count_ < flow_limit_count &&
				(bytes = read(file_.get(), slots.data(), slots.size() * sizeof(Slot))) > 0;) {
		for (const Slot &slot :
		     std::span(slots).first(static_cast<std::size_t>(bytes) / sizeof(Slot))) {
			const bool is_used = slot.magic == slot_magic;
			if (is_used && is_open(slot.tuple))
				adopt(slot, slot_count_, loaded);
			if (const auto flow = flows_.find(slot.tuple);
			    flow == flows_.end() || flow->second.slot != slot_count_) {
				free_slots_.push_back(slot_count_);
				if (is_used)
					write(slot_count_, {});
			}
			slot_count_++;
		}
	}
	std::set<std::string> used{directory_ + "/flows"};
	for (const auto &[bytes, use] : blobs_)
		used.insert(path_of(use.number));
	std::error_code error;
	for (std::filesystem::directory_iterator each(directory_, error), end; !error && each != end;
	     each.increment(error))
		if (!used.contains(each->path().string()))
			unlink(each->path().c_str());
}

void MetadataStore::adopt(const Slot &slot, std::uint32_t index, std::map<std::uint32_t, Blob> &loaded)
{
	const auto blob_of = [&](std::uint32_t number) -> Blob {
		const auto [place, is_new] = loaded.try_emplace(number);
		Blob &blob = place->second;
		last_blob_number_ = std::max(last_blob_number_, number);
		if (const std::string bytes = is_new && number ? read_blob(path_of(number)) : "";
		    !bytes.empty()) {
			blob = blobs_.try_emplace(bytes, BlobUse{number, 0}).first;
			blob_bytes_ += (*blob)->second.flow_count == 0 ? cost_of(bytes) : 0;
		}
		if (blob)
			(*blob)->second.flow_count++;
		return blob;
	};
	TlsMetadata metadata{true,
			     static_cast<inspection::Protocol>(slot.protocol),
			     static_cast<TlsMetadata::Handshake>(slot.handshake),
			     slot.is_granted != 0,
			     slot.allowed_s,
			     {slot.name, std::min<std::size_t>(slot.name_bytes, sizeof slot.name)}};
	if (flows_.contains(slot.tuple) || metadata.protocol > inspection::Protocol::unreadable ||
	    metadata.handshake > TlsMetadata::Handshake::probed)
		return;
	const Blob long_name = blob_of(slot.name_blob), chain = blob_of(slot.chain_blob);
	if (long_name)
		metadata.name = (*long_name)->first;
	if (slot.chain_blob && !chain)
		metadata.handshake = TlsMetadata::Handshake::unseen;
	metadata.is_known = !slot.name_blob || long_name;
	flows_.emplace(slot.tuple, Flow{std::move(metadata), long_name, chain, index, {}});
}

MetadataStore::Blob MetadataStore::hold(const std::string &bytes, std::size_t limit_bytes)
{
	auto blob = blobs_.find(bytes);
	if (blob == blobs_.end()) {
		if (bytes.empty() || blob_bytes_ + cost_of(bytes) > limit_bytes)
			return {};
		last_blob_number_ = std::max(last_blob_number_ + 1, 1u);
		blob = blobs_.emplace(bytes, BlobUse{last_blob_number_, 0}).first;
		blob_bytes_ += cost_of(bytes);
		if (file_)
			write_blob(path_of(last_blob_number_), bytes);
	}
	blob->second.flow_count++;
	return blob;
}

void MetadataStore::release(Blob blob)
{
	if (!blob || --(*blob)->second.flow_count > 0)
		return;
	if (file_)
		unlink(path_of((*blob)->second.number).c_str());
	blob_bytes_ -= cost_of((*blob)->first);
	blobs_.erase(*blob);
}

void MetadataStore::write(std::uint32_t index, const Slot &slot)
{
	if (file_)
		(void)!pwrite(file_.get(), &slot, sizeof slot, static_cast<off_t>(index * sizeof slot));
}

void MetadataStore::put(const nw_tuple &tuple, const TlsMetadata &metadata, bool needs_chain,
			Progress progress)
{
	erase(tuple);
	if (flows_.size() >= flow_limit_count)
		return;
	if (free_slots_.empty())
		free_slots_.push_back(slot_count_++);
	Flow flow{{metadata.is_known, metadata.protocol, metadata.handshake, metadata.is_granted,
		   metadata.allowed_s, metadata.name},
		  {},
		  hold(metadata.chain, blob_limit_bytes / (needs_chain ? 1 : 2)),
		  free_slots_.back(),
		  progress};
	free_slots_.pop_back();
	if (!flow.chain && !metadata.chain.empty())
		flow.metadata.handshake = metadata.handshake == TlsMetadata::Handshake::probed
						  ? TlsMetadata::Handshake::hidden
						  : TlsMetadata::Handshake::unseen;
	Slot slot{.magic = slot_magic,
		  .protocol = static_cast<std::uint8_t>(metadata.protocol),
		  .handshake = static_cast<std::uint8_t>(flow.metadata.handshake),
		  .is_granted = metadata.is_granted,
		  .tuple = tuple,
		  .allowed_s = metadata.allowed_s,
		  .chain_blob = flow.chain ? (*flow.chain)->second.number : 0};
	if (metadata.name.size() <= sizeof slot.name)
		slot.name_bytes = static_cast<std::uint8_t>(metadata.name.copy(slot.name, sizeof slot.name));
	else if (flow.long_name = hold(metadata.name, blob_limit_bytes / 2); flow.long_name)
		slot.name_blob = (*flow.long_name)->second.number;
	if (metadata.is_known && (slot.name_bytes == metadata.name.size() || flow.long_name))
		write(flow.slot, slot);
	flows_.emplace(tuple, std::move(flow));
}

void MetadataStore::erase(const nw_tuple &tuple)
{
	const auto node = flows_.extract(tuple);
	if (!node)
		return;
	write(node.mapped().slot, {});
	free_slots_.push_back(node.mapped().slot);
	release(node.mapped().long_name);
	release(node.mapped().chain);
}

TlsMetadata MetadataStore::facts_of(const nw_tuple &tuple) const
{
	const auto flow = flows_.find(tuple);
	if (flow == flows_.end())
		return {};
	TlsMetadata metadata = flow->second.metadata;
	if (flow->second.chain)
		metadata.chain = (*flow->second.chain)->first;
	return metadata;
}

MetadataStore::Progress *MetadataStore::progress_of(const nw_tuple &tuple)
{
	const auto flow = flows_.find(tuple);
	return flow == flows_.end() ? nullptr : &flow->second.progress;
}

} // namespace neuwerk::dataplane
