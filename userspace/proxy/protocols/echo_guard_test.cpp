// Tests that no part of a response gives a secret away, however it is split or compressed.
#include "proxy/protocols/echo_guard.h"

#include "base/spelling.h"
#include "base/text.h"
#include "proxy/protocols/test_bridge.h"

#include <brotli/encode.h>
#include <doctest/doctest.h>
#include <zlib.h>
#include <zstd.h>

#include <random>

namespace neuwerk::proxy {

namespace {

const std::string echoed = "tok-4f9d2c71e0b3a865";

std::unique_ptr<EchoGuard> guard_of(const std::string &coding = "")
{
	auto guard = std::make_unique<EchoGuard>(std::vector<SecretForm>{{echoed, "stand-in"}});
	Head head{.status = 200};
	head.fields.add("Content-Encoding", coding);
	guard->mask(head);
	return guard;
}

std::string encoded_as(const std::string &coding, const std::string &plain)
{
	std::string out(plain.size() + 1024, '\0');
	auto *to = reinterpret_cast<std::uint8_t *>(out.data());
	auto *from = reinterpret_cast<std::uint8_t *>(const_cast<char *>(plain.data()));
	std::size_t size = out.size();
	if (coding == "zstd") {
		size = ZSTD_compress(to, size, from, plain.size(), 1);
	} else if (coding == "br") {
		REQUIRE(BrotliEncoderCompress(1, 22, BROTLI_MODE_GENERIC, plain.size(), from, &size, to));
	} else {
		z_stream stream{from, static_cast<uInt>(plain.size()), 0, to, static_cast<uInt>(size)};
		const int format = coding == "deflate" ? -MAX_WBITS : MAX_WBITS + (coding == "gzip" ? 16 : 0);
		REQUIRE(deflateInit2(&stream, 1, Z_DEFLATED, format, 8, Z_DEFAULT_STRATEGY) == Z_OK);
		REQUIRE(deflate(&stream, Z_FINISH) == Z_STREAM_END);
		size = stream.total_out;
		deflateEnd(&stream);
	}
	return out.substr(0, size);
}

std::string decoded_from(const std::string &coding, std::string_view bytes)
{
	const auto decoder = make_content_decoder(lower(coding));
	std::string plain, part(1 << 20, '\0');
	while (!bytes.empty())
		plain.append(part, 0, decoder->decode(bytes, part).output_bytes);
	return plain;
}

// Returns what the client gets before the body is complete.
std::string released(EchoGuard &guard, const std::string &body, std::size_t piece_bytes)
{
	for (std::size_t at = 0; at < body.size(); at += piece_bytes)
		guard.add(std::string_view(body).substr(at, piece_bytes));
	return body.substr(0, body.size() - guard.withheld_bytes());
}

std::string random_text(std::mt19937 &random, std::size_t size, std::string_view letters)
{
	std::string out(size, ' ');
	for (char &each : out)
		each = letters[random() % letters.size()];
	return out;
}

// Returns what the client of an HTTP/1 bridge gets.
std::string guarded_response(const std::string &response, std::size_t piece_bytes, inspection::Reason reason)
{
	test::World world;
	world.guard = guard_of();
	const auto bridge = make_http1_bridge(world, world, false);
	world.feed(*bridge, client_side,
		   "GET / HTTP/1.1\r\nHost: a.test\r\nUpgrade: websocket\r\nSec-WebSocket-Extensions: "
		   "a\r\n\r\n");
	CHECK(!world.to[server_side].bytes.contains("Extensions"));
	if (world.feed(*bridge, server_side, response, piece_bytes))
		bridge->receive_end(server_side, End::cut);
	CHECK(world.reason == reason);
	return world.to[client_side].bytes;
}

} // namespace

TEST_CASE("the search agrees with a plain one, for every split of the text")
{
	std::mt19937 random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp)
	for (int round = 0; round < 3000; round++) {
		const std::string first = random_text(random, searched_min_bytes + random() % 80, "ab"),
				  second = random_text(random, searched_min_bytes + random() % 4, "abc");
		std::string body = random_text(random, random() % 200, "ab");
		body += first.substr(0, random() % 2 == 0 ? first.size() : random() % first.size());
		body += random_text(random, random() % 30, "abc");
		EchoSearch search({{first, ""}, {second, ""}});
		std::size_t added = 0;
		for (bool is_clear = true; is_clear && added < body.size();) {
			const std::string_view part =
				std::string_view(body).substr(added, 1 + random() % 100);
			is_clear = search.add(part);
			const std::string_view seen = std::string_view(body).substr(0, added += part.size());
			const std::size_t found = std::min(seen.find(first), seen.find(second));
			CAPTURE(round);
			REQUIRE(is_clear == (found == std::string::npos));
			REQUIRE((is_clear || search.clear_bytes() < found + EchoSearch::withheld_min_bytes));
		}
	}
}

