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
name: {{ include "oxkeeper.name" $root }}{{ last . }}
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

{{/* Lines for zoo.cfg. `--set config.a.b=1` arrives as nested maps, and a number in a file as a float. */}}
{{- define "oxkeeper.entries" -}}
{{- range $key, $value := .entries }}
{{- $key = printf "%s%s" $.prefix $key }}
{{- if kindIs "map" $value }}
{{- include "oxkeeper.entries" (dict "prefix" (printf "%s." $key) "entries" $value) }}
{{- else if not (kindIs "invalid" $value) }}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) }}
{{- if regexMatch "^(server\\..*|data(Log)?Dir|clientPort.*|dynamicConfigFile|reconfigEnabled|standaloneEnabled|admin\\.(enableServer|serverPort|serverAddress|forceHttps))$" $key }}
{{- fail (printf "config.%s is set by the chart; remove it" $key) }}
{{- else if regexMatch "(^|[^,\\s])\\s" $text }}
{{- fail (printf "config.%s has a blank; pass it in extraEnv as ZOO_CFG_%s" $key $key) }}
{{- end }}
{{ $key }}={{ $text }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the pods of servers and jobs have in common. */}}
{{- define "oxkeeper.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "oxkeeper.container" -}}
{{- $repository := required "image.repository is required: no image is published. Build and push it as docs/containers.md describes" .Values.image.repository -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
image: {{ printf "%s:%s" $repository (toJson $tag | trimAll "\"") | quote }}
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
