{{- if .Values.proxy.replicas }}
{{- /* Routes must not name a proxy's pod: its address ends with it. */}}
{{- $address := printf "%s-proxy.%s:8080" (include "rocketmq.name" .) (include "rocketmq.serviceDomain" .) }}
{{- with .Values.external }}
{{- if and .enabled .host }}{{ $address = printf "%s:%d" .host (int .port) }}{{ end }}
{{- end }}
{{- $stop := add (dig "settings" "shutdownDelaySeconds" 0 .Values.proxy) (dig "settings" "grpcShutdownTimeSeconds" 5 .Values.proxy) }}
{{- include "rocketmq.server" (dict "root" . "component" "proxy" "name" "proxy"
      "values" .Values.proxy "replicas" .Values.proxy.replicas
      "command" (list "mqproxy" "-pc" "/etc/rocketmq/rmq-proxy.json")
      "ports" (dict "grpc" 8081 "remoting" 8080 "metrics" 5557)
      "file" "rmq-proxy.json"
      "keys" (dict "rocketMQClusterName" .Values.clusterName "namesrvAddr" (include "rocketmq.nameServers" .)
                   "grpcServerPort" 8081 "remotingListenPort" 8080)
      "defaults" (dict "remotingAccessAddr" $address
                       "routeAuthenticationEnabled" (eq .Values.accessControl.mode "enforcing"))
      "passwords" (dict "INNER_PASSWORD" "innerPassword")
      "grace" (add 30 $stop)) }}
{{- end }}
