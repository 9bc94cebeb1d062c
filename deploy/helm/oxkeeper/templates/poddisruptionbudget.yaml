# With fewer than three servers any eviction is an outage, but forbidding it would block node maintenance.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "oxkeeper.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "oxkeeper.serverLabels" . | nindent 6 }}
