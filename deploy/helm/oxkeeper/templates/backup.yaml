{{- if .Values.backup.enabled }}
{{- $backup := .Values.backup }}
{{- $to := $backup.to | default "" }}
{{- $mounts := list }}
{{- if $backup.existingClaim }}
{{- $mounts = list (dict "name" "backup" "mountPath" "/backup") }}
{{- end }}
{{- $mounts = concat $mounts ($backup.extraVolumeMounts | default list) }}
{{- if not (or (hasPrefix "s3://" $to) (include "oxkeeper.isKept" (list $to $mounts $backup.extraVolumes))) }}
{{- fail "backup.to must be s3://BUCKET/PREFIX, a directory below /backup together with backup.existingClaim, or a directory on a writable mount of backup.extraVolumeMounts that outlasts the pod" }}
{{- end }}
{{- with $backup.keep | default "" | trim }}
{{- $unit := `nanos|nsec|ns|usec|[uµ]s|millis|msec|ms|s(ec(ond)?s?)?|m(in(ute)?s?)?|h((ou)?rs?)?|d(ays?)?|w((ee)?ks?)?|M|months?|y((ea)?rs?)?` }}
{{- $isPeriod := and (regexMatch (printf `^([\d.]+ *(%s) *)+$` $unit) .) (regexMatch `[1-9]` .) }}
{{- if not (or $isPeriod (ge (float64 .) 3600.0)) }}
{{- fail "backup.keep must be a period with a unit, such as 7d or 12h, or empty to keep everything" }}
{{- end }}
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
