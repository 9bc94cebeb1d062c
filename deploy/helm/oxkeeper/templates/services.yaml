{{- $ports := include "oxkeeper.ports" . | fromJson -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "oxkeeper.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  # A server is ready only after it has found the others.
  publishNotReadyAddresses: true
  selector:
    {{- include "oxkeeper.serverLabels" . | nindent 4 }}
  ports:
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
    - {name: admin, port: 8080}
    - {name: metrics, port: {{ $ports.metrics }}}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "oxkeeper.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "oxkeeper.serverLabels" . | nindent 4 }}
  ports:
    {{- if include "oxkeeper.plaintext" . }}
    - {name: client, port: 2181}
    {{- end }}
    {{- if $ports.tls }}
    - {name: client-tls, port: {{ $ports.tls }}}
    {{- end }}
