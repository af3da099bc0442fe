{{/* Names, labels and addresses. These take the root context unless they say otherwise. */}}

{{- define "rocketmq.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* What follows a Service's name in DNS. */}}
{{- define "rocketmq.serviceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* What follows a pod's name. All pods share it, so one wildcard also covers added groups. */}}
{{- define "rocketmq.podDomain" -}}
{{ include "rocketmq.name" . }}-headless.{{ include "rocketmq.serviceDomain" . }}
{{- end }}

{{- define "rocketmq.passwordSecret" -}}
{{ .Values.accessControl.existingSecret | default (print (include "rocketmq.name" .) "-passwords") }}
{{- end }}

{{- define "rocketmq.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "rocketmq.name" .) "-tls") }}
{{- end }}

{{/* Empty for the namespace's default account. */}}
{{- define "rocketmq.serviceAccount" -}}
{{- with .Values.serviceAccount }}
{{- .name | default (.create | default false | ternary (include "rocketmq.name" $) "") }}
{{- end }}
{{- end }}

{{- define "rocketmq.releaseSelector" -}}
app.kubernetes.io/name: rocketmq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes root, component, and for a broker the name of its group. */}}
{{- define "rocketmq.selector" -}}
{{ include "rocketmq.releaseSelector" .root }}
app.kubernetes.io/component: {{ .component }}
{{- if eq .component "broker" }}
rocketmq/group: {{ .name | quote }}
{{- end }}
{{- end }}

{{- define "rocketmq.labels" -}}
{{ include "rocketmq.releaseSelector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The pods of a StatefulSet as host:port;host:port. Takes root, name, replicas and port.
     With `idLetter`, each begins with its id, as in n0-host:port. With `suffix`, each ends in that.
     With `atOtherSite`, they are the pods of the release at the other site. */}}
{{- define "rocketmq.addresses" -}}
{{- $release := include "rocketmq.name" .root }}
{{- $domain := include "rocketmq.podDomain" .root }}
{{- if .atOtherSite }}
{{- $release = .root.Values.site.other.name }}
{{- $domain = include "rocketmq.otherPodDomain" .root }}
{{- end }}
{{- range $index := until (int .replicas) }}
{{- if $index }};{{ end }}
{{- with $.idLetter }}{{ . }}{{ $index }}-{{ end }}
{{- $release }}-{{ $.name }}-{{ $index }}.{{ $domain }}:{{ $.port }}{{ $.suffix | default "" }}
{{- end }}
{{- end }}

{{/* Those of both sites, if there are two. */}}
{{- define "rocketmq.nameServers" -}}
{{ include "rocketmq.addresses" (dict "root" . "name" "namesrv" "replicas" .Values.nameServer.replicas "port" 9876) }}
{{- with (include "rocketmq.site" . | fromJson).other.nameServers -}}
;{{ include "rocketmq.addresses" (dict "root" $ "name" "namesrv" "replicas" . "port" 9876 "atOtherSite" true) }}
{{- end }}
{{- end }}

{{/* The groups as a JSON array, each with the values of `broker` that it does not override. */}}
{{- define "rocketmq.groups" -}}
{{- $groups := list }}
{{- range .Values.groups }}
{{- $group := mergeOverwrite (deepCopy $.Values.broker) . }}
{{- $_ := set $group "replicas" ($group.replicas | default (eq $group.mode "dledger" | ternary 3 2)) }}
{{- $groups = append $groups $group }}
{{- end }}
{{- toJson $groups }}
{{- end }}

{{/* The catalog stays where it is installed, so that a new order of `groups` does not move it. */}}
{{- define "rocketmq.catalogGroup" -}}
{{- $installed := lookup "v1" "Service" .Release.Namespace (print (include "rocketmq.name" .) "-headless") }}
{{- .Values.catalogGroup | default (dig "metadata" "annotations" "rocketmq/catalog" (first .Values.groups).name $installed) }}
{{- end }}
