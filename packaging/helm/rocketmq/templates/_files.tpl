{{/* The text of the servers' files. */}}

{{/* A properties file from a dict. toJson keeps large numbers from getting an exponent. */}}
{{- define "rocketmq.properties" -}}
{{- range $key, $value := . }}
{{- $key }}={{ kindIs "string" $value | ternary (toString $value | replace "\\" "\\\\") (toJson $value) }}
{{ end }}
{{- end }}

{{/* A server's file. Takes what "rocketmq.server" takes. */}}
{{- define "rocketmq.serverFile" -}}
{{- $keys := merge (dict "metricsExporterType" "PROM" "metricsPromExporterPort" .ports.metrics) .keys }}
{{- $reserved := list "innerClientAuthenticationCredentials" "initAuthenticationUser" "formerInnerSecretKey"
      "authenticationEnabled" "authorizationEnabled" "accessLogOnly" "useTLS" "tlsMode"
      "brokerIP1" "enableDLegerCommitLog" "dLegerPeers" "dLegerSelfId" "enableControllerMode" "controllerDLegerSelfId" }}
{{- $mode := .root.Values.accessControl.mode }}
{{- /* A proxy can't only log. Without its switches it leaves the decision to the brokers. */}}
{{- if or (eq $mode "enforcing") (and (eq $mode "logOnly") (ne .component "proxy")) }}
{{- $_ := set $keys "authenticationEnabled" true }}
{{- $_ := set $keys "authorizationEnabled" true }}
{{- if eq $mode "logOnly" }}{{ $_ := set $keys "accessLogOnly" true }}{{ end }}
{{- end }}
{{- $all := deepCopy (.defaults | default dict) }}
{{- range $key, $value := .values.settings }}
{{- if or (hasKey $keys $key) (has $key $reserved) }}
{{- fail (printf "the settings of %s have %s, which the chart sets itself. Remove it: values.yaml has what can be chosen" $.name $key) }}
{{- end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- $all = merge $all $keys }}
{{- if hasSuffix ".json" .file }}{{ toPrettyJson $all }}{{ else }}{{ include "rocketmq.properties" $all }}{{ end }}
{{- end }}

{{/* Takes root and component. */}}
{{- define "rocketmq.tlsFile" -}}
{{- $tls := .root.Values.tls }}
{{- $keys := dict "tls.server.mode" $tls.mode }}
{{- if ne $tls.mode "disabled" }}
{{- $_ := merge $keys (dict "tls.enable" $tls.betweenServers "tls.client.trustCertPath" "/etc/rocketmq-tls/ca.crt"
      "tls.server.certPath" "/etc/rocketmq-tls/tls.crt" "tls.server.keyPath" "/etc/rocketmq-tls/tls.key") }}
{{- if $tls.requireClientCertificate }}
{{- $_ := merge $keys (dict "tls.client.certPath" "/etc/rocketmq-tls/tls.crt" "tls.client.keyPath" "/etc/rocketmq-tls/tls.key") }}
{{- end }}
{{- if ne .component "console" }}
{{- /* The kubelet and Prometheus have no certificate to show, and the metrics have no login. */}}
{{- $_ := set $keys "tls.http.mode" "permissive" }}
{{- if $tls.requireClientCertificate }}
{{- $_ := merge $keys (dict "tls.server.need.client.auth" "require" "tls.server.trustCertPath" "/etc/rocketmq-tls/ca.crt") }}
{{- end }}
{{- end }}
{{- end }}
{{- include "rocketmq.properties" $keys }}
{{- end }}
