// Implements the optimal string alignment distance.
#include "base/typing_errors.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

namespace neuwerk {

std::size_t typing_errors(std::string_view typed, std::string_view meant)
{
	std::vector<std::size_t> before(meant.size() + 1), last(meant.size() + 1), row(meant.size() + 1);
	std::iota(last.begin(), last.end(), std::size_t{0});
	for (std::size_t i = 1; i <= typed.size(); i++) {
		row[0] = i;
		for (std::size_t k = 1; k <= meant.size(); k++) {
			row[k] = std::min(
				{last[k - 1] + (typed[i - 1] != meant[k - 1]), last[k] + 1, row[k - 1] + 1});
			if (i > 1 && k > 1 && typed[i - 1] == meant[k - 2] && typed[i - 2] == meant[k - 1])
				row[k] = std::min(row[k], before[k - 2] + 1);
		}
		std::swap(before, last);
		std::swap(last, row);
	}
	return last.back();
}

} // namespace neuwerk
