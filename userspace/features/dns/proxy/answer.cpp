// Reads and writes records with ldns, which no other file uses.
#include "features/dns/proxy/answer.h"

#include "base/spelling.h"

#include <algorithm>
#include <memory>

#include <stdbool.h> // or ldns defines bool itself
#include <ldns/ldns.h>

namespace neuwerk::names {

namespace {

using Record = std::unique_ptr<ldns_rr, void (*)(ldns_rr *)>;
using Name = std::unique_ptr<ldns_rdf, void (*)(ldns_rdf *)>;

constexpr std::size_t chain_limit_count = 16, record_limit_count = 1024, message_limit_bytes = 65'000;
constexpr std::size_t question_pointer = 0xc000 | header_bytes;                          // a compressed name
enum ServiceKey : std::uint8_t { mandatory = 0, ipv4_hint = 4, ech = 5, ipv6_hint = 6 }; // RFC 9460 §14.3.2

const std::uint8_t *octets(std::string_view bytes)
{
	return reinterpret_cast<const std::uint8_t *>(bytes.data());
}

std::string_view bytes_of(const ldns_rr *record, std::size_t field)
{
	const ldns_rdf *found = ldns_rr_rdf(record, field);
	return found ? std::string_view(reinterpret_cast<const char *>(ldns_rdf_data(found)),
					ldns_rdf_size(found))
		     : std::string_view();
}

// Iterates over key-length-value items, as in EDNS options and SVCB parameters.
template <typename Take>
void for_each_option(std::string_view options, const Take &take)
{
	while (options.size() >= 4 && options.size() >= 4U + number_at(options, 2)) {
		const std::string_view value = options.substr(4, number_at(options, 2));
		take(number_at(options, 0), value);
		options.remove_prefix(4 + value.size());
	}
}

// Returns whether anything was removed.
bool strip_parameters(ldns_rr *record, bool strips_ech)
{
	const auto goes = [&](std::uint16_t key) {
		return key == ipv4_hint || key == ipv6_hint || (strips_ech && key == ech);
	};
	const std::string_view before = bytes_of(record, 2);
	std::string kept;
	for_each_option(before, [&](std::uint16_t key, std::string_view value) {
		std::string keys;
		for (std::size_t at = 0; key == mandatory && at + 1 < value.size(); at += 2)
			if (!goes(number_at(value, at)))
				keys += value.substr(at, 2);
		if (goes(key) || (key == mandatory && keys.empty()))
			return;
		value = key == mandatory ? keys : value;
		add_numbers(kept, {key, static_cast<std::uint32_t>(value.size())});
		kept += value;
	});
	if (kept.size() == before.size())
		return false;
	ldns_rdf_deep_free(ldns_rr_pop_rdf(record));
	if (!kept.empty())
		ldns_rr_push_rdf(record,
				 ldns_rdf_new_frm_data(LDNS_RDF_TYPE_UNKNOWN, kept.size(), kept.data()));
	return true;
}

// One message, with its names compressed.
class Writer {
public:
	Writer() : buffer_(ldns_buffer_new(LDNS_MIN_BUFLEN), ldns_buffer_free)
	{
		ldns_rbtree_init(&names_, [](const void *a, const void *b) {
			return ldns_dname_compare(static_cast<const ldns_rdf *>(a),
						  static_cast<const ldns_rdf *>(b));
		});
	}
	~Writer()
	{
		ldns_traverse_postorder(
			&names_,
			[](ldns_rbnode_t *node, void *) {
				ldns_rdf_deep_free(static_cast<ldns_rdf *>(const_cast<void *>(node->key)));
				LDNS_FREE(node);
			},
			nullptr);
	}
	Writer(const Writer &) = delete;

