# classifier/forest_classes.cpp: a set joins the class that an earlier set has split off
s/split_by, set) != set/split_by, set) == none/
