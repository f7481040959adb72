// Asks all members with one request, in which each finds its own position.
#include "features/changes/change_copier.h"

#include "base/address.h"
#include "base/json_fields.h"
#include "base/text.h"

namespace neuwerk::daemon {

ChangeCopier::ChangeCopier(ChangeTable &table, std::vector<std::shared_ptr<api::Peers>> peers)
    : table_(table), peers_(std::move(peers))
{
	thread_.start(period, [this] {
		while (fetch() && !is_stopping_) {
		}
	});
}

ChangeCopier::~ChangeCopier()
{
	is_stopping_ = true;
}

Result<boost::json::array> ChangeCopier::answer(ChangeTable &table, const std::string &node_id,
						std::string_view after)
{
	const std::size_t at = after.find(node_id + '.');
	const std::string_view rest =
		at == std::string_view::npos ? "0" : after.substr(at + node_id.size() + 1);
	auto items = table.list_after(static_cast<std::int64_t>(
		parse_number(rest.substr(0, rest.find(',')), INT64_MAX).value_or(0)));
	for (boost::json::value &item : items ? std::span(*items) : std::span<boost::json::value>()) {
		boost::json::object &entry = item.get_object();
		entry["position"] = text(node_id, '.', entry["number"].as_int64());
		entry.erase("number");
	}
	return items;
}

// An earlier release ignores `after`, and answers with its newest changes.
bool ChangeCopier::fetch()
{
	const api::Request request{.peer = "neuwerkd"};
	const api::Call call{.request = request, .subject = {.sub = "neuwerkd"}, .is_local = true};
	std::string query = "kind=change&after=,";
	for (const auto &[member, position] : positions_)
		query += position + ',';
	std::map<std::string, std::string> positions;
	bool has_more = false;
	for (const auto &peers : peers_)
		for (api::NodeReport &node :
		     peers->collect(call, {api::Report::Kind::changes, std::string(own_changes_path), query})
			     .value_or(std::vector<api::NodeReport>())) {
			std::string &position = positions[node.node_id] = positions_[node.node_id];
			for (boost::json::value &item : node.items) {
				boost::json::object *entry = item.if_object();
				const auto next =
					entry ? json_fields::text_member(*entry, "position") : std::nullopt;
				if (entry)
					entry->erase("position");
				if (!entry || !table_.add_copy(*entry))
					break;
				position = next.value_or("");
				has_more |= &item == &node.items.back() &&
					    node.items.size() == ChangeTable::copy_batch_count;
			}
		}
	positions_ = std::move(positions);
	return has_more;
}

} // namespace neuwerk::daemon
