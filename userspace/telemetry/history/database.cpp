// Keeps the records of each client together, so that a search for one client reads few pages.
#include "telemetry/history/database.h"

#include "base/text.h"
#include "telemetry/history/eviction.h"
#include "telemetry/history/rows.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::history {

namespace {

constexpr std::int64_t page_bytes = 4096, vacuumed_page_count = 256;
constexpr int shrink_limit_count = 8; // before one transaction

constexpr std::string_view schema = R"(
CREATE TABLE records (client BLOB, time_ms INTEGER, id INTEGER, kind INTEGER, verdict INTEGER, inbound INTEGER,
	aggregate INTEGER, protocol INTEGER, port INTEGER, count INTEGER, bytes_out INTEGER, bytes_in INTEGER,
	address BLOB, hostname TEXT, source_group TEXT, rule TEXT, detail TEXT, workload TEXT,
	PRIMARY KEY (client, time_ms, id)) WITHOUT ROWID;
CREATE INDEX records_by_time ON records (time_ms, id);
CREATE TABLE clients (address BLOB PRIMARY KEY, first_ms INTEGER, last_ms INTEGER, records INTEGER,
	source_group TEXT, workload TEXT) WITHOUT ROWID;
CREATE INDEX clients_by_age ON clients (first_ms);
CREATE TRIGGER count_added AFTER INSERT ON records BEGIN
	INSERT INTO clients VALUES (new.client, new.time_ms, new.time_ms, 1, new.source_group, new.workload)
	ON CONFLICT DO UPDATE SET records = records + 1, last_ms = max(last_ms, new.time_ms),
		source_group = iif(new.source_group IN ('', 'default', 'inbound'), source_group, new.source_group),
		workload = iif(new.aggregate, workload, new.workload);
END;
CREATE TRIGGER count_deleted AFTER DELETE ON records BEGIN
	UPDATE clients SET records = records - 1 WHERE address = old.client;
	DELETE FROM clients WHERE address = old.client AND records = 0;
END;)";
// Negative amounts can arrive for a record that has been evicted.
constexpr std::string_view upsert = R"(
INSERT INTO records VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, max(?10, 0), max(?11, 0), max(?12, 0), ?13, ?14, ?15, ?16, ?17, ?18)
ON CONFLICT DO UPDATE SET count = max(count + ?10, 0), bytes_out = max(bytes_out + ?11, 0), bytes_in = max(bytes_in + ?12, 0),
	protocol = max(protocol, ?8))";
constexpr std::string_view extend_client = "UPDATE clients SET last_ms = max(last_ms, ?2) WHERE address = ?1";
constexpr std::string_view erase_empty = R"(
DELETE FROM records WHERE client = ? AND time_ms = ? AND id = ? AND count + bytes_out + bytes_in = 0)";

// The column `protocol` has the source of the hostname in its second byte, and the span above that. Earlier
// releases ignore those bytes, and a further column would make their inserts fail after a downgrade.
constexpr int source_shift = 8, span_shift = 16;

// Earlier releases stored no source. Their queries and allowed requests never had an inferred name.
NameSource source_in(std::int64_t column, const Record &record)
{
	if (const auto number = static_cast<std::uint8_t>(column >> source_shift); number != 0)
		return number < telemetry::name_source_names.size() ? NameSource{number}
								    : NameSource::unknown;
	const bool is_observed = record.kind == Kind::dns ||
				 (record.kind == Kind::request && record.verdict == Verdict::allowed);
	return is_observed ? NameSource::observed : NameSource::unknown;
}

std::string_view blob_of(const Address &address)
{
	const auto bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	return {reinterpret_cast<const char *>(bytes.data()), bytes.size()};
}

Address address_in(std::string_view blob)
{
	Address::Bytes bytes = Address().bytes();
	if (blob.size() <= bytes.size())
		std::ranges::copy(blob, bytes.end() - blob.size());
	return Address(bytes);
}

Result<> insert(storage::Statement &statement, const Record &record)
{
	int column = 1;
	statement.bind(column++, blob_of(record.client));
	for (const std::int64_t number : std::initializer_list<std::int64_t>{
		     record.position.time_ms, record.position.id, static_cast<int>(record.kind),
		     static_cast<int>(record.verdict), record.is_inbound, record.is_aggregate,
		     record.protocol | static_cast<int>(record.hostname_source) << source_shift |
			     record.span_ms << span_shift,
		     record.port, record.amounts.count, record.amounts.bytes_out, record.amounts.bytes_in})
		statement.bind(column++, number);
	statement.bind(column++, blob_of(record.address));
	for (const std::string *text :
	     {&record.hostname, &record.group, &record.rule, &record.detail, &record.workload})
		statement.bind_text(column++, *text);
	return statement.run();
}

Result<> erase_if_empty(storage::Statement &statement, const Record &record)
{
	// All amounts are zero if a connection has moved to another record before this one was written.
	const auto [least, most] =
		std::minmax({record.amounts.count, record.amounts.bytes_out, record.amounts.bytes_in});
	if (least >= 0 && most > 0)
		return {};
	return statement.bind(1, blob_of(record.client))
		.bind(2, record.position.time_ms)
		.bind(3, record.position.id)
		.run();
}

// The trigger knows only the first event of a record.
Result<> note_last_seen(storage::Statement &statement, const Record &record)
{
	if (record.span_ms == 0)
		return {};
	return statement.bind(1, blob_of(record.client))
		.bind(2, record.position.time_ms + record.span_ms)
		.run();
}

