{{- if .Values.backup.enabled }}
{{- $backup := .Values.backup }}
{{- $to := $backup.to | default "" }}
{{- $mounts := list }}
{{- if $backup.existingClaim }}
{{- $mounts = list (dict "name" "backup" "mountPath" "/backup") }}
{{- end }}
{{- $mounts = concat $mounts ($backup.extraVolumeMounts | default list) }}
{{- $isKept := hasPrefix "s3://" $to }}
{{- range $mounts }}
{{- $isKept = or $isKept (and (not .readOnly) (hasPrefix (print (clean .mountPath) "/") (print (clean $to) "/"))) }}
{{- end }}
{{- if not $isKept }}
{{- fail "backup.to must be s3://BUCKET/PREFIX, a directory below /backup together with backup.existingClaim, or a directory on a writable mount of backup.extraVolumeMounts" }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "oxkeeper.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ required "backup.schedule is required" $backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      {{- with $backup.activeDeadlineSeconds }}
      activeDeadlineSeconds: {{ int64 . }}
      {{- end }}
      template:
        metadata:
          labels:
            {{- include "oxkeeper.releaseLabels" . | nindent 12 }}
            app.kubernetes.io/component: backup
          annotations: {{ toJson $backup.podAnnotations }}
        spec:
          {{- include "oxkeeper.pod" . | nindent 10 }}
          restartPolicy: Never
          {{- with $backup.serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          containers:
            - name: backup
              {{- include "oxkeeper.container" . | nindent 14 }}
              command: [oxkeeper, backup]
              args:
                - {{ printf "--to=%s" $backup.to | quote }}
                {{- with $backup.keep }}
                - {{ printf "--keep=%s" . | quote }}
                {{- end }}
                {{- if $backup.confirmKeep }}
                - --yes
                {{- end }}
              env:
                {{- include "oxkeeper.jobEnv" . | nindent 16 }}
                {{- range $backup.extraEnv }}
                - {{ toJson . }}
                {{- end }}
              {{- with $backup.existingSecret }}
              envFrom: [{secretRef: {name: {{ quote . }}}}]
              {{- end }}
              resources: {{ toJson $backup.resources }}
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                {{- range $mounts }}
                - {{ toJson . }}
                {{- end }}
          volumes:
            - {name: tmp, emptyDir: {}}
            {{- with $backup.existingClaim }}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote . }}}
            {{- end }}
            {{- range $backup.extraVolumes }}
            - {{ toJson . }}
            {{- end }}
{{- end }}
