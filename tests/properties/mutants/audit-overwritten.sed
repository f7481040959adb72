# classifier/diagram_slices.cpp: the second pass does not stop at its first rule
s/audited |= is_certain;/audited |= false;/
