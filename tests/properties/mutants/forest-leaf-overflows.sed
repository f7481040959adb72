# classifier/forest_trees.cpp: what a leaf has no room for is forgotten
s/box : boxes.subspan(count))/box : boxes.subspan(boxes.size()))/