// It reuses the strings of `record`.
void read_record(const storage::Statement &row, Record &record)
{
	int column = 0;
	const auto number = [&] { return row.integer(column++); };
	record.client = address_in(row.bytes(column++));
	record.position = {number(), number()};
	record.kind = std::min(static_cast<Kind>(number()), Kind::request);
	record.verdict = std::min(static_cast<Verdict>(number()), Verdict::denied);
	record.is_inbound = number() != 0;
	record.is_aggregate = number() != 0;
	const std::int64_t protocol_and_source = number();
	record.protocol = static_cast<std::uint8_t>(protocol_and_source);
	record.hostname_source = source_in(protocol_and_source, record);
	record.span_ms = protocol_and_source >> span_shift;
	record.port = static_cast<std::uint16_t>(number());
	record.amounts = {number(), number(), number()};
	record.address = address_in(row.bytes(column++));
	for (std::string *text :
	     {&record.hostname, &record.group, &record.rule, &record.detail, &record.workload})
		*text = row.bytes(column++);
}

} // namespace

Result<Database> Database::open(const std::string &path, std::int64_t limit_bytes)
{
	Database opened;
	opened.limit_pages_ = (limit_bytes - wal_room_bytes) / page_bytes;
	storage::Database &database = opened.database_;
	return storage::Database::open({.path = path,
					.durability = storage::Durability::checkpoints,
					.auto_checkpoint_pages = 500})
		.and_then([&](storage::Database &&file) {
			database = std::move(file);
			return database.format("history", history_format, history_format);
		})
		.and_then([&](std::int64_t format) {
			return format > 0
				       ? Result<>()
				       : database.execute(text(
						 "PRAGMA auto_vacuum = INCREMENTAL; VACUUM; BEGIN;", schema,
						 "PRAGMA user_version = ", history_format, "; COMMIT"));
		})
		.transform([&] { return std::move(opened); });
}

Result<> Database::write(std::span<const Record> records, std::int64_t now_ms)
{
	auto statement = database_.prepare(upsert), erase = database_.prepare(erase_empty),
	     extend = database_.prepare(extend_client);
	Result<> done = (!statement ? statement : erase ? extend : erase).transform([](const auto &) {});
	const auto insert_some = [&] {
		for (int count = 0; done && count < transaction_row_count && !records.empty();
		     count++, records = records.subspan(1))
			done = insert(*statement, records.front())
				       .and_then([&] { return note_last_seen(*extend, records.front()); })
				       .and_then([&] { return erase_if_empty(*erase, records.front()); });
		return done;
	};
	while (done && !records.empty()) {
		Result<bool> is_full = true;
		for (int count = 0; is_full.value_or(false) && count < shrink_limit_count; count++)
			is_full = shrink(now_ms);
		done = is_full.and_then([&](bool) { return in_transaction(database_, insert_some); });
	}
	return done;
}

Result<bool> Database::expire(std::int64_t now_ms, std::int64_t age_limit_ms)
{
	std::int64_t count = 0;
	return for_each_row(
		       database_.prepare(text("DELETE FROM records WHERE (client, time_ms, id) IN (SELECT "
					      "client, time_ms, id FROM records WHERE time_ms < ",
					      now_ms - age_limit_ms, " LIMIT ", transaction_row_count,
					      ") RETURNING 1")),
		       [&](const auto &) { return ++count > 0; })
		.transform([&] { return count == transaction_row_count; });
}

Result<bool> Database::shrink(std::int64_t now_ms)
{
	const auto pages = database_.pragma("page_count"), free_pages = database_.pragma("freelist_count");
	if (!pages || !free_pages)
		return std::unexpected((pages ? free_pages : pages).error());
	if (*pages <= limit_pages_)
		return false;
	return (*free_pages > 0
			? database_.execute(text("PRAGMA incremental_vacuum(",
						 std::min(*pages - limit_pages_, vacuumed_page_count), ')'))
			: evict(database_, now_ms))
		.transform([] { return true; });
}

Result<> Database::scan(const Scan &range, const std::function<bool(const Record &)> &visit)
{
	auto statement = database_.prepare(
		text("SELECT * FROM records WHERE ", range.client ? "client = ?4 AND " : "",
		     "time_ms >= ?1 AND (time_ms, id) < (?2, ?3) ORDER BY time_ms DESC, id DESC"));
	if (statement)
		statement->bind(1, range.since_ms).bind(2, range.before.time_ms).bind(3, range.before.id);
	if (statement && range.client)
		statement->bind(4, blob_of(*range.client));
	Record record;
	return for_each_row(std::move(statement), [&](const storage::Statement &row) {
		read_record(row, record);
		return visit(record);
	});
}

Result<std::vector<Client>> Database::clients(Order order, std::size_t limit)
{
	auto statement = database_.prepare(
		text("SELECT * FROM clients WHERE address != x'00000000' ORDER BY ",
		     order == Order::first_seen ? "first_ms" : "last_ms DESC", " LIMIT ", limit));
	std::vector<Client> found;
	const auto add = [&](const storage::Statement &row) {
		found.push_back({address_in(row.bytes(0)), row.integer(1), row.integer(2), row.integer(3),
				 std::string(row.bytes(4)), std::string(row.bytes(5))});
		return true;
	};
	return for_each_row(std::move(statement), add).transform([&] { return std::move(found); });
}

Result<std::optional<Address>> Database::client_after(const std::optional<Address> &client)
{
	auto statement = database_.prepare("SELECT address FROM clients WHERE address > ? ORDER BY address");
	if (statement)
		statement->bind(1, client ? blob_of(*client) : std::string_view("\0", 1));
	std::optional<Address> next;
	const auto take = [&](const storage::Statement &row) {
		next = address_in(row.bytes(0));
		return false;
	};
	return for_each_row(std::move(statement), take).transform([&] { return next; });
}

} // namespace neuwerk::history
