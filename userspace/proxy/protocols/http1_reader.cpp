// Adapts Beast's parser, and adds the framing checks of RFC 9112 §6.3 that it lacks.
#include "proxy/protocols/http1_reader.h"

#include "base/http/first_line.h"
#include "base/text.h"
#include "proxy/protocols/buffer.h"
#include "proxy/protocols/limits.h"
#include "proxy/protocols/untidy_response.h"

#include <boost/beast/http/basic_parser.hpp>

#include <array>
#include <charconv>

namespace neuwerk::proxy {

class Http1Reader::Parser {
public:
	virtual ~Parser() = default;
	virtual void start(bool skips_body) = 0;
	virtual std::size_t put(std::string_view bytes, boost::system::error_code &error) = 0;
	[[nodiscard]] virtual bool is_done() const = 0;
	[[nodiscard]] virtual bool keeps_alive() const = 0;
	[[nodiscard]] virtual bool ends_with_connection() const = 0;

	// Writes the bytes that the guard has released, and keeps the others.
	void pass(std::string_view part)
	{
		if (!guard)
			return output->write(part);
		guard->add(part);
		if (withheld.empty() && guard->withheld_bytes() == 0)
			return write_framed(part);
		withheld.append(part);
		write_withheld(withheld.size() - guard->withheld_bytes());
	}
	void write_withheld(std::size_t count)
	{
		write_framed(withheld.view().substr(0, count));
		withheld.consume(count);
	}
	void write_chunk_header(std::uint64_t size) const
	{
		std::array<char, 16> digits{};
		const char *end = std::to_chars(digits.data(), digits.data() + digits.size(), size, 16).ptr;
		output->write({digits.data(), end});
		output->write("\r\n");
	}
	// Under a guard, each part is a chunk of its own.
	void write_framed(std::string_view part) const
	{
		if (part.empty())
			return;
		if (is_chunked)
			write_chunk_header(part.size());
		output->write(part);
		if (is_chunked)
			output->write("\r\n");
	}

	Head *head = nullptr; // while the head is read
	Sink *output = nullptr;
	EchoGuard *guard = nullptr;
	Buffer withheld;
	Fields trailers;
	bool is_chunked = false, has_last_chunk = false, awaits_chunk = false;
};

namespace {

namespace http = boost::beast::http;
using boost::system::error_code;
using BeastView = boost::beast::string_view;

constexpr std::string_view framing_fields[] = {"host", "content-length", "transfer-encoding"};
constexpr std::size_t bare_status_line_bytes = 12; // "HTTP/1.1 200"

template <bool is_request>
class Callbacks final : public http::basic_parser<is_request> {
public:
	explicit Callbacks(Http1Reader::Parser &to) : to_(to)
	{
		this->header_limit(2 * head_limit_bytes); // Repaired line ends make a head longer.
		this->body_limit(boost::none);
	}

private:
	void on_request_impl(http::verb, BeastView method, BeastView target, int version,
			     error_code &) override
	{
		to_.head->method.assign(method.data(), method.size());
		to_.head->target.assign(target.data(), target.size());
		to_.head->minor_version = static_cast<unsigned>(version % 10);
	}
	void on_response_impl(int status, BeastView reason, int version, error_code &) override
	{
		to_.head->status = static_cast<unsigned>(status);
		to_.head->reason.assign(reason.data(), reason.size());
		to_.head->minor_version = static_cast<unsigned>(version % 10);
	}
	void on_field_impl(http::field, BeastView name, BeastView value, error_code &) override
	{
		(to_.head ? to_.head->fields : to_.trailers)
			.add({name.data(), name.size()}, {value.data(), value.size()});
	}
	void on_header_impl(error_code &) override
	{
		to_.is_chunked = to_.awaits_chunk = this->chunked();
	}
	void on_body_init_impl(const boost::optional<std::uint64_t> &, error_code &) override {}
	std::size_t on_body_impl(BeastView body, error_code &) override
	{
		to_.pass({body.data(), body.size()});
		return body.size();
	}
	void on_chunk_header_impl(std::uint64_t size, BeastView, error_code &) override
	{
		to_.has_last_chunk = size == 0;
		to_.awaits_chunk = false;
		if (size != 0 && !to_.guard)
			to_.write_chunk_header(size);
	}
	std::size_t on_chunk_body_impl(std::uint64_t remaining, BeastView body, error_code &) override
	{
		to_.pass({body.data(), body.size()});
		to_.awaits_chunk = remaining == body.size();
		if (to_.awaits_chunk && !to_.guard)
			to_.output->write("\r\n");
		return body.size();
	}
	void on_finish_impl(error_code &) override {}

