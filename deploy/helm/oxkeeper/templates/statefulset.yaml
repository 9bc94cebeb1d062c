{{- $name := include "oxkeeper.name" . }}
{{- $tls := .Values.tls }}
{{- $ports := include "oxkeeper.ports" . | fromJson }}
{{- $labels := include "oxkeeper.serverLabels" . | fromYaml }}
{{- range $key, $value := .Values.podLabels }}
{{- if and (hasKey $labels $key) (ne $value (get $labels $key)) }}
{{- fail (printf "podLabels: the chart selects its pods by %s; remove it" $key) }}
{{- end }}
{{- $_ := set $labels $key $value }}
{{- end }}
{{- range .Values.extraVolumes }}
{{- if eq .name "data" }}
{{- fail "extraVolumes: the claim of each pod would replace the volume named data; rename it" }}
{{- end }}
{{- end }}
{{- $mounts := prepend (.Values.extraVolumeMounts | default list) (dict "name" "data" "mountPath" "/data") }}
{{- if not (include "oxkeeper.isKept" (list "/data/version-2" $mounts .Values.extraVolumes)) }}
{{- fail "extraVolumeMounts would hide the data behind a volume that is read-only or does not outlast the pod; choose another mountPath" }}
{{- end }}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail "enabled=false needs a parent chart whose dependency names it as its condition; add that, or remove the value" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "oxkeeper.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  # The first server cannot become ready alone.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels:
      {{- include "oxkeeper.serverLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- toYaml $labels | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "oxkeeper.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      affinity: {{ include "oxkeeper.affinity" . }}
      containers:
        - name: server
          {{- include "oxkeeper.container" . | nindent 10 }}
          {{- if $tls.existingSecret }}
          # A PEM key store is one file. It is written again when the secret has been renewed.
          command:
            - bash
            - -ec
            - |
              combine() {
                (cd /tls/..data && cat tls.key && echo && cat tls.crt) > /tmp/keystore.new &&
                  { cmp -s /tmp/keystore.new /tmp/keystore.pem || mv /tmp/keystore.new /tmp/keystore.pem; }
              }
              combine
              while sleep 10; do combine || true; done &
              exec oxkeeper server --from-env
          {{- else }}
          command: [oxkeeper, server, --from-env]
          {{- end }}
          env:
            - name: ZOO_SERVERS
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-servers, key: servers}
            - {name: ZOO_DATA_DIR, value: /data}
            - {name: ZOO_DATA_LOG_DIR, value: /data}
            - {name: ZOO_ENABLE_PROMETHEUS_METRICS, value: "true"}
            - name: ZOO_SUPER_PASSWORD
              valueFrom:
                secretKeyRef: {name: {{ include "oxkeeper.secret" . | quote }}, key: password}
            # For `kubectl exec`.
            - name: OXKEEPER_AUTH
              value: digest:super:$(ZOO_SUPER_PASSWORD)
            - name: ZOO_CFG_EXTRA
              value: |
                {{- /* Kubernetes reads $$ as $. */}}
                {{- range $key, $text := include "oxkeeper.settings" . | fromJson }}
                {{ $key }}={{ replace "$$" "$$$$" $text }}
                {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: client, containerPort: 2181}
            {{- if $ports.tls }}
            - {name: client-tls, containerPort: {{ $ports.tls }}}
            {{- end }}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: admin, containerPort: 8080}
            - {name: metrics, containerPort: {{ $ports.metrics }}}
          # It succeeds while data is loaded and without a quorum, which a restart would not help.
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: conf, mountPath: /conf}
            - {name: tmp, mountPath: /tmp}
            {{- if $tls.existingSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: conf, emptyDir: {}}
        - {name: tmp, emptyDir: {medium: Memory}}
        {{- if $tls.existingSecret }}
        - name: tls
          secret: {secretName: {{ quote $tls.existingSecret }}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "oxkeeper.storageClass" . }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
