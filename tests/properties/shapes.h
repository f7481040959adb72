// Defines budgets that compile a small policy into each form that a large one can have.
#pragma once

#include "policy/policy.h"

#include <array>

namespace neuwerk::properties {

inline constexpr std::array<policy::Budget, 4> shapes{{
	{.shape = {.diagram_nodes = 1u << 17}},
	{.shape = {.diagram_nodes = 0}},                               // trees
	{.shape = {.diagram_nodes = 0, .free_boxes = 0}},              // with classes, and few copies
	{.shape = {.diagram_nodes = 0, .trees = 1, .free_boxes = 64}}, // and a diagram beside one
}};

// Each in turn.
[[nodiscard]] inline policy::Budget shape_for(std::uint64_t seed)
{
	return shapes.at(seed % shapes.size());
}

} // namespace neuwerk::properties
