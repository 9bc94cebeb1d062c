{{/* The lines of zoo.cfg that follow from values other than `config`. */}}
{{- define "oxkeeper.chartSettings" -}}
{{- $tls := .Values.tls -}}
{{- $clientAuth := $tls.clientAuth | default "need" -}}
reconfigEnabled=true
standaloneEnabled=false
quorumListenOnAllIPs=true
oxkeeper.bootstrapNeedsAllVoters=true
oxkeeper.console={{ .Values.console | default "off" }}
{{- if $tls.existingSecret }}
secureClientPort=2281
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=/tmp/keystore.pem
ssl.trustStore.location=/tls/ca.crt
ssl.trustStore.type=PEM
ssl.clientAuth={{ $clientAuth }}
client.certReload=true
sslQuorum=true
ssl.quorum.keyStore.location=/tmp/keystore.pem
ssl.quorum.trustStore.location=/tls/ca.crt
ssl.quorum.trustStore.type=PEM
sslQuorumReloadCertFiles=true
oxkeeper.ssl.quorum.sharedCertificate=true
{{- if and (not $tls.allowPlaintext) (eq $clientAuth "need") }}
{{- /* The servers ask each other's plaintext port for its status, so it stays open. */}}
enforce.auth.enabled=true
enforce.auth.schemes=x509
{{- end }}
{{- end }}
{{- end }}

{{/* All keys of zoo.cfg with their texts, as JSON. */}}
{{- define "oxkeeper.settings" -}}
{{- /* As in values.yaml. Helm does not tell a template which values are defaults. */ -}}
{{- $defaults := dict "tickTime" "2000" "initLimit" "10" "syncLimit" "5" "autopurge.purgeInterval" "1" "4lw.commands.whitelist" "srvr,mntr,ruok" -}}
{{- $settings := dict -}}
{{- range include "oxkeeper.chartSettings" . | splitList "\n" -}}
  {{- $pair := splitn "=" 2 . -}}
  {{- $_ := set $settings $pair._0 $pair._1 -}}
{{- end -}}

{{- $given := dict -}}
{{- include "oxkeeper.flatten" (dict "prefix" "" "entries" .Values.config "defaults" $defaults "into" $given) -}}
{{- range $key, $default := $defaults -}}
  {{- if and (not (hasKey $given $key)) (hasKey ($.Values.config | default dict) $key) -}}
    {{- $_ := set $settings $key $default -}}
  {{- end -}}
{{- end -}}

{{- /* The keys that have a value of their own, with its name and its default. */ -}}
{{- $twins := dict "oxkeeper.console" (list "console" "read-only") "ssl.clientAuth" (list "tls.clientAuth" "need") -}}
{{- range $key, $text := $given -}}
  {{- if not (kindIs "invalid" $text) -}}
    {{- if regexMatch `^(server\..*|data(Log)?Dir|clientPort(Address)?|dynamicConfigFile|reconfigEnabled|standaloneEnabled|admin\.(enableServer|serverPort|serverAddress|forceHttps))$` $key -}}
      {{- fail (printf "config.%s is set by the chart; remove it" $key) -}}
    {{- else if eq $key "DigestAuthenticationProvider.superDigest" -}}
      {{- fail (printf "config.%s is set by the chart; put the password in the secret that auth.existingSecret names" $key) -}}
    {{- end -}}
    {{- $twin := get $twins $key -}}
    {{- if and $twin (hasKey $settings $key) -}}
      {{- if not (has (get $settings $key) (list (last $twin) (lower $text))) -}}
        {{- fail (printf "config.%s contradicts %s; remove one of them" $key (first $twin)) -}}
      {{- end -}}
    {{- end -}}
    {{- $_ := set $settings $key $text -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.tls.existingSecret (has (get $settings "ssl.clientAuth" | lower) (list "want" "none")) -}}
  {{- if and (hasKey $settings "enforce.auth.enabled") (not (hasKey $given "enforce.auth.enabled")) (not (hasKey $given "enforce.auth.schemes")) -}}
    {{- fail "with config.ssl.clientAuth, clients would still need a certificate; set tls.clientAuth instead" -}}
  {{- end -}}
{{- end -}}
{{- include "oxkeeper.applyExtraEnv" (dict "root" . "env" .Values.extraEnv "settings" $settings "defaults" $defaults) -}}
{{- range $key, $text := $settings -}}
  {{- include "oxkeeper.checkSetting" (dict "root" $ "source" (print "config." $key) "key" $key "text" $text) -}}
{{- end -}}
{{- toJson $settings -}}
{{- end }}

