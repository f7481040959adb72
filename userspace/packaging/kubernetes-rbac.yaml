# Lets Neuwerk list and watch pods and nodes, and nothing else: kubectl apply -f kubernetes-rbac.yaml
apiVersion: v1
kind: Namespace
metadata: {name: neuwerk}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: neuwerk, namespace: neuwerk}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: neuwerk}
rules:
  - {apiGroups: [""], resources: [pods, nodes], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: neuwerk}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: neuwerk}
subjects:
  - {kind: ServiceAccount, name: neuwerk, namespace: neuwerk}
