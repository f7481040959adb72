# Generates a host's initial config.yaml.
nw_module(setup LINK nw_host)
