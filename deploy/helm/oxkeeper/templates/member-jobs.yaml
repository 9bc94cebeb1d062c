{{- /* Voters leave before their pods are deleted, and join after theirs are created. */}}
{{- range $job := list "shrink" "grow" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "oxkeeper.metadata" (list $ (printf "-%s" $job)) | nindent 2 }}
  annotations:
    {{- if eq $job "shrink" }}
    helm.sh/hook: pre-upgrade,pre-rollback
    {{- else }}
    # The volumes of an earlier release may hold another list.
    helm.sh/hook: post-install,post-upgrade,post-rollback
    {{- end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ eq $job "shrink" | ternary 1 6 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "oxkeeper.releaseLabels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $job }}
      annotations: {{ toJson $.Values.memberJobs.podAnnotations }}
    spec:
      {{- include "oxkeeper.pod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $job }}
          {{- include "oxkeeper.container" $ | nindent 10 }}
          command: [oxkeeper, member, apply]
          args:
            {{- if eq $job "shrink" }}
            - --remove-only
            - --if-running
            {{- end }}
            {{- range include "oxkeeper.servers" $ | splitList " " }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- include "oxkeeper.jobEnv" $ | nindent 12 }}
          resources: {{ toJson $.Values.memberJobs.resources }}
{{- end }}
