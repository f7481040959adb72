// Checks that an inserted list item leaves the rest of a YAML text as it was.
#include "base/yaml/paths.h"

#include <doctest/doctest.h>

namespace neuwerk::yaml {

TEST_CASE("an item is inserted into a list of any style")
{
	struct Example {
		std::string text;
		std::size_t before;
		std::string expected;
	};
	const std::vector<Example> examples = {
		{"l:\n  - a # one\n  # two\n  - b\n", 1, "l:\n  - a # one\n  - X\n  # two\n  - b\n"},
		{"l:\n- a\n\n# next\nm: 1", 9, "l:\n- a\n- X\n\n# next\nm: 1\n"},
		{"l:\r\n  - # a-b\r\n    k: v\r\n", 0, "l:\r\n  - X\r\n  - # a-b\r\n    k: v\r\n"},
		{"---\nl:\n  - |\n    # text\n...\n", 9, "---\nl:\n  - |\n    # text\n  - X\n...\n"},
		{"l: [] # none\nm: 1\n", 0, "l: # none\n  - X\nm: 1\n"},
		{"l:\nm: 1\n", 0, "l:\n  - X\nm: 1\n"},
		{"l: ~", 0, "l:\n  - X\n"},
		{"m: 1\n# end\n", 0, "m: 1\nl:\n  - X\n# end\n"},
		{"l: [ä, ::/0, b]\n", 2, "l: [ä, ::/0, X, b]\n"},
		{"l: [a, ]\n", 9, "l: [a, X ]\n"},
		{"l: [\n  a\n  # end\n ]\n", 9, "l: [\n  a,\n  X\n  # end\n ]\n"},
		{"{m: 1}\n", 0, "{m: 1, l: [X]}\n"},
		{"{l: []}\n", 0, "{l: [X]}\n"},
		{"m: &a [b]\nl: *a\n", 0, "refused"},
	};
	for (const Example &example : examples)
		CHECK(insert_items(example.text, {{"", "l", example.before, {"X"}}}).value_or("refused") ==
		      example.expected);
	CHECK(insert_items("l:\n  - k: v\n", {{"", "l", 9, {"X"}}, {"l[0]", "m", 9, {"Y"}}}).value() ==
	      "l:\n  - k: v\n    m:\n      - Y\n  - X\n");
}

} // namespace neuwerk::yaml
