// Keeps what is known of each allowed connection, in memory and in files that the next poller reads.
//
// The file `flows` is an array of slots. A certificate chain, or a name that does not fit a slot, is a blob:
// a file with a number as its name, which flows share. Files are written with pwrite() and not through a
// mapping, so a full file system causes an error instead of SIGBUS.
#pragma once

#include "base/fd.h"
#include "dataplane/inspector/question.h"
#include "dataplane/inspector/tuple_map.h"

#include <functional>
#include <map>

namespace neuwerk::dataplane {

class MetadataStore {
public:
	// Beyond these limits, a flow or its chain counts as unknown after a policy change.
	static constexpr std::size_t flow_limit_count = 1 << 20;
	static constexpr std::size_t blob_limit_bytes = 64 << 20;

	// What is not written to the file.
	struct Progress {
		std::optional<std::uint32_t> policy_version = {}; // under which the flow was last allowed
		// Identifies a duplicate SYN-ACK. It is cleared when the client sends another SYN.
		std::optional<std::uint32_t> syn_ack_sequence = {};
	};

	// Loads the flows for which `is_open` returns true. An empty `directory` keeps nothing in files.
	MetadataStore(std::string directory, std::uint64_t seed,
		      const std::function<bool(const nw_tuple &)> &is_open);

	// A chain that no rule has asked for may use only half of blob_limit_bytes.
	void put(const nw_tuple &tuple, const TlsMetadata &metadata, bool needs_chain, Progress progress);
	void erase(const nw_tuple &tuple);
	[[nodiscard]] TlsMetadata facts_of(const nw_tuple &tuple) const;
	[[nodiscard]] Progress *progress_of(const nw_tuple &tuple); // null if the flow is unknown

private:
	struct Slot;
	struct BlobUse {
		std::uint32_t number, flow_count;
	};
	using Blobs = std::map<std::string, BlobUse>;
	using Blob = std::optional<Blobs::iterator>;
	struct Flow {
		TlsMetadata metadata; // without the chain
		Blob long_name, chain;
		std::uint32_t slot;
		Progress progress;
	};

	void load(const std::function<bool(const nw_tuple &)> &is_open);
	void adopt(const Slot &slot, std::uint32_t index, std::map<std::uint32_t, Blob> &loaded);
	[[nodiscard]] Blob hold(const std::string &bytes, std::size_t limit_bytes);
	void release(Blob blob);
	void write(std::uint32_t index, const Slot &slot);
	[[nodiscard]] std::string path_of(std::uint32_t blob_number) const;

	std::string directory_;
	Fd file_;
	TupleMap<Flow> flows_;
	std::vector<std::uint32_t> free_slots_;
	std::uint32_t slot_count_ = 0, last_blob_number_ = 0;
	Blobs blobs_;
	std::size_t blob_bytes_ = 0;
};

} // namespace neuwerk::dataplane
