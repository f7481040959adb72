# classifier/draft.cpp: what a deleted rule hid does not come back
s/orders_\[hiding.by\] == 0 &&/false \&\&/
