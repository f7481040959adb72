// Writes each sum as an array, which takes a third of the bytes of an object.
#include "telemetry/history/digest.h"

#include "base/address.h"
#include "base/text.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <random>

namespace neuwerk::history {

namespace {

constexpr std::size_t row_bytes = 162; // at most, without its two texts

struct Cursor {
	Address client;
	Position before;
};

const std::string &own_reader()
{
	static const std::string reader = text(std::random_device()(), '-', std::random_device()());
	return reader;
}

// A token is READER_CLIENT_TIME.ID.
std::optional<Cursor> own_cursor(std::string_view resume)
{
	const std::size_t start = resume.find(own_reader() + '_');
	if (start == std::string_view::npos)
		return std::nullopt;
	resume.remove_prefix(start + own_reader().size() + 1);
	resume = resume.substr(0, resume.find(','));
	const std::size_t end = resume.find('_');
	const auto client = parse_address(resume.substr(0, end));
	const auto before = parse_cursor(resume.substr(end + 1));
	return client && before ? std::optional(Cursor{*client, *before}) : std::nullopt;
}

// Only the detail of a request affects a verdict.
std::string_view request_of(const Record &record)
{
	return record.kind == Kind::request ? std::string_view(record.detail) : std::string_view();
}

std::size_t json_bytes(std::string_view text)
{
	const auto is_escaped = [](unsigned char each) { return each < ' ' || each == '"' || each == '\\'; };
	return text.size() + 5 * std::ranges::count_if(text, is_escaped);
}

class Summer {
public:
	void start_client()
	{
		places_.clear();
	}

	void add(const Record &record)
	{
		const std::array<std::uint8_t, 8> fields{static_cast<std::uint8_t>(record.hostname_source),
							 static_cast<std::uint8_t>(record.kind),
							 static_cast<std::uint8_t>(record.verdict),
							 record.is_inbound,
							 record.is_aggregate,
							 record.protocol,
							 static_cast<std::uint8_t>(record.port >> 8),
							 static_cast<std::uint8_t>(record.port)};
		key_.assign(reinterpret_cast<const char *>(fields.data()), fields.size());
		key_.append(reinterpret_cast<const char *>(record.address.bytes().data()),
			    sizeof(Address::Bytes));
		key_.append(record.hostname).append(1, '\0').append(request_of(record));
		digest.earliest_ms = std::min(digest.earliest_ms, record.position.time_ms);
		const auto [place, is_new] = places_.try_emplace(key_, digest.sums.size());
		if (is_new) {
			digest.sums.push_back({record, 1});
			bytes += row_bytes + json_bytes(record.hostname) + json_bytes(request_of(record));
			return;
		}
		digest.sums[place->second].record.amounts += record.amounts;
		digest.sums[place->second].record_count++;
	}

	Digest digest{.reader = own_reader()};
	std::size_t bytes = 0;

private:
	std::string key_;
	boost::unordered_flat_map<std::string, std::size_t, std::hash<std::string>> places_;
};

boost::json::array row_of(const Digest::Sum &sum)
{
	const Record &record = sum.record;
	return {format_address(record.client),
		static_cast<int>(record.kind),
		static_cast<int>(record.verdict),
		record.is_inbound,
		record.is_aggregate,
		record.protocol,
		format_address(record.address),
		record.port,
		record.hostname,
		request_of(record),
		record.position.time_ms,
		record.amounts.count,
		sum.record_count,
		static_cast<int>(record.hostname_source)};
}

Digest::Sum sum_of(const boost::json::array &row)
{
	std::size_t column = 0;
	const auto next = [&]() -> const boost::json::value & { return row.at(column++); };
	Record record;
	record.client = parse_address(next().as_string()).value();
	record.kind = std::min(static_cast<Kind>(next().to_number<std::uint8_t>()), Kind::request);
	record.verdict = std::min(static_cast<Verdict>(next().to_number<std::uint8_t>()), Verdict::denied);
	record.is_inbound = next().as_bool();
	record.is_aggregate = next().as_bool();
	record.protocol = next().to_number<std::uint8_t>();
	record.address = parse_address(next().as_string()).value();
	record.port = next().to_number<std::uint16_t>();
	record.hostname = next().as_string();
	record.detail = next().as_string();
	record.position.time_ms = next().to_number<std::int64_t>();
	record.amounts.count = next().to_number<std::int64_t>();
	const auto record_count = next().to_number<std::int64_t>();
	if (column < row.size()) // An earlier release sends no source.
		record.hostname_source = std::min(static_cast<NameSource>(next().to_number<std::uint8_t>()),
						  NameSource::other_lookup);
	return {std::move(record), record_count};
}

} // namespace

Result<std::optional<Digest>> read_digest(Database &database, const Filter &period, std::string_view resume,
					  const Clock &clock, std::size_t limit_bytes)
{
	const std::optional<Cursor> cursor = own_cursor(resume);
	if (!resume.empty() && !cursor)
		return std::nullopt;
	Summer summer;
	Digest &digest = summer.digest;
	const Instant deadline = clock.now() + search_time;
	const auto goes_on = [&](const Address &client, const Position &before) {
		if (summer.bytes >= limit_bytes || clock.now() >= deadline)
			digest.token = text(own_reader(), '_', format_address(client), '_', before.time_ms,
					    '.', before.id);
		return digest.token.empty();
	};
	const auto take = [&](const Record &record) {
		summer.add(record);
		return goes_on(record.client, record.position);
	};
	Result<std::optional<Address>> client = cursor ? cursor->client : database.client_after(std::nullopt);
	for (Position before = cursor ? cursor->before : period.before; client && *client;
	     before = period.before) {
		summer.start_client();
		NW_TRY(database.scan({*client, period.since_ms, before}, take));
		if (!digest.token.empty() ||
		    !goes_on(**client, {})) // Many clients can have no record in the period.
			return std::move(digest);
		client = database.client_after(*client);
	}
	const auto note_older = [&](const Record &) {
		digest.has_older = true;
		return false;
	};
	return client
		.and_then([&](const auto &) {
			return database.scan({{}, 0, {period.since_ms}}, note_older);
		})
		.transform([&] { return std::optional(std::move(digest)); });
}

Result<boost::json::array> digest(Database &database, const Filter &period, std::string_view resume,
				  const Clock &clock)
{
	return read_digest(database, period, resume, clock, digest_limit_bytes)
		.transform([](const std::optional<Digest> &read) {
			boost::json::array items, rows;
			if (!read)
				return items;
			std::ranges::transform(read->sums, std::back_inserter(rows), row_of);
			items.emplace_back(boost::json::object{{"reader", read->reader},
							       {"token", read->token},
							       {"earliest_ms", read->earliest_ms},
							       {"has_older", read->has_older},
							       {"rows", std::move(rows)}});
			return items;
		});
}

Digest parse_digest(const boost::json::value &item)
{
	if (!item.as_object().contains("rows"))
		throw std::runtime_error("its release cannot replay the history");
	const auto text_at = [&](const char *key) { return std::string(item.at(key).as_string()); };
	Digest digest{{},
		      item.at("earliest_ms").to_number<std::int64_t>(),
		      text_at("token"),
		      item.at("has_older").as_bool(),
		      text_at("node"),
		      text_at("reader")};
	for (const boost::json::value &row : item.at("rows").as_array())
		digest.sums.push_back(sum_of(row.as_array()));
	return digest;
}

} // namespace neuwerk::history
