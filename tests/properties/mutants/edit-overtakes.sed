# editor.cpp: rules that overtake others go unnoticed
s/if (!others_keep_order(group, change.places))/if (!others_keep_order(group, {}))/
