{{/*
The ConfigMap, the StatefulSet or Deployment, and the disruption budget of one kind of server. Takes:
  root, component   the root context; namesrv, controller, broker, proxy or console
  name              the end of the objects' names: the component, or a group's name
  values, replicas  its part of the values. With `storage` there, it is a StatefulSet
  command, ports    ports by their names
  file              its file in /etc/rocketmq
  keys, defaults    of that file. `settings` may override only the defaults
  podKeys           lines of that file that differ from pod to pod, with $(POD_NAME) or $(POD_INDEX)
  passwords         the keys of the Secret that configure.sh gets, by their variables
  admin             whether the container gets the NameServers and the user admin in variables
  readyAfter, grace seconds until the first readiness probe, and from deletion to SIGKILL
*/}}
{{- define "rocketmq.server" -}}
{{- $name := print (include "rocketmq.name" .root) "-" .name }}
{{- $files := dict "configure.sh" (.root.Files.Get "files/configure.sh") "tls.properties" (include "rocketmq.tlsFile" .) }}
{{- if .keys }}{{ $_ := set $files .file (include "rocketmq.serverFile" .) }}{{ end }}
{{- $labels := merge (include "rocketmq.labels" .root | fromYaml) (include "rocketmq.selector" . | fromYaml) }}
{{- /* Other files get another name, so a pod that the rollout has not reached keeps its own. */}}
{{- $configMap := print $name "-" (toJson $files | sha256sum | trunc 10) }}
{{- $annotations := dict }}
{{- with .ports.metrics }}
{{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" (toString .)) }}
{{- end }}
{{- /* Helm deletes a ConfigMap that is no longer rendered, and those pods need theirs to restart. */}}
{{- $configMaps := dict $configMap $files }}
{{- $selector := include "rocketmq.selector" . | fromYaml }}
{{- range (lookup "v1" "Pod" .root.Release.Namespace "").items }}
{{- $podLabels := .metadata.labels | default dict }}
{{- if deepEqual $podLabels (merge (deepCopy $selector) $podLabels) }}
{{- range .spec.volumes }}
{{- if and (eq .name "chart") (not (hasKey $configMaps .configMap.name)) }}
{{- with lookup "v1" "ConfigMap" $.root.Release.Namespace .configMap.name }}
{{- $_ := set $configMaps .metadata.name .data }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $mapName, $data := $configMaps }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $mapName }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
  annotations:
    {{- /* Argo CD can't look the pods up. It deletes an outdated map once the rollout has succeeded. */}}
    argocd.argoproj.io/sync-options: PruneLast=true
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- if gt (int .replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "rocketmq.selector" . | nindent 6 }}
{{- end }}
---
apiVersion: apps/v1
kind: {{ if .values.storage }}StatefulSet{{ else }}Deployment{{ end }}
metadata:
  name: {{ $name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
  {{- if eq .component "broker" }}
  annotations:
    rocketmq/mode: {{ .values.mode }}
    rocketmq/cluster: {{ .root.Values.clusterName | quote }}
    {{- $site := include "rocketmq.site" .root | fromJson }}
    {{- if $site.zone }}
    rocketmq/zone: {{ quote $site.zone }}
    rocketmq/starts-as: {{ quote $site.startsAs }}
    {{- end }}
  {{- end }}
spec:
  replicas: {{ int .replicas }}
  selector:
    matchLabels: {{- include "rocketmq.selector" . | nindent 6 }}
  {{- with .values.storage }}
  serviceName: {{ include "rocketmq.name" $.root }}-headless
  {{- /* No member of a group is ready before the others run. */}}
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "rocketmq.storageClass" $ }}
        {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "rocketmq.volumeSize" $ | quote }}
  {{- else }}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  {{- end }}
  template:
    metadata:
      {{- /* Without the chart's version: only a change of the pod itself restarts it. */}}
      labels: {{- merge (include "rocketmq.selector" . | fromYaml) (.values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- mergeOverwrite $annotations (.values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec: {{- include "rocketmq.pod" (set . "configMap" $configMap) | nindent 6 }}
{{- end }}
