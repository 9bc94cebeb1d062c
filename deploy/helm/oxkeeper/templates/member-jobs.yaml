{{- /* Voters leave before their pods are deleted, and join after theirs are created. */}}
{{- $jobs := list "shrink" "grow" }}
{{- /* The StatefulSet restarts a pod even while another is down. A single pod has no other. */}}
{{- if and (not .Values.memberJobs.skipHealthCheck) (gt (int .Values.replicaCount) 1) }}
{{- $jobs = prepend $jobs "health" }}
{{- end }}
{{- range $job := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "oxkeeper.metadata" (list $ (printf "-%s" $job)) | nindent 2 }}
  annotations:
    {{- if eq $job "health" }}
    # Not before a rollback: that repairs a failed upgrade, and takes no value that could skip the check.
    helm.sh/hook: pre-upgrade
    # A refused upgrade must not have removed voters.
    helm.sh/hook-weight: "-1"
    {{- else if eq $job "shrink" }}
    helm.sh/hook: pre-upgrade,pre-rollback
    {{- else }}
    # The volumes of an earlier release may hold another list.
    helm.sh/hook: post-install,post-upgrade,post-rollback
    {{- end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: {{ get (dict "health" 0 "shrink" 1 "grow" 6) $job }}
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
          {{- if eq $job "health" }}
          command:
            - bash
            - -c
            - |
              {{- $.Files.Get "files/wait-healthy.sh" | trim | nindent 14 }}
          {{- /* With --reuse-values, a release of an earlier chart lacks the default. */}}
          args: [wait-healthy, {{ $.Values.memberJobs.healthTimeoutSeconds | default 120 | int | quote }}]
          {{- else }}
          command: [oxkeeper, member, apply]
          args:
            {{- if eq $job "shrink" }}
            - --remove-only
            - --if-running
            {{- end }}
            {{- range include "oxkeeper.servers" $ | splitList " " }}
            - {{ quote . }}
            {{- end }}
          {{- end }}
          env:
            {{- include "oxkeeper.jobEnv" $ | nindent 12 }}
          resources: {{ toJson $.Values.memberJobs.resources }}
{{- end }}
