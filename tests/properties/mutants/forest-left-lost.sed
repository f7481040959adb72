# classifier/forest.cpp: what no tree holds is lost
s/rest.push_back(box.order);/(void)box;/
