# Stores Kubernetes integrations, and lists and watches the pods and nodes that the policy selects.
nw_component(kubernetes LINK nw_named_sets nw_cluster_node)
nw_threads(kubernetes_test)
