// Maps a file in the runtime directory, and lets neuwerkd write the tables in it.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "policy/sets/tables/set_tables.h"

#include <memory>
#include <span>

namespace neuwerk::sets {

// A change of the name is a new format: a poller of another release must not read the file.
inline constexpr std::string_view set_file_name = "sets-1";
inline constexpr std::size_t name_limit_count = 2'500'000; // of all sets together

// One thread at a time may write nodes, and one may write names.
class SetFile {
public:
	// The first process that opens the file creates it.
	[[nodiscard]] static Result<SetFile> open(const std::string &run_directory, bool is_writer = true);
	// Logs a failure and returns empty tables, so that a full disk does not stop a policy without sets.
	[[nodiscard]] static SetFile open_for_reading(const std::string &run_directory);
	[[nodiscard]] static SetFile in_memory();

	[[nodiscard]] SetTables tables() const
	{
		return SetTables(memory_.get());
	}

	// Allocates space for that many nodes. A write to a full file system would end the process.
	[[nodiscard]] Result<> reserve_nodes(std::size_t count);
	void write_node(std::uint32_t index, const nw_set_node &node);
	void publish_roots(std::uint64_t roots);
	void watch(std::span<const SetId> sets);

	using NameWord = std::uint64_t;
	// `entry` is a name, `.name` or `*.name`, as in match.hosts.
	[[nodiscard]] NameWord word_of(SetId set, std::string_view entry, bool is_excepted) const;
	// Both fail with resource_exhausted, and then change nothing. Readers see a replacement at once.
	[[nodiscard]] Result<> replace_names(std::span<const NameWord> words);
	// This needs an earlier replace_names(). `added` must be absent, and `removed` present.
	[[nodiscard]] Result<> change_names(std::span<const NameWord> added,
					    std::span<const NameWord> removed);
	[[nodiscard]] std::size_t name_count() const
	{
		return name_count_;
	}

private:
	SetFile(Fd file, void *start);
	[[nodiscard]] Result<> reserve(const void *start, std::size_t bytes) const;
	[[nodiscard]] std::span<__u64> name_slots() const;

	Fd file_; // none if the memory is private or read-only
	std::shared_ptr<Layout> memory_;
	std::size_t name_count_ = 0, used_slot_count_ = 0; // The second includes erased words.
};

} // namespace neuwerk::sets
