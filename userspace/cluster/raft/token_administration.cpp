// Bootstrap tokens as operators rotate them: list, reseal, drop (spec/cluster.md §3.3 "Sealing").
#include "cluster/raft/administration.h"

#include "base/json_fields.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "store/records/records.h"

#include <boost/json.hpp>

#include <algorithm>
#include <iterator>

namespace neuwerk::cluster {

namespace {

namespace json = boost::json;

Result<> append(std::vector<state::Record> &records, const state::Store &store, std::string_view prefix)
{
	auto found = store.list(prefix);
	if (!found)
		return std::unexpected(std::move(found.error()));
	std::ranges::move(*found, std::back_inserter(records));
	return {};
}

json::object row(std::string_view kid, bool is_current, bool is_valid, bool is_sealed)
{
	return {{"kid", kid}, {"current", is_current}, {"valid", is_valid}, {"sealed", is_sealed}};
}

Error changed_meanwhile(Error error)
{
	if (error.kind == ErrorKind::conflict)
		error.what =
			text("bootstrap tokens: ", error.what, ": another request changed them: try again");
	return error;
}

} // namespace

Result<std::string> Administration::token_list() const
{
	const auto tokens = parts_.tokens();
	const auto copies = parts_.store.list(key::token_root_keys);
	if (!tokens || !copies)
		return std::unexpected(tokens ? copies.error() : tokens.error());
	const std::int64_t now_ms = parts_.now_ms();
	const auto current = tokens->current(now_ms);
	json::array rows;
	for (const BootstrapToken &token : tokens->tokens) {
		const auto copy = std::ranges::find(*copies, text(key::token_root_keys, token.kid),
						    &state::Record::key);
		rows.push_back(row(token.kid, current && current->kid == token.kid, token.is_valid_at(now_ms),
				   copy != copies->end() && root_key_of_token(token, copy->value)));
	}
	for (const state::Record &copy : *copies) // kids that the file does not hold any more
		if (const std::string kid = copy.key.substr(key::token_root_keys.size()); !tokens->find(kid))
			rows.push_back(row(kid, false, false, true));
	return json::serialize(json::object{{"tokens", std::move(rows)}});
}

Result<std::string> Administration::token_reseal(const std::string &actor)
{
	if (const auto applied = parts_.store.read_barrier(); !applied)
		return std::unexpected(applied.error());
	const auto tokens = parts_.tokens();
	if (!tokens)
		return std::unexpected(tokens.error());
	const auto root = parts_.root_key();
	if (!root)
		return std::unexpected(root.error());
	const auto copies = parts_.store.list(key::token_root_keys);
	if (!copies)
		return std::unexpected(copies.error());
	Reseal plan = plan_reseal(*root, *tokens, *copies);
	if (!plan.operations.empty()) {
		if (const auto written = parts_.store.write({std::move(plan.operations), actor}); !written)
			return std::unexpected(changed_meanwhile(written.error()));
		log::info(text("bootstrap tokens: ", plan.sealed_kids.size(), " resealed by ", actor));
	}
	return json_fields::Writer().set("sealed", plan.sealed_kids).set("kept", plan.kept_kids).json();
}

Result<std::string> Administration::token_drop(const std::string &kid, const std::string &actor)
{
	if (const auto applied = parts_.store.read_barrier(); !applied)
		return std::unexpected(applied.error());
	const auto tokens = parts_.tokens();
	if (!tokens)
		return std::unexpected(tokens.error());
	std::vector<state::Record> records;
	if (auto found = append(records, parts_.store, key::token_root_keys); !found)
		return std::unexpected(std::move(found.error()));
	for (const records::Kind &kind : records::kinds)
		if (auto found = kind.form == records::Form::envelope
					 ? append(records, parts_.store, kind.key)
					 : Result<>();
		    !found)
			return std::unexpected(std::move(found.error()));
	auto plan = plan_drop(*tokens, kid, records, parts_.now_ms());
	if (!plan)
		return std::unexpected(std::move(plan.error()));
	if (const auto written = parts_.store.write({std::move(*plan), actor}); !written)
		return std::unexpected(changed_meanwhile(written.error()));
	log::info(text("bootstrap tokens: kid '", kid, "' dropped by ", actor));
	return json_fields::Writer().set("dropped", kid).json();
}

} // namespace neuwerk::cluster
