# classifier/forest_trees.cpp: the least order of a cut is that of its last child
s/least = std::min(least, NW_CUT_LEAST(cut));/least = NW_CUT_LEAST(cut);/
