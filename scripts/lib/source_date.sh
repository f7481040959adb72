# The time that packages and images show, so that they can be made again byte for byte: that of the last commit. Source it.
nw_checkout=$(dirname "${BASH_SOURCE[0]}")/../..
: "${SOURCE_DATE_EPOCH:=$(git -C "$nw_checkout" -c safe.directory='*' log -1 --format=%ct 2>/dev/null ||
	date -r "$nw_checkout/CMakeLists.txt" +%s)}"
export SOURCE_DATE_EPOCH
