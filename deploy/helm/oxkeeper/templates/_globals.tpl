{{/*
The values below `global` that the chart acts on, as JSON with dotted keys. A parent chart passes its own globals
down, so a subchart skips what it does not know. A chart that is installed by itself refuses it.
*/}}
{{- define "oxkeeper.globals" -}}
{{- $found := dict -}}
{{- include "oxkeeper.readGlobals" (dict "prefix" "" "entries" .Values.global "into" $found "isSubchart" (include "oxkeeper.isSubchart" .)) -}}
{{- toJson $found -}}
{{- end }}

{{- define "oxkeeper.readGlobals" -}}
{{- /* The chart takes any image, so allowInsecureImages always holds. */ -}}
{{- $kinds := dict "storageClass" "string" "defaultStorageClass" "string" "imageRegistry" "string" "imagePullSecrets" "slice" "compatibility.openshift.adaptSecurityContext" "string" "compatibility.omitEmptySeLinuxOptions" "bool" "security.allowInsecureImages" "bool" -}}
{{- range $name, $value := .entries -}}
  {{- $key := print $.prefix $name -}}
  {{- $kind := get $kinds $key -}}
  {{- if and (eq $kind "slice") (kindIs "string" $value) -}}
    {{- $_ := set $.into $key (compact (list $value)) -}}
  {{- else if kindIs $kind $value -}}
    {{- $_ := set $.into $key $value -}}
  {{- else if and (not $kind) (kindIs "map" $value) -}}
    {{- include "oxkeeper.readGlobals" (dict "prefix" (print $key ".") "entries" $value "into" $.into "isSubchart" $.isSubchart) -}}
  {{- else if not (or $.isSubchart (kindIs "invalid" $value)) -}}
    {{- if $kind -}}
      {{- fail (printf "global.%s must be a %s" $key (get (dict "slice" "list" "bool" "boolean") $kind | default $kind)) -}}
    {{- end -}}
    {{- fail (printf "global.%s is unknown; remove it. The chart knows %s" $key (keys $kinds | sortAlpha | join ", ")) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "oxkeeper.isSubchart" -}}
{{- if contains "/charts/" .Template.BasePath }}true{{ end -}}
{{- end }}

{{/* Empty for the cluster's default, and "-" for no class. */}}
{{- define "oxkeeper.storageClass" -}}
{{- $global := include "oxkeeper.globals" . | fromJson -}}
{{- $own := .Values.persistence.storageClass -}}
{{- if and $own $global.storageClass (not (include "oxkeeper.isSubchart" .)) -}}
  {{- if ne $own $global.storageClass -}}
    {{- fail "global.storageClass contradicts persistence.storageClass; remove one of them" -}}
  {{- end -}}
{{- end -}}
{{- coalesce $own $global.storageClass $global.defaultStorageClass | default "" -}}
{{- end }}

{{- define "oxkeeper.image" -}}
{{- $image := .Values.image -}}
{{- $name := required "image.repository is required: no image is published. Build and push it as docs/guide/containers.md describes" $image.repository -}}
{{- if contains "://" (print $name (include "oxkeeper.globals" . | fromJson).imageRegistry) -}}
  {{- fail "image.repository and global.imageRegistry are not URLs; remove the scheme" -}}
{{- else if regexMatch `^sha\d+:` (toString $image.tag) -}}
  {{- fail "image.tag is a digest; move it to image.digest" -}}
{{- else if and (regexMatch `:[^/]*$` $name) (not (hasSuffix "@sha256" $name)) -}}
  {{- fail "image.repository has a tag or a digest; move it to image.tag or image.digest" -}}
{{- end -}}
{{- with get (include "oxkeeper.globals" . | fromJson) "imageRegistry" | trimSuffix "/" -}}
  {{- if not (hasPrefix (print . "/") $name) -}}
    {{- /* The first part of a name is a registry if it looks like a host. */ -}}
    {{- $name = printf "%s/%s" . (regexReplaceAll `^(localhost|[^/]*[.:][^/]*)/` $name "") -}}
  {{- end -}}
{{- end -}}
{{- $tag := $image.tag | default "" | toJson | trimAll `"` -}}
{{- if not $image.digest -}}
  {{- printf "%s:%s" $name ($tag | default .Chart.AppVersion) -}}
{{- else if contains "@" (print $name $tag) -}}
  {{- fail "image.digest is set, and image.repository or image.tag has a digest too; remove that one" -}}
{{- else -}}
  {{- printf "%s@%s" (list $name $tag | compact | join ":") $image.digest -}}
{{- end -}}
{{- end }}

{{- define "oxkeeper.pullSecrets" -}}
{{- $secrets := list -}}
{{- $global := include "oxkeeper.globals" . | fromJson -}}
{{- range concat ($global.imagePullSecrets | default list) (.Values.image.pullSecrets | default list) -}}
  {{- $name := . -}}
  {{- if kindIs "map" . }}{{ $name = .name }}{{ end -}}
  {{- if not (kindIs "string" $name) -}}
    {{- fail "global.imagePullSecrets must be a list of names, or of {name: NAME}" -}}
  {{- end -}}
  {{- $secrets = append $secrets (dict "name" $name) -}}
{{- end -}}
{{- toJson (uniq $secrets) -}}
{{- end }}

{{/* OpenShift assigns the user and the groups, and refuses a pod that asks for others. */}}
{{- define "oxkeeper.podSecurityContext" -}}
{{- $global := include "oxkeeper.globals" . | fromJson -}}
{{- $context := dict -}}
{{- range $key, $value := .Values.podSecurityContext -}}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $context $key $value }}{{ end -}}
{{- end -}}
{{- $mode := get $global "compatibility.openshift.adaptSecurityContext" | default "disabled" -}}
{{- if not (has $mode (list "auto" "force" "disabled")) -}}
  {{- fail "global.compatibility.openshift.adaptSecurityContext must be auto, force or disabled" -}}
{{- else if or (eq $mode "force") (and (eq $mode "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
  {{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" -}}
{{- end -}}
{{- if and (get $global "compatibility.omitEmptySeLinuxOptions") (not $context.seLinuxOptions) -}}
  {{- $context = omit $context "seLinuxOptions" -}}
{{- end -}}
{{- if and $context.runAsNonRoot (eq (toString $context.runAsUser) "0") -}}
  {{- fail "podSecurityContext.runAsUser=0 also needs podSecurityContext.runAsNonRoot=false" -}}
{{- end -}}
{{- toJson $context -}}
{{- end }}
