# foca with its C ABI.
nw_cargo(swim_core)
