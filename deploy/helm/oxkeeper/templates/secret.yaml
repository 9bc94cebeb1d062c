{{- if not .Values.auth.existingSecret }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "oxkeeper.secret" .) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "oxkeeper.metadata" (list . "-super") | nindent 2 }}
data:
  password: {{ dig "data" "password" (randAlphaNum 32 | b64enc) $existing | quote }}
{{- end }}
