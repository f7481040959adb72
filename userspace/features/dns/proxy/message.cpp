// Parses queries, which have a header, one question and at most an OPT record, and writes replies.
#include "features/dns/proxy/message.h"

#include <algorithm>
#include <span>

namespace neuwerk::names {

namespace {

constexpr std::size_t label_limit_bytes = 63, name_limit_bytes = 255, type_and_class_bytes = 4;
constexpr std::size_t error_head_bytes = 6,
		      error_text_limit_bytes = 180; // a reply fits into 512
constexpr std::uint16_t dnssec_ok = 0x8000;
constexpr char key_dnssec = 1, key_unchecked = 2;

Rcode read_edns(std::string_view record, Query &query)
{
	if (record.size() < opt_bytes || record[0] != 0 || number_at(record, 1) != type::opt ||
	    record.size() < opt_bytes + number_at(record, 9))
		return Rcode::formerr;
	query.edns_bytes = std::clamp(number_at(record, 3), plain_datagram_bytes, datagram_limit_bytes);
	query.wants_dnssec = number_at(record, 7) & dnssec_ok;
	return record[6] == 0 ? Rcode::ok : Rcode::badvers;
}

bool needs_escape(char each)
{
	return each <= ' ' || each > '~' || each == '.' || each == '\\';
}

// Copies the name in one piece. Returns false if it needs an escape.
bool spell_plain(std::string_view question, std::string &name)
{
	name = question.substr(1);
	std::size_t at = 0;
	for (std::size_t length = 0; question[at] != 0; at += length + 1) {
		length = static_cast<std::uint8_t>(question[at]);
		if (std::ranges::any_of(question.substr(at + 1, length), needs_escape))
			return false;
		name[at + length] = '.';
	}
	name.erase(at == 0 ? 0 : at - 1);
	return true;
}

} // namespace

void spell(std::string_view question, std::string &name)
{
	if (spell_plain(question, name))
		return;
	name.clear();
	for (std::size_t at = 0, length = 0; question[at] != 0; at += length + 1) {
		length = static_cast<std::uint8_t>(question[at]);
		if (at != 0)
			name += '.';
		for (const char each : question.substr(at + 1, length))
			if (const auto byte = static_cast<std::uint8_t>(each); !needs_escape(each))
				name += each;
			else
				name += {'\\', static_cast<char>('0' + byte / 100),
					 static_cast<char>('0' + byte / 10 % 10),
					 static_cast<char>('0' + byte % 10)};
	}
}

void set_number(std::string &bytes, std::size_t offset, std::uint32_t number)
{
	bytes[offset] = static_cast<char>(number >> 8);
	bytes[offset + 1] = static_cast<char>(number);
}

void add_numbers(std::string &bytes, std::initializer_list<std::uint32_t> numbers)
{
	std::size_t at = bytes.size();
	bytes.resize(at + 2 * numbers.size());
	for (const std::uint32_t number : numbers) {
		set_number(bytes, at, number);
		at += 2;
	}
}

std::string_view question_of(std::string_view message)
{
	if (message.size() <= header_bytes || number_at(message, 4) == 0)
		return {};
	const std::string_view rest = message.substr(header_bytes);
	for (std::size_t at = 0; at < std::min(rest.size(), name_limit_bytes);) {
		const auto length = static_cast<std::uint8_t>(rest[at]);
		if (length > label_limit_bytes)
			break;
		at += length + 1U;
		if (length == 0)
			return at + type_and_class_bytes <= rest.size()
				       ? rest.substr(0, at + type_and_class_bytes)
				       : std::string_view();
	}
	return {};
}

// No length of a label is as large as 'A'.
void fold(std::string &question)
{
	const std::size_t name_bytes = question.size() - std::min(question.size(), type_and_class_bytes);
	for (char &each : std::span(question).first(name_bytes))
		each = static_cast<char>(each >= 'A' && each <= 'Z' ? each - 'A' + 'a' : each);
}

bool read_query(std::string_view message, Query &query)
{
	if (message.size() < header_bytes || number_at(message, 2) & flag::response)
		return false;
	query.id = number_at(message, 0);
	query.flags = number_at(message, 2);
	query.question = question_of(message);
	query.edns_bytes.reset();
	query.wants_dnssec = false;
	const bool is_plain = !query.question.empty() && number_at(message, 4) == 1 &&
			      number_at(message, 6) == 0 && number_at(message, 8) == 0 &&
			      number_at(message, 10) <= 1;
	query.fault = query.flags & flag::opcode ? Rcode::notimp : is_plain ? Rcode::ok : Rcode::formerr;
	if (query.fault == Rcode::ok && number_at(message, 10) == 1)
		query.fault = read_edns(message.substr(header_bytes + query.question.size()), query);
	if (query.fault != Rcode::ok)
		return true;
	query.type = number_at(query.question, query.question.size() - 4);
	query.klass = number_at(query.question, query.question.size() - 2);
	if (query.type == type::axfr || query.type == type::ixfr)
		query.fault = Rcode::notimp;
	query.key = query.question;
	fold(query.key);
	spell(query.key, query.name);
	query.key += static_cast<char>((query.wants_dnssec ? key_dnssec : 0) |
				       (query.flags & flag::unchecked ? key_unchecked : 0));
	return true;
}

Query own_query(std::string_view name, std::uint16_t type)
{
	std::string message;
	add_numbers(message, {0, flag::recursion_desired, 1, 0, 0, 0});
	for (std::size_t at = 0, end = 0; at < name.size(); at = end + 1) {
		end = std::min(name.find('.', at), name.size());
		message.append(1, static_cast<char>(end - at)).append(name.substr(at, end - at));
	}
	message += '\0';
	add_numbers(message, {type, class_internet});
	Query query;
	if (!read_query(message, query) || query.name != name)
		query.fault = Rcode::formerr;
	return query;
}

void write_refusal(std::string &out, const Query &query, Rcode rcode, const ExtendedError *error)
{
	const bool is_negative = rcode == Rcode::ok || rcode == Rcode::nxdomain;
	const unsigned echoed = query.flags & (flag::opcode | flag::recursion_desired | flag::unchecked);
	out.clear();
	add_numbers(out, {query.id,
			  echoed | flag::response | flag::recursion_available |
				  (static_cast<unsigned>(rcode) & flag::rcode),
			  !query.question.empty(), 0, is_negative, 0});
	out += query.question;
	if (is_negative) { // RFC 2308 §3: an SOA of the root, whose names are empty and whose times are all
			   // alike
		out += '\0';
		add_numbers(out, {type::soa, class_internet, 0, own_ttl_s, 22, 0, 0, 1});
		for (int time = 0; time < 4; time++)
			add_numbers(out, {0, own_ttl_s});
	}
	add_edns(out, query, error, rcode);
}

void add_edns(std::string &out, const Query &query, const ExtendedError *error, Rcode rcode)
{
	if (!query.edns_bytes)
		return;
	const std::string_view words =
		error ? std::string_view(error->text).substr(0, error_text_limit_bytes) : "";
	const auto bytes = static_cast<std::uint32_t>(words.size());
	set_number(out, 10, 1);
	out += '\0';
	add_numbers(out, {type::opt, datagram_limit_bytes, static_cast<unsigned>(rcode) >> 4 << 8,
			  query.wants_dnssec ? dnssec_ok : 0U,
			  error ? bytes + std::uint32_t{error_head_bytes} : 0});
	if (!error)
		return;
	add_numbers(out, {extended_error_option, bytes + 2, error->code});
	out += words;
}

void write_query(std::string &out, std::uint16_t id, std::string_view question, std::string_view key)
{
	const unsigned flags = flag::recursion_desired | flag::authentic |
			       (key.back() & key_unchecked ? flag::unchecked : 0);
	out.clear();
	add_numbers(out, {id, flags, 1, 0, 0, 1});
	out += question;
	out += '\0';
	add_numbers(out, {type::opt, datagram_limit_bytes, 0, key.back() & key_dnssec ? dnssec_ok : 0U, 0});
}

} // namespace neuwerk::names
