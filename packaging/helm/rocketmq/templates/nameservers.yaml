{{- /* A new NameServer tells no routes until each broker can have found it: partial routes would
       move queues between consumers. A single one has no other to answer meanwhile. */}}
{{- $defaults := dict }}
{{- if and (gt (int .Values.nameServer.replicas) 1) .Values.dnsCacheSeconds }}
{{- $defaults = dict "needWaitForService" true "waitSecondsForService" .Values.dnsCacheSeconds }}
{{- end }}
{{- include "rocketmq.server" (dict "root" . "component" "namesrv" "name" "namesrv"
      "values" .Values.nameServer "replicas" .Values.nameServer.replicas
      "command" (list "mqnamesrv" "-c" "/etc/rocketmq/namesrv.conf")
      "ports" (dict "remoting" 9876 "metrics" 5558)
      "file" "namesrv.conf"
      "keys" (dict "listenPort" 9876 "kvConfigPath" "/var/lib/rocketmq/namesrv/kvConfig.json")
      "defaults" $defaults
      "passwords" (dict "INNER_PASSWORD" "innerPassword" "FORMER_INNER_PASSWORD" "formerInnerPassword")
      "admin" true) }}