{{/*
Adds the entries to `into` under their dotted names, except for the chart's defaults. `--set config.a.b=1` arrives as
nested maps, which Helm does not merge with the key `a.b`.
*/}}
{{- define "oxkeeper.flatten" -}}
{{- range $name, $value := .entries -}}
  {{- $key := print $.prefix $name -}}
  {{- if kindIs "map" $value -}}
    {{- include "oxkeeper.flatten" (dict "prefix" (print $key ".") "entries" $value "defaults" $.defaults "into" $.into) -}}
  {{- else -}}
    {{- /* The name of the key's property. */ -}}
    {{- $key = trimPrefix "zookeeper." $key -}}
    {{- $text := $value -}}
    {{- if not (kindIs "invalid" $value) -}}
      {{- $text = include "oxkeeper.settingText" (list $key $value) -}}
    {{- end -}}
    {{- $isDefault := and (hasKey $.defaults $key) (eq (toJson $text) (toJson (get $.defaults $key))) -}}
    {{- /* A dotted null leaves the key to its nested form, which sorts first. */ -}}
    {{- $isReplaced := and (kindIs "invalid" $value) (hasKey $.into $key) -}}
    {{- if or $.prefix (not (or $isDefault $isReplaced)) -}}
      {{- if and (hasKey $.into $key) (ne (toJson $text) (toJson (get $.into $key))) -}}
        {{- fail (printf "config.%s has two values, one under a dotted key and one under nested keys. Remove one; --set 'config.%s=...' replaces the dotted key" $key (replace "." `\.` $key)) -}}
      {{- end -}}
      {{- $_ := set $.into $key $text -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A value in the server's spelling. The argument is a list: the key, and the value. */}}
{{- define "oxkeeper.settingText" -}}
{{- $key := first . -}}
{{- $items := list -}}
{{- range kindIs "slice" (last .) | ternary (last .) (rest .) -}}
  {{- if and (kindIs "float64" .) (regexMatch `^-?\d{16,}$|e\+` (toJson .)) -}}
    {{- fail (printf "config.%s is too large for Helm, which rounds it; put it in quotes" $key) -}}
  {{- end -}}
  {{- /* Unlike toString, toJson prints a large number without an exponent. */ -}}
  {{- $items = append $items (kindIs "string" . | ternary . (toJson .) | trim) -}}
{{- end -}}
{{- $text := join "," $items -}}
{{- if not (or (contains "=" $text) (regexMatch `(?i)password$` $key)) -}}
  {{- $text = regexReplaceAll `,\s+` $text "," -}}
{{- end -}}
{{- if regexMatch `[\pZ\p{Cc}]` $text -}}
  {{- fail (printf "config.%s has a blank or a line break; pass it in extraEnv as ZOO_CFG_%s" $key $key) -}}
{{- end -}}

{{- /* YAML reads yes, no, on and off as booleans, --set does not, and the server takes one spelling for each key. */ -}}
{{- $flag := get (dict "true" "true" "yes" "true" "on" "true" "false" "false" "no" "false" "off" "false") (lower $text) -}}
{{- if has $key (list "skipACL" "forceSync" "leaderServes") -}}
  {{- get (dict "true" "yes" "1" "yes" "false" "no" "0" "no") ($flag | default $text) | required (printf "config.%s must be yes or no" $key) -}}
{{- else if regexMatch `^(oxkeeper\.console|(console|log|auditlog)\.threshold)$` $key -}}
  {{- if eq $flag "true" -}}
    {{- fail (printf "config.%s cannot be %s; docs/reference/configuration.md lists its values" $key $text) -}}
  {{- end -}}
  {{- $flag | empty | ternary $text "off" -}}
{{- else if and (eq $key "4lw.commands.whitelist") (not $text) -}}
  {{- /* No list turns srvr off. */ -}}
  srvr
{{- else if regexMatch `(?i)password$|(^|\.)superUser($|\.)|letAnySaslUserDoX|ensembleAuthName` $key -}}
  {{- $text -}}
{{- else -}}
  {{- $flag | default $text -}}
{{- end -}}
{{- end }}

{{/*
ZOO_CFG_EXTRA wins over other variables and over -D properties. So a default that extraEnv also sets is taken out of
`settings`, and any other contradiction is refused.
*/}}
{{- define "oxkeeper.applyExtraEnv" -}}
{{- $keys := dict -}}
{{- range $key := keys .settings -}}
  {{- $_ := set $keys (regexReplaceAll `[^a-z0-9]` (lower $key) "") $key -}}
{{- end -}}
{{- /* The variables that have a fixed name. ZOO_CFG_* and ZOOKEEPER_* are spelled like their keys. */ -}}
{{- $named := dict
  "ZOO_TICK_TIME" "tickTime" "ZOO_INIT_LIMIT" "initLimit" "ZOO_SYNC_LIMIT" "syncLimit"
  "ZOO_AUTOPURGE_PURGEINTERVAL" "autopurge.purgeInterval" "ZOO_AUTOPURGE_INTERVAL" "autopurge.purgeInterval"
  "ZOO_AUTOPURGE_SNAPRETAINCOUNT" "autopurge.snapRetainCount" "ZOO_AUTOPURGE_RETAIN_COUNT" "autopurge.snapRetainCount"
  "ZOO_4LW_COMMANDS_WHITELIST" "4lw.commands.whitelist" "ZOO_MAX_CLIENT_CNXNS" "maxClientCnxns" "ZOO_MAX_CNXNS" "maxCnxns"
  "ZOO_MAX_SESSION_TIMEOUT" "maxSessionTimeout" "ZOO_PRE_ALLOC_SIZE" "preAllocSize" "ZOO_SNAPCOUNT" "snapCount"
  "ZOO_STANDALONE_ENABLED" "standaloneEnabled" "ZOO_RECONFIG_ENABLED" "reconfigEnabled" "ZOO_PEER_TYPE" "peerType"
  "ZOO_LISTEN_ALLIPS_ENABLED" "quorumListenOnAllIPs" "ZOO_FIPS_MODE" "fips-mode"
  "ZOO_LOG_LEVEL" "console.threshold" "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL" "console.threshold"
  "ZOO_PROMETHEUS_METRICS_PORT_NUMBER" "metricsProvider.httpPort"
  "ZOO_DATA_DIR" "dataDir" "ZOO_DATA_LOG_DIR" "dataLogDir" "ZOO_PORT" "clientPort" "ZOO_PORT_NUMBER" "clientPort"
  "ZOO_ADMINSERVER_ENABLED" "admin.enableServer" "ZOO_ENABLE_ADMIN_SERVER" "admin.enableServer"
  "ZOO_ADMIN_SERVER_PORT_NUMBER" "admin.serverPort" "ZOO_ADMIN_SERVER_ADDRESS" "admin.serverAddress" -}}
{{- range $variable := .env -}}
  {{- $name := trimSuffix "_FILE" $variable.name -}}
  {{- $assigned := dict -}}
  {{- if eq $name "ZOO_CFG_EXTRA" -}}
    {{- fail (printf "extraEnv: %s would replace all settings of the chart; move its entries to config" $variable.name) -}}
  {{- else if and (regexMatch `^ZOO(_MY|_SERVER|KEEPER_SERVER)_ID$` $name) $variable.value (gt (int $.root.Values.replicaCount) 1) -}}
    {{- fail (printf "extraEnv: %s would give all servers the same id; remove it" $variable.name) -}}
  {{- else if and (eq $name "ZOO_SUPER_PASSWORD") (not $.root.Values.auth.existingSecret) -}}
    {{- fail (printf "extraEnv: the jobs would not get %s; put the password in the secret that auth.existingSecret names" $variable.name) -}}
  {{- else if hasKey $named $name -}}
    {{- $_ := set $assigned (get $named $name) $variable.value -}}
  {{- else if regexMatch `^ZOO(KEEPER|_CFG)_` $name -}}
    {{- $letters := regexReplaceAll `^zoo(keeper|_cfg)_|[^a-z0-9]` (lower $name) "" -}}
    {{- $_ := set $assigned (get $keys $letters | default $letters) $variable.value -}}
  {{- else if regexMatch `^((SERVER_)?JVMFLAGS|KAFKA_OPTS|EXTRA_ARGS|JAVA_TOOL_OPTIONS|(JDK)?_JAVA_OPTIONS)$` $name -}}
    {{- range regexFindAll `-D[^\s=]+=[^\s"']*` ($variable.value | default "") -1 -}}
      {{- $pair := trimPrefix "-D" . | trimPrefix "zookeeper." | splitn "=" 2 -}}
      {{- /* These have no property, so the flag would not replace the default. */ -}}
      {{- if not (has $pair._0 (list "tickTime" "initLimit" "syncLimit" "autopurge.purgeInterval")) -}}
        {{- $_ := set $assigned $pair._0 $pair._1 -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
  {{- range $key, $value := $assigned -}}
    {{- if and (eq $name $variable.name) (or $value (and (regexMatch `^ZOO_DATA` $name) (not $variable.valueFrom))) -}}
      {{- include "oxkeeper.checkSetting" (dict "root" $.root "source" (print "extraEnv: " $name) "key" $key "text" ($value | default "")) -}}
    {{- end -}}
    {{- if and (hasKey $.settings $key) (or $value $variable.valueFrom) -}}
      {{- $text := get $.settings $key -}}
      {{- $same := get (dict "true" (list "yes" "on" "1") "false" (list "no" "off" "0")) $text | default list -}}
      {{- if and (hasKey $.defaults $key) (eq $text (get $.defaults $key)) -}}
        {{- $_ := unset $.settings $key -}}
      {{- else if not (has (toString $value | nospace | lower) (append $same (lower $text))) -}}
        {{- fail (printf "extraEnv: %s would have no effect on %s, which config or the chart sets; remove one of them" $variable.name $key) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* Refuses a setting that loses data, or breaks the probes or the jobs. `source` names it in the message. */}}
{{- define "oxkeeper.checkSetting" -}}
{{- $letters := regexReplaceAll `[^a-z0-9]` (lower .key) "" -}}
{{- $on := list "true" "yes" "on" "1" -}}
{{- $needed := dict "clientport" (list "2181") "adminserverport" (list "8080") "adminenableserver" $on
  "adminserveraddress" (list "0.0.0.0" "::" "[::]") "adminforcehttps" (list "false" "no" "off" "0")
  "oxkeeperadminsuperuseronly" $on "digestauthenticationproviderdigestalg" (list "sha1") -}}
{{- $reason := "the probes and the jobs" -}}
{{- if and .root.Values.backup.enabled (has $letters (list "adminsnapshotenabled" "digestauthenticationproviderenabled")) -}}
  {{- $_ := set $needed $letters $on -}}
  {{- $reason = "backups" -}}
{{- end -}}
{{- if and (hasKey $needed $letters) (not (has (lower .text | trim) (get $needed $letters))) -}}
  {{- fail (printf "%s would break %s, which need the value %s; remove it" .source $reason (first (get $needed $letters))) -}}
{{- else if has $letters (list "datadir" "datalogdir") -}}
  {{- $mounts := prepend (.root.Values.extraVolumeMounts | default list) (dict "name" "data" "mountPath" "/data") -}}
  {{- if not (include "oxkeeper.isKept" (list .text $mounts .root.Values.extraVolumes)) -}}
    {{- fail (printf "%s is not on a volume that outlasts the pod; remove it, or name a directory below /data" .source) -}}
  {{- end -}}
{{- else if and (eq .key "jute.maxbuffer") (not (regexMatch `^(\d+|0[xX][0-9a-fA-F]+|\$\(.+\))$` .text)) -}}
  {{- fail (printf "%s: jute.maxbuffer must be a number of bytes without a unit, such as 10485760" .source) -}}
{{- end -}}
{{- end }}

{{/* The ports that the settings can move, as JSON. `tls` is empty without a TLS listener. */}}
{{- define "oxkeeper.ports" -}}
{{- $ports := dict "metricsproviderhttpport" "7000" "secureclientport" "" -}}
{{- range .Values.extraEnv -}}
  {{- $name := .name | replace "ZOO_PROMETHEUS_METRICS_PORT_NUMBER" "ZOO_CFG_metricsProvider.httpPort" -}}
  {{- if and (regexMatch `^ZOO(KEEPER|_CFG)_` $name) .value -}}
    {{- $_ := set $ports (regexReplaceAll `^zoo(keeper|_cfg)_|[^a-z0-9]` (lower $name) "") .value -}}
  {{- end -}}
{{- end -}}
{{- $settings := include "oxkeeper.settings" . | fromJson -}}
{{- $metrics := get $settings "metricsProvider.httpPort" | default $ports.metricsproviderhttpport | atoi | default 7000 -}}
{{- $tls := get $settings "secureClientPort" | default $ports.secureclientport | atoi | default (.Values.tls.existingSecret | empty | ternary 0 2281) -}}
{{- $all := list 2181 2888 3888 8080 $metrics $tls -}}
{{- if ne (len $all) (len (uniq $all)) -}}
  {{- fail "metricsProvider.httpPort and secureClientPort must differ from each other, and from 2181, 2888, 3888 and 8080" -}}
{{- end -}}
{{- toJson (dict "metrics" $metrics "tls" $tls) -}}
{{- end }}
