# kubectl apply -k deploy/kubernetes; docs/operate/kubernetes.md says what comes before.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  - network-policy.yaml
  # For a continuous archive; docs/operate/backup.md says what comes before.
  # - archiver.yaml
# A changed file gets a new name, so that the pods are restarted with it, one after the other.
configMapGenerator:
  - name: millrace
    files: [millrace.yaml]
images:
  - name: millrace
    newName: registry.example/millrace
    newTag: 0.8.0-dev
