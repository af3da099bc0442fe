{{- if .Values.console.enabled }}
{{- $users := "/etc/rocketmq-users/users" }}
{{- $passwords := dict }}
{{- if not .Values.console.existingUsersSecret }}
{{- $users = "/etc/rocketmq/users" }}
{{- $passwords = dict "CONSOLE_PASSWORD" "consolePassword" }}
{{- end }}
{{- include "rocketmq.server" (dict "root" . "component" "console" "name" "console"
      "values" .Values.console "replicas" 1
      "command" (concat (list "mqconsole" "--listen" "0.0.0.0:8082" "--data" "/var/lib/rocketmq/console" "--users" $users)
                        .Values.console.args)
      "ports" (dict "http" 8082)
      "file" "users" "passwords" $passwords "admin" true) }}
{{- end }}
