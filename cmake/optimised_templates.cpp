// Provides optimised copies of the library templates that unoptimised code calls most often.
// The linker keeps the first copy of each function, and optimisation.cmake links this file first.
#include <chrono>
#include <string>
#include <vector>

// NOLINTBEGIN(bugprone-std-namespace-modification): libstdc++ allows it, and no release has this file
template class std::basic_string<char>;
template class std::basic_string_view<char>;
template class std::vector<std::string>;
// NOLINTEND(bugprone-std-namespace-modification)

// Never called. The compiler emits each function that it may not inline. Weak, because the file is linked
// twice.
[[gnu::weak]] void nw_emit_templates(std::string &text, std::string &other, std::string_view view,
				     const char *letters, std::chrono::steady_clock::time_point &time,
				     std::chrono::nanoseconds &span, bool *results)
{
	[[clang::noinline]] {
		other = std::string(letters) + std::string(view) + letters + text + '.';
		other = letters + (text + other) + (text + letters) + (letters + text);
		text = view;
		text += view;
		text.append(view);
		results[0] =
			text == other || text == letters || view == text || view == std::string_view(letters);
		results[1] = std::less<std::string>()(text, other) || std::less<>()(text, other) ||
			     std::less<>()(view, text) || std::less<>()(text, view) ||
			     std::hash<std::string>()(text) == 0;
		results[2] = time < time + span || time == time - span || span < time - (time + span) ||
			     span == span + span;
	}
}
