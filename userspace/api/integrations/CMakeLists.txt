# Routes about other systems: single sign-on, threat feeds, Kubernetes.
nw_room(integrations LINK nw_members nw_certificates nw_policy TEST_LINK nw_api)
nw_threads(integrations_test)
