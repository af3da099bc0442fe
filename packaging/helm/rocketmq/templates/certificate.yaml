{{- /* The authority is made once. The certificate is issued again when its names change. */}}
{{- if and (ne .Values.tls.mode "disabled") (not .Values.tls.existingSecret) }}
{{- $name := include "rocketmq.name" . }}
{{- $hosts := list (print "*." (include "rocketmq.podDomain" .)) "localhost" }}
{{- range list "namesrv" "proxy" "console" }}
{{- $short := print $name "-" . }}
{{- $hosts = concat $hosts (list $short (print $short "." $.Release.Namespace) (print $short "." $.Release.Namespace ".svc")
      (print $short "." (include "rocketmq.serviceDomain" $))) }}
{{- end }}
{{- $ips := list "127.0.0.1" }}
{{- with .Values.external.host }}
{{- if regexMatch "^[0-9.]+$" . }}{{ $ips = append $ips . }}{{ else }}{{ $hosts = append $hosts . }}{{ end }}
{{- end }}
{{- $names := concat $hosts $ips | join "," }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace (include "rocketmq.tlsSecret" .) }}
{{- $data := $installed.data }}
{{- if ne $names (dig "metadata" "annotations" "rocketmq/names" "" $installed) }}
{{- $authority := "" }}
{{- if get ($data | default dict) "ca.key" }}
{{- $authority = buildCustomCert (get $data "ca.crt") (get $data "ca.key") }}
{{- else }}
{{- $authority = genCA (print $name " authority") 3650 }}
{{- end }}
{{- $issued := genSignedCert $name $ips $hosts 3650 $authority }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "ca.key" (b64enc $authority.Key)
      "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) }}
{{- end }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "rocketmq.tlsSecret" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "rocketmq.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    rocketmq/names: {{ quote $names }}
data: {{- toYaml $data | nindent 2 }}
{{- end }}
