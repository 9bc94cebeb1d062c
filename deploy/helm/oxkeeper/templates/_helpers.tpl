{{/* Short enough for the suffixes of pods and jobs. */}}
{{- define "oxkeeper.name" -}}
{{- $name := contains .Chart.Name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) -}}
{{- .Values.fullnameOverride | default $name | replace "." "-" | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{- define "oxkeeper.releaseLabels" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "oxkeeper.serverLabels" -}}
{{ include "oxkeeper.releaseLabels" . }}
app.kubernetes.io/component: server
{{- end }}

{{/* The argument is a list: the root context, and the suffix of the name. */}}
{{- define "oxkeeper.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "oxkeeper.name" $root) (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "oxkeeper.releaseLabels" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{/* The host names of the servers, separated by commas. */}}
{{- define "oxkeeper.hosts" -}}
{{- $name := include "oxkeeper.name" . -}}
{{- range $ordinal := until (int .Values.replicaCount) -}}
{{- if $ordinal }},{{ end -}}
{{ $name }}-{{ $ordinal }}.{{ $name }}-headless.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end -}}
{{- end }}

{{- define "oxkeeper.servers" -}}
{{- range $ordinal, $host := include "oxkeeper.hosts" . | splitList "," -}}
{{- if $ordinal }} {{ end -}}
server.{{ add1 $ordinal }}={{ $host }}:2888:3888;2181
{{- end -}}
{{- end }}

{{- define "oxkeeper.secret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-super" (include "oxkeeper.name" .)) -}}
{{- end }}

{{/* Not empty if clients are served without TLS. */}}
{{- define "oxkeeper.plaintext" -}}
{{- if or (not .Values.tls.existingSecret) .Values.tls.allowPlaintext }}true{{ end -}}
{{- end }}

{{/* `affinity` replaces the default, but not antiAffinity=required. */}}
{{- define "oxkeeper.affinity" -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "oxkeeper.serverLabels" . | fromYaml)) -}}
{{- $affinity := .Values.affinity | default dict | deepCopy -}}
{{- if eq (toString .Values.antiAffinity) "required" -}}
  {{- $anti := $affinity.podAntiAffinity | default dict -}}
  {{- $terms := append ($anti.requiredDuringSchedulingIgnoredDuringExecution | default list) $term -}}
  {{- $_ := set $affinity "podAntiAffinity" (set $anti "requiredDuringSchedulingIgnoredDuringExecution" $terms) -}}
{{- else if not $affinity -}}
  {{- $terms := list (dict "weight" 100 "podAffinityTerm" $term) -}}
  {{- $affinity = dict "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" $terms) -}}
{{- end -}}
{{- toJson $affinity -}}
{{- end }}

{{/* What the pods of servers and jobs have in common. */}}
{{- define "oxkeeper.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ include "oxkeeper.podSecurityContext" . }}
imagePullSecrets: {{ include "oxkeeper.pullSecrets" . }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "oxkeeper.container" -}}
image: {{ include "oxkeeper.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The variables with which a job reaches the admin ports. A hook may run before the secret exists. */}}
{{- define "oxkeeper.jobEnv" -}}
- name: PASSWORD
  valueFrom:
    secretKeyRef: {name: {{ include "oxkeeper.secret" . | quote }}, key: password, optional: true}
- name: OXKEEPER_AUTH
  value: digest:super:$(PASSWORD)
- name: OXKEEPER_ADMIN
  value: {{ include "oxkeeper.hosts" . | quote }}
{{- end }}

{{/* Not empty if files in a directory outlast the pod. The argument is a list: the directory, the mounts, the volumes. */}}
{{- define "oxkeeper.isKept" -}}
{{- $directory := print (clean (first .)) "/" -}}
{{- $innermost := dict "mountPath" "" "readOnly" true -}}
{{- range index . 1 -}}
  {{- if and (hasPrefix (print (clean .mountPath) "/") $directory) (ge (len .mountPath) (len $innermost.mountPath)) -}}
    {{- $innermost = . -}}
  {{- end -}}
{{- end -}}
{{- $isKept := not $innermost.readOnly -}}
{{- range last . -}}
  {{- if eq .name (toString $innermost.name) -}}
    {{- /* A volume without a source is an emptyDir. */ -}}
    {{- $source := omit . "name" "emptyDir" "ephemeral" "secret" "configMap" "projected" "downwardAPI" "image" -}}
    {{- $isKept = and $isKept $source (not (first (values $source) | default dict).readOnly) -}}
  {{- end -}}
{{- end -}}
{{- if $isKept }}true{{ end -}}
{{- end }}
