# classifier/forest_trees.cpp: a range that runs round the end of a window loses those children
s/visit((first + i) & (window.child_count() - 1), box)/visit(std::min(first + i, window.child_count() - 1), box)/
