// Makes every change of a feed's records. A change happens completely or not at all.
#pragma once

#include "features/feeds/content_store.h"
#include "features/feeds/status.h"

#include <mutex>

namespace neuwerk::feeds {

struct StoredFeed {
	Definition definition;
	Status status;
	std::uint64_t revision = 0; // of the status record, which every change writes
};

[[nodiscard]] std::vector<std::string> pages_of(std::string content); // without a copy

// Safe from every thread. In a Raft cluster, only the leader calls the functions that write.
class Repository {
public:
	struct Dependencies {
		state::Store &store;
		crypto::SealingKey sealing;
		std::string node_id;
		std::function<std::int64_t()> now_ms;
		std::function<std::vector<Network>()> never_blocked;
		// Fails if the node could not enforce a feed of this size.
		std::function<Result<>(const std::string &feed, const Summary &)> check_size;
		// Enforces the stored entries on this node. Fails with corrupt if they are damaged.
		std::function<Result<>(const std::string &feed)> load;
	};
	explicit Repository(Dependencies deps) : deps_(std::move(deps)) {}

	[[nodiscard]] Result<StoredFeed> get(const std::string &name) const; // not_found if there is none
	[[nodiscard]] Result<std::vector<StoredFeed>> list() const;          // by name
	[[nodiscard]] Result<sets::Parts> sample_held(const std::string &name, std::size_t entry_count) const
	{
		return ContentStore(deps_.store, name).sample_held(entry_count);
	}

	// Runs while no other writer can change the feed. Its error prevents the write.
	using Precondition = std::function<Result<>()>;

	// Creates or replaces a feed. One with a URL is downloaded later. One without needs `content`, unless
	// its entries stay the same.
	[[nodiscard]] Result<> put(const Definition &feed, std::optional<std::string> content,
				   const std::string &actor, bool may_replace = true,
				   const Precondition &precondition = {});
	// Changes the fields that the request body `json` has. Fails with conflict if another writer changes
	// the feed meanwhile.
	[[nodiscard]] Result<> edit(const std::string &name, std::string_view json,
				    std::optional<std::string> content, const std::string &actor,
				    const Precondition &precondition = {});
	[[nodiscard]] Result<> upload(const std::string &name, std::string content, const std::string &actor);
	// Fails with conflict if the publisher forbids a download now, unless `is_forced`.
	[[nodiscard]] Result<> request_download(const std::string &name, bool is_forced,
						const std::string &actor);
	// Fails with conflict if `id` is neither empty nor that of the held version.
	[[nodiscard]] Result<> approve(const std::string &name, std::string_view id,
				       const std::string &actor);
	[[nodiscard]] Result<> erase(const std::string &name, const std::string &actor,
				     const Precondition &precondition = {});

	// Records the attempt, downloads the feed and records the outcome. It fails only if it cannot write.
	[[nodiscard]] Result<> refresh(StoredFeed feed, const DownloadOptions &options);
	// Downloads a list for a preview. The reply of a publisher that limits the rate is kept, and serves
	// the next preview or first download within its pause.
	[[nodiscard]] Download preview(const Definition &feed, const DownloadOptions &options);
	// Reads one list at a time, which bounds the memory.
	[[nodiscard]] Result<Version> read(const Definition &feed, std::vector<std::string> pages);

private:
	[[nodiscard]] Result<StoredFeed> stored_of(const state::Record &definition) const;
	[[nodiscard]] Result<> write(StoredFeed &feed, std::vector<state::Operation> operations,
				     const std::string &actor);
	[[nodiscard]] Result<> store_version(StoredFeed &feed, Version version,
					     std::vector<state::Operation> more, const std::string &actor);
	[[nodiscard]] std::optional<Download> reuse_preview(const Definition &feed);
	[[nodiscard]] Result<> finish(StoredFeed &feed, Download download);

	const Dependencies deps_;
	std::mutex read_mutex_, write_mutex_;
	struct Previewed {
		std::string url;
		std::int64_t time_ms = 0;
		std::vector<std::string> pages;
	};
	std::mutex previewed_mutex_;
	Previewed previewed_;
};

} // namespace neuwerk::feeds
