// Stores each version in one record, and each part of its content in another.
#include "controller/modes/leaderless/store/projection.h"

#include "base/text.h"
#include "store/records/records.h"

namespace neuwerk::leaderless {

namespace {

std::string content_prefix(Id version)
{
	return text(records::key::leaderless_contents, version, '/');
}

} // namespace

Result<Content> read_content(const state::Store &store, Id version)
{
	const std::string prefix = content_prefix(version);
	return store.list(prefix).transform([&](std::vector<state::Record> &&parts) {
		Content content;
		for (state::Record &part : parts)
			content[part.key.substr(prefix.size())] = std::move(part.value);
		return content;
	});
}

template <typename Value>
Value Projection::checked(Result<Value> result)
{
	if (!result)
		outcome_ = std::unexpected(result.error());
	return std::move(result).value_or(Value());
}

Projection::Projection(const state::Store &store, const Commit &commit, Operations first)
    : store_(store), operations_(std::move(first))
{
	for (const Id id : commit.removed) {
		add(state::erase(text(records::key::leaderless_versions, id)));
		add(state::collect(content_prefix(id), INT64_MAX));
	}
	for (const auto &[version, content] : commit.added) {
		added_[version.id] = &content;
		add(state::put(text(records::key::leaderless_versions, version.id), encode(version)));
		for (const auto &[key, value] : content)
			add(state::put(content_prefix(version.id) + key, value));
	}
}

Content Projection::content(Id version)
{
	return added_.contains(version) ? *added_[version] : checked(read_content(store_, version));
}

std::string Projection::part(Id version, const std::string &key)
{
	if (added_.contains(version))
		return added_[version]->contains(key) ? added_[version]->at(key) : "";
	return checked(store_.get(content_prefix(version) + key)).value_or(state::Record()).value;
}

std::vector<state::Record> Projection::list(std::string_view prefix)
{
	return checked(store_.list(prefix));
}

bool Projection::set(std::string_view key, std::optional<std::string> value)
{
	if (const auto stored = checked(store_.get(key)); stored ? stored->value == value : !value)
		return false;
	add(value ? state::put(std::string(key), std::move(*value)) : state::erase(std::string(key)));
	return true;
}

void Projection::add(state::Operation operation)
{
	operations_.push_back(std::move(operation));
}

Result<Operations> Projection::finish()
{
	return outcome_.transform([this] { return std::move(operations_); });
}

} // namespace neuwerk::leaderless
