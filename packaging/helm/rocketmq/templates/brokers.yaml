{{- /* No group's objects name another group but the catalog's, so adding one restarts no pod. */}}
{{- $site := include "rocketmq.site" . | fromJson }}
{{- range include "rocketmq.groups" . | fromJsonArray }}
{{- $keys := dict "brokerClusterName" $.Values.clusterName "brokerName" .name
      "namesrvAddr" (include "rocketmq.nameServers" $) "catalogBrokerName" (include "rocketmq.catalogGroup" $)
      "listenPort" 10911 "storePathRootDir" "/var/lib/rocketmq/store" }}
{{- $podKeys := list (print "brokerIP1=$(POD_NAME)." (include "rocketmq.podDomain" $)) }}
{{- with $site.zone }}{{ $_ := set $keys "zone" . }}{{ end }}
{{- if eq .mode "dledger" }}
{{- $_ := set $keys "enableDLegerCommitLog" true }}
{{- $_ := set $keys "dLegerPeers" (include "rocketmq.peers" (dict "root" $ "name" .name "replicas" .replicas)) }}
{{- $podKeys = append $podKeys (print "dLegerSelfId=" (include "rocketmq.idLetter" $) "$(POD_INDEX)") }}
{{- else }}
{{- $_ := set $keys "enableControllerMode" true }}
{{- $_ := set $keys "controllerAddr" (include "rocketmq.addresses" (dict "root" $ "name" "controller" "replicas" $.Values.controller.replicas "port" 9878)) }}
{{- if $site.zone }}{{ $_ := set $keys "asyncLearner" (eq $site.startsAs "far") }}{{ end }}
{{- end }}
{{- /* The delay is in the probe because evictions do not wait for minReadySeconds. */}}
{{ include "rocketmq.server" (dict "root" $ "component" "broker" "name" .name
      "values" . "replicas" .replicas
      "command" (list "mqbroker" "-c" "/etc/rocketmq/broker.conf")
      "ports" (dict "remoting" 10911 "vip" 10909 "replication" 10912 "metrics" 5557)
      "file" "broker.conf" "keys" $keys "podKeys" $podKeys
      "passwords" (dict "INNER_PASSWORD" "innerPassword" "FORMER_INNER_PASSWORD" "formerInnerPassword"
                        "ADMIN_PASSWORD" "adminPassword")
      "readyAfter" $.Values.dnsCacheSeconds
      "grace" (add 90 (div (dig "settings" "shutdownForwardMillis" 0 . | int) 1000))) }}
{{- end }}
