{{- $needed := false }}
{{- range include "rocketmq.groups" . | fromJsonArray }}
{{- if eq .mode "controller" }}{{ $needed = true }}{{ end }}
{{- end }}
{{- if $needed }}
{{- $replicas := .Values.controller.replicas }}
{{- $peers := include "rocketmq.addresses" (dict "root" . "name" "controller" "replicas" $replicas "port" 9878 "idLetter" "n") }}
{{- include "rocketmq.server" (dict "root" . "component" "controller" "name" "controller"
      "values" .Values.controller "replicas" $replicas
      "command" (list "mqcontroller" "-c" "/etc/rocketmq/controller.conf")
      "ports" (dict "remoting" 9878 "metrics" 5559)
      "file" "controller.conf"
      "keys" (dict "controllerDLegerGroup" (include "rocketmq.name" .) "controllerDLegerPeers" $peers
                   "controllerStorePath" "/var/lib/rocketmq/controller")
      "podKeys" (list "controllerDLegerSelfId=n$(POD_INDEX)")
      "passwords" (dict "INNER_PASSWORD" "innerPassword" "FORMER_INNER_PASSWORD" "formerInnerPassword")
      "readyAfter" .Values.dnsCacheSeconds) }}
{{- end }}
