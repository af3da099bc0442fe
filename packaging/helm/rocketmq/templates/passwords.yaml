{{- /* The stores' passwords are sealed under innerPassword, so the Secret outlasts the release as
       the volumes do. It is immutable because `helm template` can't look it up, and draws anew. */}}
{{- if not .Values.accessControl.existingSecret }}
{{- $name := include "rocketmq.passwordSecret" . }}
{{- $installed := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "rocketmq.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- range list "adminPassword" "innerPassword" "consolePassword" }}
  {{ . }}: {{ get $installed . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
{{- end }}
