// Changes names in place, and builds a new table in the other bank when the current one is too full.
#include "policy/sets/tables/set_file.h"

#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "policy/sets/tables/layout.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <random>

namespace neuwerk::sets {

namespace {

constexpr std::uint32_t name_slot_first_bits = 12;

// Returns the first slot of the word's probe sequence that holds `wanted`, or else the one that ends it.
__u64 &slot_for(std::span<__u64> slots, __u64 word, __u64 wanted)
{
	for (std::size_t at = word >> name_hash_shift;; at++)
		if (__u64 &slot = slots[at & (slots.size() - 1)]; slot == wanted || slot == unused_word)
			return slot;
}

Result<> check_name_count(std::size_t count)
{
	if (count <= name_limit_count)
		return {};
	return fail(ErrorKind::resource_exhausted, text(count, " hostnames exceed the limit of ",
							name_limit_count, " for all feeds together"));
}

} // namespace

SetFile::SetFile(Fd file, void *start)
    : file_(std::move(file)),
      memory_(static_cast<Layout *>(start), [](Layout *memory) { munmap(memory, sizeof *memory); })
{
}

Result<SetFile> SetFile::open(const std::string &run_directory, bool is_writer)
{
	const std::string path = text(run_directory, '/', set_file_name);
	Fd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
	if (!file || ftruncate(file.get(), sizeof(Layout)) != 0)
		return std::unexpected(system_error("create", path, errno));
	if (const int error = posix_fallocate(file.get(), 0, sizeof(Header)))
		return std::unexpected(system_error("create", path, error));
	if (!is_writer) // mprotect() could make a mapping of the first descriptor writable.
		file = Fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
	void *start = mmap(nullptr, sizeof(Layout), is_writer ? PROT_READ | PROT_WRITE : PROT_READ,
			   MAP_SHARED, file.get(), 0);
	if (start == MAP_FAILED)
		return std::unexpected(system_error("map", path, errno));
	madvise(start, sizeof(Layout), MADV_DONTDUMP);
	madvise(start, sizeof(Layout), MADV_RANDOM);
	return SetFile(is_writer ? std::move(file) : Fd(), start);
}

SetFile SetFile::open_for_reading(const std::string &run_directory)
{
	auto file = open(run_directory, false);
	if (file)
		return std::move(*file);
	log::error(file.error().what +
		   "; feeds and Kubernetes sources count as empty until this process restarts");
	return in_memory();
}

SetFile SetFile::in_memory()
{
	void *start = mmap(nullptr, sizeof(Layout), PROT_READ | PROT_WRITE,
			   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (start == MAP_FAILED)
		throw std::bad_alloc();
	return {Fd(), start};
}

Result<> SetFile::reserve(const void *start, std::size_t bytes) const
{
	const off_t offset = static_cast<const char *>(start) - reinterpret_cast<const char *>(memory_.get());
	if (const int error =
		    file_ && bytes != 0 ? posix_fallocate(file_.get(), offset, static_cast<off_t>(bytes)) : 0)
		return std::unexpected(system_error("enlarge", text(set_file_name, " in paths.run"), error));
	return {};
}

Result<> SetFile::reserve_nodes(std::size_t count)
{
	return reserve(memory_->nodes, count * sizeof(nw_set_node));
}

void SetFile::write_node(std::uint32_t index, const nw_set_node &node)
{
	// An equal node may be in use by a reader.
	if (std::memcmp(memory_->nodes[index].name, node.name, sizeof node) != 0)
		memory_->nodes[index] = node;
}

void SetFile::publish_roots(std::uint64_t roots)
{
	__atomic_store_n(&memory_->header.roots, roots, __ATOMIC_RELEASE);
	__atomic_fetch_add(&memory_->header.commits, 1, __ATOMIC_SEQ_CST);
}

void SetFile::watch(std::span<const SetId> sets)
{
	nw_set_membership watched{};
	for (const SetId set : sets)
		watched.sets[set / 64] |= __u64{1} << set % 64;
	for (std::size_t i = 0; i < std::size(watched.sets); i++)
		nw_store(&memory_->header.watched.sets[i], watched.sets[i]);
}

// The seed is secret, so that nobody can search for a name with the hash of an allowed one.
SetFile::NameWord SetFile::word_of(SetId set, std::string_view entry, bool is_excepted) const
{
	if (memory_->header.name_seed == 0)
		nw_store(&memory_->header.name_seed,
			 __u64{std::random_device()()} << 32 | std::random_device()() | 1);
	const std::size_t prefix_bytes = entry.starts_with("*.") ? 2 : entry.starts_with('.') ? 1 : 0;
	return hash_of_name(entry.substr(prefix_bytes), memory_->header.name_seed) << name_hash_shift |
	       __u64{set} << name_set_shift | (prefix_bytes == 2 ? 0 : covers_self) |
	       (prefix_bytes == 0 ? 0 : covers_subdomains) | (is_excepted ? is_exception : 0);
}

std::span<__u64> SetFile::name_slots() const
{
	const auto state = std::bit_cast<NameState>(memory_->header.name_state);
	return {memory_->names[state.rebuilds & 1],
		state.slot_bits == 0 ? 0 : std::size_t{1} << state.slot_bits};
}

Result<> SetFile::replace_names(std::span<const NameWord> words)
{
	const std::span<__u64> old = name_slots();
	const auto bits = std::clamp<std::uint32_t>(std::bit_width(2 * words.size()), name_slot_first_bits,
						    name_slot_limit_bits);
	const NameState next{words.empty() ? 0 : bits,
			     std::bit_cast<NameState>(memory_->header.name_state).rebuilds + 1};
	const std::span slots(memory_->names[next.rebuilds & 1], words.empty() ? 0 : std::size_t{1} << bits);
	NW_TRY(check_name_count(words.size()));
	NW_TRY(reserve(slots.data(), slots.size_bytes()));
	std::ranges::fill(slots, unused_word);
	for (const NameWord word : words)
		slot_for(slots, word, unused_word) = word;
	__atomic_store_n(&memory_->header.name_state, std::bit_cast<__u64>(next), __ATOMIC_SEQ_CST);
	madvise(old.data(), old.size_bytes(), file_ ? MADV_REMOVE : MADV_DONTNEED);
	name_count_ = used_slot_count_ = words.size();
	return {};
}

Result<> SetFile::change_names(std::span<const NameWord> added, std::span<const NameWord> removed)
{
	NW_TRY(check_name_count(name_count_ + added.size() - removed.size()));
	const std::span<__u64> slots = name_slots();
	if (used_slot_count_ + added.size() > slots.size() / 4 * 3 || removed.size() > name_count_ / 2) {
		std::vector<NameWord> gone(removed.begin(), removed.end()), all(added.begin(), added.end());
		std::ranges::sort(gone);
		all.reserve(name_count_ + added.size());
		for (const NameWord word : slots)
			if (word > erased_word && !std::ranges::binary_search(gone, word))
				all.push_back(word);
		return replace_names(all);
	}
	for (const NameWord word : added) {
		__u64 &slot = slot_for(slots, word, erased_word);
		used_slot_count_ += slot == unused_word ? 1 : 0;
		nw_store(&slot, __u64{word});
	}
	for (const NameWord word : removed)
		if (__u64 &slot = slot_for(slots, word, word); slot == word)
			nw_store(&slot, erased_word);
	name_count_ += added.size() - removed.size();
	return {};
}

} // namespace neuwerk::sets