TEST_CASE("only the start of a secret is withheld, and only until it turns out to be none")
{
	const auto guard = guard_of();
	for (const auto &[part, withheld] :
	     {std::pair("data: 1\n\n", 0), {"a tok", 0}, {"-4f", 3}, {"9!tok-4f", 6}, {"9!", 0}}) {
		guard->add(part);
		CHECK(guard->withheld_bytes() == withheld);
	}
	CHECK_FALSE(guard->problem());
}

TEST_CASE("a compressed body passes unchanged, or ends before the secret")
{
	std::mt19937 random(2); // NOLINT(cert-msc32-c,cert-msc51-cpp)
	for (const std::string coding : {"gzip", "deflate", "Deflate", "br", "zstd"})
		for (const std::size_t size : {0U, 100U, 131'062U, 300'000U})
			for (const std::size_t piece_bytes : {size > 100 ? 997U : 1U, 16'384U}) {
				CAPTURE(text(coding, ' ', size, ' ', piece_bytes));
				const std::string before = random_text(random, size, "abcdefgh "),
						  clean = encoded_as(coding, before + "end");
				auto guard = guard_of(coding);
				CHECK(released(*guard, clean, piece_bytes) == clean);
				CHECK_FALSE(guard->problem());

				guard = guard_of(coding);
				const std::string got =
					released(*guard, encoded_as(coding, text(before, echoed, before)),
						 piece_bytes);
				REQUIRE(guard->problem());
				CHECK(guard->problem()->reason == inspection::Reason::secret_echoed);
				CHECK(decoded_from(coding, got).size() <
				      size + EchoSearch::withheld_min_bytes);
				CHECK(!got.contains(echoed.substr(0, 8)));
			}
}

TEST_CASE("a body that cannot be searched is refused, and an unknown coding is searched as it is")
{
	const std::string bomb =
		encoded_as("zstd", std::string(EchoGuard::expansion_limit_bytes + (8 << 20), '\0'));
	for (const auto &[coding, body, reason] :
	     {std::tuple("gzip", echoed, "bad_response"),
	      {"gzip, br", "a", "bad_response"},
	      {"dcz", "a", "bad_response"},
	      {"utf-8", echoed, "secret_echoed"},
	      {"zstd", bomb, "overload"},
	      {"gzip", encoded_as("gzip", "a") + encoded_as("gzip", echoed), "secret_echoed"}}) {
		const auto guard = guard_of(coding);
		guard->add(body);
		REQUIRE(guard->problem());
		CHECK(inspection::row_of(guard->problem()->reason).name == reason);
		CHECK(guard->withheld_bytes() != 0);
	}
}

TEST_CASE("HTTP/1 masks heads and trailers, and delivers a body that only starts like a secret")
{
	using enum inspection::Reason;
	const std::string ok = "HTTP/1.1 200 OK\r\n",
			  chunked_head = ok + "Transfer-Encoding: chunked\r\n\r\n";
	const auto with_heads = [](const std::string &value) {
		return text("HTTP/1.1 103 \r\nLink: ", value, "\r\n\r\nHTTP/1.1 302 ", value,
			    "\r\nLocation: /?", value, value,
			    "\r\nTransfer-Encoding: chunked\r\n\r\n6\r\ntok-4f\r\n0\r\nLate: ", value,
			    "\r\n\r\n");
	};
	CHECK(guarded_response(with_heads(echoed), SIZE_MAX, none) == with_heads("stand-in"));
	for (const std::string &head : {ok + "\r\n", ok + "Content-Length: 8\r\n\r\n",
					std::string("HTTP/1.1 101 \r\nUpgrade: websocket\r\n\r\n")}) {
		CHECK(guarded_response(head + "a tok-4f", 1, none) == head + "a tok-4f");
		if (!head.contains("Length"))
			CHECK(guarded_response(text(head, "a ", echoed, " b"), SIZE_MAX, secret_echoed) ==
			      head + "a ");
	}
	CHECK(guarded_response(
		      text(chunked_head, "7\r\na tok-4\r\n10\r\n", echoed.substr(5), "b\r\n0\r\n\r\n"),
		      SIZE_MAX, secret_echoed) == chunked_head + "2\r\na \r\n");
	CHECK(guarded_response(text(ok, "Content-Length: 20\r\n\r\n", echoed), 1, secret_echoed)
		      .ends_with("\r\n\r\ntok"));
}

} // namespace neuwerk::proxy
