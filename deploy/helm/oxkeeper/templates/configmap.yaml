# The list is not part of the pod template, so that scaling restarts no server. It matters only to a server without data.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "oxkeeper.metadata" (list . "-servers") | nindent 2 }}
data:
  servers: {{ include "oxkeeper.servers" . | quote }}
