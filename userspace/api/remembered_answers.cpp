// Answers as records, requests/<who and key>: the digest of the request and, sealed, what was answered.
#include "api/remembered_answers.h"

#include "api/handling/handling.h"
#include "base/error_cause.h"
#include "base/text.h"
#include "store/records/damaged.h"
#include "store/records/records.h"
#include "store/state/session.h"

#include <boost/json.hpp>

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view key_header = "idempotency-key";
constexpr std::string_view prefix = records::key::answers;

using Change = decltype(Route::change);

struct Name {
	std::string record; // the key of the record
	std::string digest; // of the request
};

Name name_of(const Call &call, std::string_view key)
{
	const Request &request = call.request;
	std::string asked = std::to_string(static_cast<int>(request.method));
	for (const std::string_view part :
	     {std::string_view(request.path), std::string_view(request.query),
	      request.header("content-type").value_or(""), request.header("if-match").value_or(""),
	      std::string_view(request.body)})
		asked += text('\0', part);
	return {text(prefix, crypto::to_hex(crypto::sha256(text(call.subject.sub, '\0', key)))),
		crypto::to_hex(crypto::sha256(asked))};
}

std::string to_json(const Response &response)
{
	json::array headers;
	for (const auto &[name, value] : response.headers)
		headers.push_back(json::array{name, value});
	return json::serialize(json::object{{"status", response.status},
					    {"content_type", response.content_type},
					    {"headers", std::move(headers)},
					    {"body", response.body}});
}

// Boost.JSON throws on what to_json() did not write.
Response response_of(const std::string &written)
{
	const json::value tree = json::parse(written, {}, {.allow_invalid_utf8 = true});
	Response response{.status = tree.at("status").to_number<int>(),
			  .body = std::string(tree.at("body").as_string()),
			  .content_type = std::string(tree.at("content_type").as_string())};
	for (const json::value &header : tree.at("headers").as_array())
		response.headers.emplace_back(header.at(0).as_string(), header.at(1).as_string());
	response.headers.emplace_back(repeated_header, "true");
	return response;
}

// The oldest answers that are one too many, or too old, were written before this time.
std::int64_t forgotten_before_ms(std::vector<state::Record> records, std::int64_t now_ms)
{
	std::ranges::sort(records, std::greater{}, &state::Record::changed_ms);
	std::size_t count = 0, bytes = 0;
	for (const state::Record &record : records) {
		bytes += record.value.size();
		if (++count > answer_memory_count || bytes > answer_memory_bytes)
			return std::max(record.changed_ms + 1, now_ms - answer_memory_ms);
	}
	return now_ms - answer_memory_ms;
}

// Safe from every thread.
class Answers {
public:
	explicit Answers(Services &services) : services_(services) {}
	[[nodiscard]] Response answer(const Change &change, const Call &call);

private:
	struct Known {
		std::uint64_t revision = 0; // of the record, also of one that is too old
		std::optional<Response> answer;
	};
	[[nodiscard]] Result<Known> look_up(const Name &name) const;
	[[nodiscard]] Known known_of(const Name &name, const state::Record &record) const;
	[[nodiscard]] Result<std::optional<Response>> attempt(const Change &change, const Call &call,
							      const Name &name);
	[[nodiscard]] std::vector<state::Operation> remember(const Name &name, const Known &before,
							     const std::string &answer);

	Services &services_;
	std::atomic<std::size_t> remembered_count_ = 0;
};

Answers::Known Answers::known_of(const Name &name, const state::Record &record) const
{
	Known known{.revision = record.revision, .answer = std::nullopt};
	if (record.changed_ms < services_.now_ms() - answer_memory_ms)
		return known;
	try {
		const json::value tree = json::parse(record.value);
		if (tree.at("request").as_string() != name.digest) {
			known.answer =
				error_response(422, "Idempotency-Key: it was used for another request: "
						    "take a new key for each");
			return known;
		}
		const std::string sealed(tree.at("sealed").as_string());
		if (sealed.empty()) // the handler knows its request
			return known;
		const auto opened = crypto::unseal(services_.sealing, sealed);
		known.answer =
			opened ? response_of(*opened)
			       : error_response(409, text("this request was done before, but its answer "
							  "cannot be opened: ",
							  opened.error().what));
	} catch (const std::exception &error) {
		known.answer = error_response(records::damaged(record.key, error.what()));
	}
	return known;
}

