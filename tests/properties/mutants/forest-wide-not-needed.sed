# classifier/forest_needs.cpp: a tree that is too wide to search counts as not needed
/if (steps < 0)/{n;s/true/false/}
