// Escapes the characters with which untrusted text could forge a log line or control a terminal.
#pragma once

#include <string>
#include <string_view>

namespace neuwerk {

enum class Escape {
	controls,            // the result is one line
	controls_and_quotes, // also " and \: the result is the content of a JSON string
	controls_but_layout, // line feeds and tabs stay, and so does a carriage return before a line feed
};

// Returns valid UTF-8 in which these characters are written as JSON writes them (\n, \u001b, \u202e):
// C0 controls, DEL, C1 controls, the line and paragraph separators, the bidirectional controls and U+FEFF.
// A byte that is not UTF-8 becomes \ufffd. Without quotes to escape, a second call changes nothing.
[[nodiscard]] std::string printable(std::string_view text, Escape escape = Escape::controls);

// Replaces each byte outside printable ASCII by '?', for fields that allow no UTF-8 or must keep their
// length.
[[nodiscard]] std::string printable_ascii(std::string_view text);

} // namespace neuwerk