	void begin(std::string_view head, const ldns_rdf *name)
	{
		name_ = name;
		ldns_buffer_write(buffer_.get(), head.data(), head.size());
	}
	// Returns the offset of the record's TTL.
	std::size_t add(const ldns_rr *record)
	{
		const std::size_t begin = ldns_buffer_position(buffer_.get());
		if (names_.count == 0)
			index_question();
		ldns_rr2buffer_wire_compress(buffer_.get(), record, LDNS_SECTION_ANSWER, &names_);
		const std::string_view written = bytes();
		std::size_t at = begin;
		while (at < written.size() && written[at] != 0 && (written[at] & 0xc0) == 0)
			at += static_cast<std::size_t>(written[at]) + 1;
		return at + (at < written.size() && written[at] != 0 ? 2 : 1) + 4;
	}
	[[nodiscard]] std::string_view bytes() const
	{
		return {reinterpret_cast<const char *>(ldns_buffer_begin(buffer_.get())),
			ldns_buffer_position(buffer_.get())};
	}

private:
	// Names then point into the question, so they take the client's letter case.
	void index_question()
	{
		const std::size_t end = ldns_buffer_position(buffer_.get());
		ldns_buffer_set_position(buffer_.get(), header_bytes);
		ldns_dname2buffer_wire_compress(buffer_.get(), name_, &names_);
		ldns_buffer_set_position(buffer_.get(), end);
	}