Result<Answers::Known> Answers::look_up(const Name &name) const
{
	const auto record = services_.store.get(name.record);
	if (!record)
		return std::unexpected(record.error());
	return *record ? known_of(name, **record) : Known{};
}

std::vector<state::Operation> Answers::remember(const Name &name, const Known &before,
						const std::string &answer)
{
	const std::string sealed = answer.empty() ? "" : crypto::seal(services_.sealing, answer);
	std::vector<state::Operation> operations{
		state::require(name.record, before.revision),
		state::put(name.record,
			   json::serialize(json::object{{"request", name.digest}, {"sealed", sealed}}))};
	if (remembered_count_++ % forget_period_count != 0)
		return operations;
	if (auto all = services_.store.list(prefix)) // without them, the next look forgets
		operations.insert(operations.begin(),
				  state::collect(std::string(prefix),
						 forgotten_before_ms(std::move(*all), services_.now_ms())));
	return operations;
}

// nullopt: others were faster, and nothing was written.
Result<std::optional<Response>> Answers::attempt(const Change &change, const Call &call, const Name &name)
{
	auto before = look_up(name);
	if (!before)
		return std::unexpected(before.error());
	if (before->answer)
		return std::move(before->answer);
	state::Transaction transaction(services_.store, call.subject.sub);
	Response response = change(call, transaction);
	if (response.status >= 400) {
		// What is in the way may be what the same request did, on another connection.
		auto now = look_up(name);
		return now && now->answer ? std::move(now->answer) : std::optional(std::move(response));
	}
	const bool is_done = transaction.is_empty(); // nothing to do, or another thread did it
	const bool is_kept = !is_done || response.body.size() <= late_answer_limit_bytes;
	const auto written = transaction.commit(remember(name, *before, is_kept ? to_json(response) : ""));
	if (is_done)
		return response;
	return state::unless_lost(written, std::move(response));
}

Response Answers::answer(const Change &change, const Call &call)
{
	const auto key = call.request.header(key_header);
	if (!key) {
		state::Session session(services_.store, call.subject.sub);
		return change(call, session);
	}
	if (key->empty() || key->size() > idempotency_key_limit_bytes)
		return error_response(400, text("Idempotency-Key: ", key->size(), " bytes, 1 to ",
						idempotency_key_limit_bytes, " are allowed"));
	// Whatever a leader before this one has done for the request is seen from here on.
	if (services_.cluster && !services_.cluster->confirm_leadership())
		return error_response(503, "leader unknown", ErrorCause::no_leader);
	const Name name = name_of(call, *key);
	auto answered =
		state::optimistically("what was asked for", [&] { return attempt(change, call, name); });
	return answered ? std::move(*answered) : error_response(answered.error());
}

bool changes_records(const Route &route)
{
	return route.method != Method::get && route.placement == Placement::leader && !route.quick &&
	       route.documentation.response_type == "application/json"; // not an archive
}

} // namespace

void remember_answers(Routes &routes, Services &services)
{
	const auto answers = std::make_shared<Answers>(services);
	for (Route &route : routes) {
		if (!route.change && !changes_records(route))
			continue;
		if (!route.change) // what changes them itself, and asks for request_name()
			route.change = [handle = std::move(route.handle)](
					       const Call &call, state::Session &) { return handle(call); };
		route.handle = [answers, change = std::exchange(route.change, nullptr),
				await_effect = route.await_effect](const Call &call) {
			Response response = answers->answer(change, call);
			if (await_effect)
				await_effect();
			return response;
		};
	}
}

std::string request_name(const Call &call)
{
	const auto key = call.request.header(key_header);
	if (!key)
		return {};
	const Name name = name_of(call, *key);
	return text(name.record.substr(prefix.size()), '-', name.digest);
}

} // namespace neuwerk::api