	Http1Reader::Parser &to_;
};

template <bool is_request>
class BeastParser final : public Http1Reader::Parser {
public:
	void start(bool skips_body) override
	{
		message_.emplace(*this).skip(skips_body);
	}
	std::size_t put(std::string_view bytes, error_code &error) override
	{
		return message_->put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
	}
	[[nodiscard]] bool is_done() const override
	{
		return message_->is_done();
	}
	[[nodiscard]] bool keeps_alive() const override
	{
		return message_->keep_alive();
	}
	[[nodiscard]] bool ends_with_connection() const override
	{
		return message_->need_eof();
	}

private:
	std::optional<Callbacks<is_request>> message_;
};

// Takes one line off `rest`, and returns it without its end.
std::string_view take_line(std::string_view &rest)
{
	std::string_view line = rest.substr(0, rest.find('\n'));
	rest.remove_prefix(line.size() + 1);
	line.remove_suffix(line.ends_with('\r') ? 1 : 0);
	return line;
}

// Beast needs CRLF, and a space after the status. RFC 9112 lets a recipient do without both.
std::string repaired(std::string_view head, Side from)
{
	std::string out(take_line(head));
	if (from == server_side && out.size() == bare_status_line_bytes)
		out += ' ';
	for (out += "\r\n"; !head.empty(); out += "\r\n")
		out += take_line(head);
	return out;
}

// Returns the empty string if there is only one way to find the end of the message.
std::string_view framing_problem(const Head &head)
{
	std::size_t framing_count = 0;
	for (const auto &[name, value] : head.fields.all()) {
		if (equal_ignoring_case(name, "transfer-encoding")) {
			if (head.minor_version == 0)
				return "HTTP/1.0 has no Transfer-Encoding";
			if (!equal_ignoring_case(value, "chunked"))
				return "Transfer-Encoding is not `chunked`";
			framing_count++;
		} else if (equal_ignoring_case(name, "content-length")) {
			if (value.find_first_not_of("0123456789") != std::string_view::npos)
				return "Content-Length is not one number";
			framing_count++;
		}
	}
	if (framing_count > 1)
		return "the message has more than one Content-Length or Transfer-Encoding";
	// The next proxy would remove such a field.
	for (const std::string_view name : framing_fields)
		if (head.status == 0 && head.fields.lists("connection", name))
			return "Connection names Host, Content-Length or Transfer-Encoding";
	return {};
}

} // namespace

Http1Reader::Http1Reader(Side from) : from_(from)
{
	if (from == client_side)
		parser_ = std::make_unique<BeastParser<true>>();
	else
		parser_ = std::make_unique<BeastParser<false>>();
}

Http1Reader::~Http1Reader() = default;

Http1Reader::Step Http1Reader::fail_with(std::string problem)
{
	problem_ = std::move(problem);
	return Step::failed;
}

Http1Reader::Step Http1Reader::find_head(std::string_view input)
{
	if (!input.empty() && !is_http_token_character(input.front()))
		return fail_with("the message is not HTTP/1");
	const std::string_view allowed = input.substr(0, head_limit_bytes);
	for (std::size_t end = 0; (end = allowed.find('\n', searched_bytes_)) != std::string_view::npos;) {
		const std::size_t begin = std::exchange(searched_bytes_, end + 1);
		const bool has_return = input[end - 1] == '\r';
		const std::string_view line = input.substr(begin, end - begin - (has_return ? 1 : 0));
		is_sloppy_ |= !has_return || (begin == 0 && line.size() == bare_status_line_bytes);
		if (begin == 0 && !line.contains("HTTP/1."))
			return fail_with("the message is not HTTP/1");
		if (line.empty())
			return Step::done;
	}
	return input.size() >= head_limit_bytes ? fail_with("the head is too large") : Step::needs_more;
}

Http1Reader::Step Http1Reader::read_head(std::string_view &input, Head &head, bool answers_head)
{
	input.remove_prefix(std::min(input.find_first_not_of("\r\n"), input.size()));
	if (const Step step = find_head(input); step != Step::done)
		return step;
	std::string_view whole = input.substr(0, std::exchange(searched_bytes_, 0));
	input.remove_prefix(whole.size());
	const std::string copy = std::exchange(is_sloppy_, false) ? repaired(whole, from_) : "";
	if (!copy.empty())
		whole = copy;
	const Step step = parse_head(whole, head, answers_head);
	return step == Step::failed && from_ == server_side ? parse_untidy_head(whole, head, answers_head)
							    : step;
}

// Beast gets only the fields that decide where the response and the connection end.
Http1Reader::Step Http1Reader::parse_untidy_head(std::string_view whole, Head &head, bool answers_head)
{
	std::string framing = text(take_line(whole), "\r\n");
	Fields fields = read_untidy_fields(whole);
	if (fields.size_bytes() > head_limit_bytes)
		return fail_with("the head is too large");
	for (const std::string_view name : {"content-length", "transfer-encoding"})
		if (const auto value = fields.find(name))
			framing += text(name, ": ", *value, "\r\n");
	for (const std::string_view option : {"close", "keep-alive"})
		if (fields.lists("connection", option))
			framing += text("connection: ", option, "\r\n");
	const Step step = parse_head(framing + "\r\n", head, answers_head);
	head.fields = std::move(fields);
	return step;
}

Http1Reader::Step Http1Reader::parse_head(std::string_view whole, Head &head, bool answers_head)
{
	head.fields.clear();
	parser_->start(answers_head);
	parser_->head = &head;
	error_code error;
	const std::size_t taken = parser_->put(whole, error);
	parser_->head = nullptr;
	if (error || taken != whole.size())
		return fail_with(text("the head is malformed: ", error.message()));
	if (head.fields.size_bytes() > head_limit_bytes)
		return fail_with("the head is too large");
	if (from_ == server_side && head.status < 100)
		return fail_with("the status is below 100");
	const std::string_view problem = framing_problem(head);
	return problem.empty() ? Step::done : fail_with(std::string(problem));
}

Http1Reader::Step Http1Reader::read_body(std::string_view &input, Sink &output, EchoGuard *guard)
{
	parser_->output = &output;
	parser_->guard = guard;
	while (!parser_->is_done()) {
		if (input.empty())
			return Step::needs_more;
		error_code error;
		const std::string_view part = input.substr(0, head_limit_bytes);
		const std::string header =
			from_ == server_side && parser_->awaits_chunk ? repaired_chunk_header(part) : "";
		input.remove_prefix(parser_->put(header.empty() ? part : header, error));
		if (guard && guard->problem())
			return Step::failed;
		if (error == http::error::need_more)
			return input.size() < head_limit_bytes
				       ? Step::needs_more
				       : fail_with("a chunk header or the trailers are too large");
		if (error)
			return fail_with(text("the body is malformed: ", error.message()));
	}
	release(output);
	if (!std::exchange(parser_->has_last_chunk, false))
		return Step::done;
	Fields trailers = std::exchange(parser_->trailers, {});
	if (guard)
		guard->mask(trailers);
	for (const std::string_view name : framing_fields)
		if (trailers.find(name))
			return fail_with(text("the trailers contain ", name));
	output.write("0\r\n");
	for (const auto &[name, value] : trailers.all())
		output.write(text(name, ": ", value, "\r\n"));
	output.write("\r\n");
	return Step::done;
}

void Http1Reader::relay(std::string_view bytes, Sink &output, EchoGuard *guard)
{
	parser_->output = &output;
	parser_->guard = guard;
	parser_->is_chunked = false;
	parser_->pass(bytes);
}

void Http1Reader::release(Sink &output)
{
	parser_->output = &output;
	parser_->write_withheld(parser_->withheld.size());
	parser_->withheld.trim();
}

bool Http1Reader::ends_with_connection() const
{
	return parser_->ends_with_connection();
}

bool Http1Reader::keeps_alive() const
{
	return parser_->keeps_alive();
}

} // namespace neuwerk::proxy