	std::unique_ptr<ldns_buffer, void (*)(ldns_buffer *)> buffer_;
	ldns_rbtree_t names_{};
	const ldns_rdf *name_ = nullptr;
};

using Chain = std::vector<const ldns_rdf *>;

std::uint32_t clamp_ttl(std::uint32_t ttl_s)
{
	return ttl_s >> 31 ? 0 : std::min(ttl_s, ttl_limit_s); // RFC 2181 §8
}

std::uint32_t ttl_of(const ldns_rr *record)
{
	return clamp_ttl(ldns_rr_ttl(record));
}

Chain chain_of(const ldns_rdf *name, const std::vector<Record> &answers, std::vector<Alias> &aliases)
{
	Chain chain{name};
	while (chain.size() <= chain_limit_count) {
		const auto alias = std::ranges::find_if(answers, [&](const Record &each) {
			return ldns_rr_get_type(each.get()) == LDNS_RR_TYPE_CNAME &&
			       ldns_rr_rd_count(each.get()) == 1 &&
			       ldns_dname_compare(ldns_rr_owner(each.get()), chain.back()) == 0;
		});
		if (alias == answers.end())
			break;
		chain.push_back(ldns_rr_rdf(alias->get(), 0));
		std::string target;
		spell(bytes_of(alias->get(), 0), target);
		if (!target.empty())
			aliases.push_back({lower(target), ttl_of(alias->get())});
	}
	return chain;
}

bool is_on(const Chain &chain, const ldns_rr *record)
{
	const ldns_rr_type kind = ldns_rr_get_type(record);
	const bool may_stand_above = kind == LDNS_RR_TYPE_DNAME || kind == LDNS_RR_TYPE_RRSIG;
	return std::ranges::any_of(chain, [&](const ldns_rdf *name) {
		return ldns_dname_compare(name, ldns_rr_owner(record)) == 0 ||
		       (may_stand_above && ldns_dname_is_subdomain(name, ldns_rr_owner(record)));
	});
}

// Returns false for a protected address. `bytes` has 4 or 16 bytes.
bool add_address(std::string_view bytes, std::uint32_t ttl_s, const Filter &filter, Answer &answer)
{
	Address::Bytes wide = Address().bytes();
	std::ranges::copy_backward(bytes, wide.end());
	const Address address(wide);
	if (std::ranges::any_of(filter.protected_networks,
				[&](const Network &each) { return each.contains(address); })) {
		answer.protected_address = address;
		return false;
	}
	answer.addresses.push_back(address);
	answer.address_ttl_s = std::max(answer.address_ttl_s, ttl_s);
	return true;
}

// Returns whether a client may receive the record.
bool take_address(const ldns_rr *record, const Filter &filter, Answer &answer)
{
	const std::string_view bytes = bytes_of(record, 0);
	const bool is_ipv4 = ldns_rr_get_type(record) == LDNS_RR_TYPE_A;
	if (bytes.size() != (is_ipv4 ? 4 : 16) || ldns_rr_get_class(record) != LDNS_RR_CLASS_IN)
		return false;
	return add_address(bytes, ttl_of(record), filter, answer);
}

void note_domain_alias(const ldns_rr *record, Answer &answer)
{
	const ldns_rdf *owner = ldns_rr_owner(record);
	DomainAlias alias{.ttl_s = ttl_of(record)};
	spell({reinterpret_cast<const char *>(ldns_rdf_data(owner)), ldns_rdf_size(owner)}, alias.owner);
	spell(bytes_of(record, 0), alias.target);
	if (!alias.owner.empty() && !alias.target.empty())
		answer.domain_aliases.push_back(std::move(alias));
}

// Returns whether the answers are unchanged.
bool filter_answers(std::vector<Record> &answers, const ldns_rdf *name, unsigned asked_type,
		    const Filter &filter, Answer &answer)
{
	const Chain chain = chain_of(name, answers, answer.aliases);
	const bool has_dname = std::ranges::any_of(answers, [](const Record &each) {
		return ldns_rr_get_type(each.get()) == LDNS_RR_TYPE_DNAME;
	});
	bool is_whole = true;
	std::vector<Record> kept;
	for (Record &record : answers) {
		const ldns_rr_type kind = ldns_rr_get_type(record.get());
		const bool is_address = kind == LDNS_RR_TYPE_A || kind == LDNS_RR_TYPE_AAAA;
		const bool is_asked = kind == (asked_type == LDNS_RR_TYPE_ANY ? type::a : asked_type);
		if (!is_on(chain, record.get()) || kind == LDNS_RR_TYPE_OPT ||
		    (is_address &&
		     (!is_asked || answer.rcode != Rcode::ok || !take_address(record.get(), filter, answer))))
			continue;
		if (kind == LDNS_RR_TYPE_SVCB || kind == LDNS_RR_TYPE_HTTPS)
			is_whole &= !strip_parameters(record.get(), filter.strips_ech);
		if (has_dname) // The upstream has derived these names from the randomised question.
			ldns_rr2canonical(record.get());
		if (kind == LDNS_RR_TYPE_DNAME && ldns_rr_rd_count(record.get()) == 1)
			note_domain_alias(record.get(), answer);
		kept.push_back(std::move(record));
	}
	is_whole &= kept.size() == answers.size();
	answers = std::move(kept);
	return is_whole;
}

void read_opt(const ldns_rr *opt, Answer &answer)
{
	if (ldns_rr_ttl(opt) >> 24) // an extended rcode is about us, not about the client's question
		answer.rcode = Rcode::servfail;
	for_each_option(bytes_of(opt, 0), [&](std::uint16_t key, std::string_view value) {
		if (key == extended_error_option && value.size() >= 2 && !answer.error)
			answer.error = {number_at(value, 0), std::string(value.substr(2, 128))};
	});
}

// A negative answer is cached for the TTL of its SOA, and not at all without one (RFC 2308 §5).
std::uint32_t lifetime_of(std::vector<Record> &answers, std::vector<Record> &authorities, Rcode rcode)
{
	bool is_bounded = !answers.empty() && rcode == Rcode::ok;
	std::uint32_t lifetime_s = ttl_limit_s;
	for (const auto *section : {&answers, &authorities})
		for (const Record &record : *section) {
			std::uint32_t ttl_s = ttl_of(record.get());
			if (section == &authorities && ldns_rr_get_type(record.get()) == LDNS_RR_TYPE_SOA &&
			    ldns_rr_rd_count(record.get()) == 7) {
				ttl_s = std::min(ttl_s, ldns_rdf2native_int32(ldns_rr_rdf(record.get(), 6)));
				is_bounded = true;
			}
			ldns_rr_set_ttl(record.get(), ttl_s);
			lifetime_s = std::min(lifetime_s, ttl_s);
		}
	return is_bounded && (rcode == Rcode::ok || rcode == Rcode::nxdomain) ? lifetime_s : 0;
}

using Sections = std::array<std::vector<Record>, 3>;

std::optional<Sections> read_records(std::string_view message, std::size_t position)
{
	Sections sections;
	for (std::size_t section = 0; section < sections.size(); section++) {
		const std::uint16_t count = number_at(message, 6 + 2 * section);
		if (count > record_limit_count)
			return std::nullopt;
		for (std::uint16_t i = 0; i < count; i++) {
			ldns_rr *record = nullptr;
			if (ldns_wire2rr(&record, octets(message), message.size(), &position,
					 LDNS_SECTION_ANSWER) != LDNS_STATUS_OK)
				return std::nullopt;
			sections.at(section).emplace_back(record, ldns_rr_free);
		}
	}
	return sections;
}

Name name_of(const std::string &question)
{
	return {ldns_dname_new_frm_data(static_cast<std::uint16_t>(question.size() - 4), question.data()),
		ldns_rdf_deep_free};
}

std::optional<Answer> answer_of(const std::string &question, std::uint16_t flags, Sections sections,
				const Filter &filter)
{
	auto &[answers, authorities, additionals] = sections;
	const Name name = name_of(question);
	Answer answer;
	answer.rcode = static_cast<Rcode>(flags & flag::rcode);
	for (const Record &record : additionals)
		if (ldns_rr_get_type(record.get()) == LDNS_RR_TYPE_OPT)
			read_opt(record.get(), answer);
	const bool is_whole =
		filter_answers(answers, name.get(), number_at(question, question.size() - 4), filter, answer);
	std::erase_if(authorities, [](const Record &record) {
		unsigned kind = ldns_rr_get_type(record.get());
		if (kind == LDNS_RR_TYPE_RRSIG && bytes_of(record.get(), 0).size() == 2)
			kind = number_at(bytes_of(record.get(), 0), 0); // the type that it covers
		return kind != LDNS_RR_TYPE_SOA && kind != LDNS_RR_TYPE_NSEC && kind != LDNS_RR_TYPE_NSEC3;
	});
	answer.lifetime_s = lifetime_of(answers, authorities, answer.rcode);
	const unsigned authentic = is_whole ? flags & flag::authentic : 0;
	std::string head;
	add_numbers(head, {0,
			   flag::response | flag::recursion_available | authentic |
				   static_cast<unsigned>(answer.rcode),
			   1, static_cast<std::uint32_t>(answers.size()),
			   static_cast<std::uint32_t>(authorities.size()), 0});
	Writer writer;
	writer.begin(head + question, name.get());
	for (const auto *section : {&answers, &authorities})
		for (const Record &record : *section) {
			const std::size_t offset = writer.add(record.get());
			if (writer.bytes().size() > message_limit_bytes || offset + 4 > writer.bytes().size())
				return std::nullopt;
			answer.ttl_offsets.push_back(static_cast<std::uint16_t>(offset));
		}
	answer.message = writer.bytes();
	return answer;
}

// Whether the message ends at `position`, or has only an OPT record without options and errors after it.
bool ends_with_plain_opt(std::string_view message, std::size_t position)
{
	const std::string_view rest = message.substr(position);
	if (number_at(message, 10) != 1)
		return number_at(message, 10) == 0 && rest.empty();
	return rest.size() == opt_bytes && rest[0] == 0 && number_at(rest, 1) == type::opt && rest[5] == 0 &&
	       number_at(rest, 9) == 0;
}

// The fast path for an answer that has only unprotected addresses of the question's own name. It avoids the
// allocations of ldns. Returns nullopt for every other answer.
std::optional<Answer> read_plain_addresses(std::string_view message, const std::string &question,
					   const Filter &filter)
{
	constexpr std::size_t ttl_offset = 6, length_offset = 10, data_offset = 12;
	const unsigned kind = number_at(question, question.size() - 4), flags = number_at(message, 2);
	const std::size_t address_bytes = kind == type::a ? 4 : 16,
			  record_bytes = data_offset + address_bytes;
	const std::size_t count = number_at(message, 6), begin = header_bytes + question.size(),
			  end = begin + count * record_bytes;
	if ((kind != type::a && kind != type::aaaa) || (flags & flag::rcode) != 0 || count == 0 ||
	    count > record_limit_count || number_at(message, 8) != 0 || end > message.size() ||
	    !ends_with_plain_opt(message, end))
		return std::nullopt;
	Answer answer{.message = std::string(message.substr(0, end)), .lifetime_s = ttl_limit_s};
	for (std::size_t at = begin; at < end; at += record_bytes) {
		const std::string_view record = message.substr(at, record_bytes);
		const std::uint32_t ttl_s = clamp_ttl(std::uint32_t{number_at(record, ttl_offset)} << 16 |
						      number_at(record, ttl_offset + 2));
		if (number_at(record, 0) != question_pointer || number_at(record, 2) != kind ||
		    number_at(record, 4) != class_internet ||
		    number_at(record, length_offset) != address_bytes ||
		    !add_address(record.substr(data_offset), ttl_s, filter, answer))
			return std::nullopt;
		set_number(answer.message, at + ttl_offset, 0);
		set_number(answer.message, at + ttl_offset + 2, ttl_s);
		answer.ttl_offsets.push_back(static_cast<std::uint16_t>(at + ttl_offset));
		answer.lifetime_s = std::min(answer.lifetime_s, ttl_s);
	}
	set_number(answer.message, 0, 0);
	set_number(answer.message, 2, flag::response | flag::recursion_available | (flags & flag::authentic));
	set_number(answer.message, 10, 0);
	std::ranges::copy(question, answer.message.begin() + header_bytes);
	return answer;
}

} // namespace

std::optional<Answer> read_answer(std::string_view message, const Filter &filter)
{
	if (number_at(message, 4) != 1)
		return std::nullopt;
	std::string question(question_of(message));
	fold(question);
	if (auto plain = read_plain_addresses(message, question, filter))
		return plain;
	// Compressed names point into the question, whose letter case the proxy has randomised.
	const std::string folded = std::string(message).replace(header_bytes, question.size(), question);
	auto sections = read_records(folded, header_bytes + question.size());
	return sections ? answer_of(question, number_at(message, 2), std::move(*sections), filter)
			: std::nullopt;
}

std::optional<Answer> join_answers(const Answer &first, std::size_t alias_count, const Answer &rest,
				   const Filter &filter)
{
	const std::string question(question_of(first.message));
	auto head = read_records(first.message, header_bytes + question.size());
	auto tail = read_records(rest.message, header_bytes + question_of(rest.message).size());
	if (!head || !tail)
		return std::nullopt;
	std::vector<Record> &all = head->front(), joined;
	const Name name = name_of(question);
	std::vector<Alias> aliases;
	Chain chain = chain_of(name.get(), all, aliases);
	chain.resize(std::min(chain.size(), alias_count));
	for (Record &record : all)
		if (is_on(chain, record.get()))
			joined.push_back(std::move(record));
	std::ranges::move(tail->front(), std::back_inserter(joined));
	tail->front() = std::move(joined);
	const auto flags = static_cast<std::uint16_t>(number_at(rest.message, 2) &
						      (number_at(first.message, 2) | ~flag::authentic));
	auto answer = answer_of(question, flags, std::move(*tail), filter);
	if (answer && !answer->protected_address)
		answer->protected_address = rest.protected_address;
	return answer;
}

void limit_ttl(Answer &answer, std::uint32_t ttl_s)
{
	answer.lifetime_s = std::min(answer.lifetime_s, ttl_s);
	for (const std::size_t offset : answer.ttl_offsets)
		set_number(answer.message, offset + 2,
			   std::min<std::uint32_t>(number_at(answer.message, offset + 2), ttl_s));
}

void write_answer(std::string &out, const Query &query, const Answer &answer, const Delivery &delivery)
{
	static const ExtendedError stale{ExtendedError::stale, "no upstream answers"};
	const ExtendedError *error = delivery.is_stale ? &stale : answer.error ? &*answer.error : nullptr;
	unsigned flags =
		number_at(answer.message, 2) | (query.flags & (flag::recursion_desired | flag::unchecked));
	if (!query.wants_dnssec && !(query.flags & flag::authentic)) // RFC 6840 §5.8
		flags &= ~unsigned{flag::authentic};
	out = answer.message;
	set_number(out, 0, query.id);
	set_number(out, 2, flags);
	std::ranges::copy(query.question, out.begin() + header_bytes);
	for (const std::size_t offset : answer.ttl_offsets) // every TTL fits the lower 16 bits
		set_number(out, offset + 2,
			   delivery.is_stale ? own_ttl_s : number_at(out, offset + 2) - delivery.age_s);
	add_edns(out, query, error);
	if (delivery.is_stream || out.size() <= query.edns_bytes.value_or(plain_datagram_bytes))
		return;
	out.clear();
	add_numbers(out, {query.id, flags | flag::truncated, 1, 0, 0, 0});
	out += query.question;
	add_edns(out, query, nullptr);
}

} // namespace neuwerk::names
