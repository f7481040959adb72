# Calls AWS APIs with the role of the instance, and reads the section `cloud.aws` of config.yaml.
nw_module(aws LINK nw_config nw_handling)
