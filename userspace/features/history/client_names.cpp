// Stores labels as replicated records, and sends PTR queries.
#include "features/history/client_names.h"

#include "base/printable.h"
#include "base/resolver/resolver.h"
#include "base/spelling.h"
#include "features/dns/dns_config.h"
#include "store/records/records.h"
#include "base/address.h"
#include "telemetry/history/words.h"

#include <bit>

namespace neuwerk::daemon {

namespace {

std::vector<Address> clients_where(const state::Store &store, const auto &matches)
{
	const std::string_view prefix = records::key::client_labels;
	std::vector<Address> clients;
	for (const state::Record &record : store.list(prefix).value_or(std::vector<state::Record>()))
		if (const auto client = parse_address(record.key.substr(prefix.size()));
		    client && matches(history::folded(record.value)))
			clients.push_back(*client);
	std::ranges::sort(clients);
	return clients;
}

} // namespace

std::vector<Address> clients_labelled(const state::Store &store, const std::string &label)
{
	const std::string wanted = history::folded(std::string(trimmed(label)));
	return clients_where(store, [&](const std::string &each) { return each == wanted; });
}

std::vector<Address> clients_with_word(const state::Store &store, const std::string &word)
{
	const std::string wanted = history::folded(word);
	return clients_where(store, [&](const std::string &each) { return each.contains(wanted); });
}

Result<Address> client_named(const state::Store &store, const std::string &name)
{
	Result<Address> address = parse_address(name);
	if (address)
		return address;
	const std::vector<Address> clients = clients_labelled(store, name);
	if (clients.empty())
		return fail(ErrorKind::invalid_argument,
			    address.error().what + ", and no client has this label");
	if (clients.size() > 1)
		return fail(ErrorKind::invalid_argument,
			    text(clients.size(), " clients have the label '", printable(name), "', such as ",
				 format_address(clients[0]), " and ", format_address(clients[1]),
				 ": give an address"));
	return clients.front();
}

std::string label_of(const state::Store &store, std::string_view address)
{
	const auto record = store.get(text(records::key::client_labels, address)).value_or(std::nullopt);
	return record ? record->value : "";
}

Result<> set_label(state::Session &session, const Address &client, std::string_view label)
{
	if (label.size() > label_limit_bytes || printable(label) != label)
		return fail(ErrorKind::invalid_argument,
			    text("label: expected one line of at most ", label_limit_bytes, " bytes"));
	const std::string key = text(records::key::client_labels, format_address(client));
	const auto all = session.list(records::key::client_labels);
	if (all && !label.empty() && all->size() >= label_limit_count &&
	    std::ranges::count(*all, key, &state::Record::key) == 0)
		return fail(ErrorKind::resource_exhausted,
			    text("label: ", label_limit_count, " clients have one: remove some"));
	return session.write({label.empty() ? state::erase(key) : state::put(key, std::string(label))})
		.transform([](state::Index) {});
}

std::string reverse_name_of(const Config &config, const Address &client)
{
	constexpr std::string_view digits = "0123456789abcdef";
	std::string name = client.is_ipv4() ? "in-addr.arpa" : "ip6.arpa";
	for (const unsigned byte : std::span(client.bytes()).last(client.bit_count() / 8))
		name.insert(0, client.is_ipv4() ? text(byte, '.')
						: text(digits[byte % 16], '.', digits[byte / 16], '.'));
	const names::Settings &proxy = config.of<DnsConfig>().proxy;
	resolver::Resolver resolver{.attempt_timeout = std::chrono::milliseconds(300)};
	if (!proxy.upstreams.empty()) {
		const auto first = static_cast<std::size_t>(std::countr_zero(proxy.upstreams_for(name)));
		if (first >= proxy.upstreams.size() || !proxy.upstreams[first].tls_name.empty())
			return "";
		resolver.server = proxy.upstreams[first].endpoint;
	}
	const auto found = resolver.names_of(client);
	return found ? printable(found->front()) : "";
}

} // namespace neuwerk::daemon
