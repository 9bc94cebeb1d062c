{{- if .Values.networkPolicy.enabled }}
{{- $ports := include "oxkeeper.ports" . | fromJson }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "oxkeeper.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "oxkeeper.serverLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2181}, {port: 2888}, {port: 3888}]
      from:
        - podSelector:
            matchLabels:
              {{- include "oxkeeper.serverLabels" . | nindent 14 }}
    - ports: [{port: 8080}]
      from:
        - podSelector:
            matchLabels:
              {{- include "oxkeeper.releaseLabels" . | nindent 14 }}
        {{- range .Values.networkPolicy.adminFrom }}
        - {{ toJson . }}
        {{- end }}
    - ports:
        {{- if include "oxkeeper.plaintext" . }}
        - port: 2181
        {{- end }}
        {{- if $ports.tls }}
        - port: {{ $ports.tls }}
        {{- end }}
      {{- with .Values.networkPolicy.clientsFrom }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{port: {{ $ports.metrics }}}]
      {{- with .Values.networkPolicy.metricsFrom }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
