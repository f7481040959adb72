// Bounds each message by the fabric's frame, and each batch by one transaction of the store.
#include "cluster/leaderless/transfer.h"

#include "base/compression.h"

#include <utility>

namespace neuwerk::leaderless {

namespace {

constexpr std::size_t chunk_limit_bytes = 256 << 10; // A listing may exceed it by one bucket.
constexpr std::size_t batch_limit_count = 256;
constexpr std::size_t batch_target_bytes = 1 << 20; // A larger version travels alone.
constexpr std::size_t batch_limit_bytes = 80 << 20;
constexpr std::size_t held_limit_count = 256;

std::unexpected<Error> malformed_reply()
{
	return fail(ErrorKind::corrupt, "its reply is malformed");
}

} // namespace

wire::Listing Upload::list(const wire::ListRequest &request) const
{
	wire::Listing listing;
	std::uint32_t index = request.first_bucket();
	for (std::size_t bytes = 0; index < Replica::bucket_count && bytes < chunk_limit_bytes; index++) {
		const Replica::Bucket &bucket = replica_.bucket(index);
		if (bucket.ids.empty() || (request.digests_size() == Replica::bucket_count &&
					   request.digests(static_cast<int>(index)) == bucket.digest))
			continue;
		for (const Id id : bucket.ids)
			bytes += (*listing.add_versions() = encode(*replica_.find(id))).size();
	}
	listing.set_next_bucket(index);
	return listing;
}

std::string Upload::pack(const wire::FetchRequest &request) const
{
	wire::Batch batch;
	std::size_t bytes = 0;
	for (const Id id : request.ids()) {
		const Version *version = replica_.find(id);
		auto content = storage_.read(id);
		if (!version || !content)
			break;
		storage_.prepare_to_send(*content);
		wire::Batch::Item item;
		item.set_version(encode(*version));
		for (auto &[key, value] : *content) {
			item.add_content(key);
			item.add_content(std::move(value));
		}
		bytes += item.ByteSizeLong();
		if (bytes <= batch_target_bytes || batch.items().empty())
			*batch.add_items() = std::move(item);
		if (bytes > batch_target_bytes)
			break;
	}
	return batch.items().empty() ? "" : zstd::compress(batch.SerializeAsString(), zstd::Level::fast);
}

wire::Chunk Upload::fetch(const wire::FetchRequest &request)
{
	if (request.batch() != batch_id_ && request.offset() == 0) {
		batch_id_ = request.batch();
		batch_ = pack(request);
	}
	wire::Chunk chunk;
	if (request.batch() == batch_id_ && request.offset() < batch_.size()) {
		chunk.set_data(batch_.substr(request.offset(), chunk_limit_bytes));
		chunk.set_total_bytes(batch_.size());
	}
	return chunk;
}

Download::Download(Host &host, Replica &replica, const Storage &storage)
    : host_(host), replica_(replica), storage_(storage), request_id_(host.random_id()), batch_id_(request_id_)
{
}

bool Download::is_done() const
{
	return wanted_.empty() && next_bucket_ >= Replica::bucket_count;
}

wire::Message Download::request() const
{
	wire::Message message;
	message.set_request(request_id_);
	if (wanted_.empty()) {
		wire::ListRequest &list = *message.mutable_list();
		list.set_first_bucket(next_bucket_);
		for (std::size_t index = 0; index < Replica::bucket_count; index++)
			list.add_digests(replica_.bucket(index).digest);
		return message;
	}
	wire::FetchRequest &fetch = *message.mutable_fetch();
	fetch.set_batch(batch_id_);
	fetch.set_offset(batch_.size());
	for (std::size_t i = 0; i < std::min(wanted_.size(), batch_limit_count); i++)
		fetch.add_ids(wanted_[i]);
	return message;
}

bool Download::awaits(const wire::Message &reply) const
{
	return reply.request() == request_id_ && (wanted_.empty() ? reply.has_listing() : reply.has_chunk());
}

Result<> Download::receive(const wire::Message &reply)
{
	request_id_ = host_.random_id();
	return reply.has_listing() ? take_listing(reply.listing()) : take_chunk(reply.chunk());
}

Result<> Download::take_listing(const wire::Listing &listing)
{
	if (listing.next_bucket() <= next_bucket_)
		return malformed_reply();
	next_bucket_ = listing.next_bucket();
	Replica::Table offered;
	for (const std::string &bytes : listing.versions()) {
		const auto version = NW_TRY(decode_version(bytes));
		if (replica_.find(version.id))
			continue;
		if (!version.is_in_future(host_.now_ms()))
			offered[version.name].push_back(version);
		else if (held_names.size() < held_limit_count && !replica_.wanted({version}).empty())
			held_names.insert(version.name);
	}
	for (const auto &[name, versions] : offered)
		std::ranges::copy(replica_.wanted(versions), std::back_inserter(wanted_));
	return {};
}

Result<> Download::take_chunk(const wire::Chunk &chunk)
{
	if (chunk.total_bytes() == 0)
		return fail(ErrorKind::not_found, "a version was replaced during the download");
	if (chunk.total_bytes() > batch_limit_bytes || chunk.data().empty())
		return malformed_reply();
	batch_ += chunk.data();
	if (batch_.size() < chunk.total_bytes())
		return {};
	batch_id_ = request_id_;
	return store_batch().transform(
		[this] { std::erase_if(wanted_, [this](Id id) { return replica_.find(id) != nullptr; }); });
}

Result<> Download::store_batch()
{
	wire::Batch batch;
	if (const auto bytes = zstd::decompress_at_most(std::exchange(batch_, {}), batch_limit_bytes);
	    !bytes || !batch.ParseFromString(*bytes) || batch.items().empty())
		return malformed_reply();
	std::vector<Item> items;
	for (wire::Batch::Item &item : *batch.mutable_items()) {
		auto version = decode_version(item.version());
		if (!version || wanted_.empty() || version->id != wanted_.front())
			return malformed_reply();
		wanted_.pop_front();
		Content content;
		for (int i = 0; i + 1 < item.content_size(); i += 2)
			content[item.content(i)] = std::move(*item.mutable_content(i + 1));
		storage_.prepare_to_store(content);
		items.push_back({std::move(*version), std::move(content)});
	}
	return replica_.merge(std::move(items));
}

} // namespace neuwerk::leaderless
