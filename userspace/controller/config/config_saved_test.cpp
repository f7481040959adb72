// Tests that config.yaml is read the same in every encoding, or refused with the cause.
#include "controller/config/config.h"

#include <doctest/doctest.h>

#include <string>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::string_literals;

namespace {

const std::string clean = "version: 1\nbootstrap:\n  data_interface: eth7\n";

std::string in_utf16(const std::string &ascii)
{
	std::string out = "\xff\xfe";
	for (const char c : ascii)
		out.append({c, '\0'});
	return out;
}

std::string refusal(std::string_view yaml)
{
	const auto config = parse_config(yaml, {});
	return config ? "accepted" : config.error().what;
}

} // namespace

TEST_CASE("the encoding and the line ends of the file do not matter")
{
	std::string with_returns;
	for (const char c : clean)
		with_returns += c == '\n' ? "\r\n" : std::string(1, c);
	for (const std::string &saved :
	     {clean, "\xef\xbb\xbf" + clean, in_utf16(clean), with_returns, in_utf16(with_returns)}) {
		const auto config = parse_config(saved, {});
		REQUIRE_MESSAGE(config, (config ? "" : config.error().what));
		CHECK(config->dataplane.ports[0].interface == "eth7");
	}
}

TEST_CASE("a misleading or invalid character is reported with its line")
{
	CHECK(refusal("version: 1\nbootstrap:\n\tdata_interface: eth7\n") ==
	      "not YAML: line 3, column 1: a tab indents 'data_interface: eth7': YAML allows only spaces");
	CHECK(refusal("version: 1\nbootstrap:\u00a0{data_interface: eth7}\n").contains("no-break space"));
	CHECK(refusal("version: 1\nlog: {level: \u201cinfo\u201d}\nbootstrap: {data_interface: eth7}\n")
		      .contains("line 2 holds a typographic quote"));
	CHECK(refusal("version: 1\n# Stra\xdf"
		      "e\n")
		      .starts_with("line 2, column 7: byte 0xdf is not UTF-8"));
}
