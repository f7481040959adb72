# classifier/forest_trees.cpp: a box hides what it only overlaps
s/covers(earlier.range, box.range)/overlap(earlier.range, box.range)/
