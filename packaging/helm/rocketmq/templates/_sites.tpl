{{/* A cluster at two sites. These take the root context unless they say otherwise. */}}

{{/* The values under `site` as JSON. `helm upgrade --reuse-values` of an older release lacks the defaults. */}}
{{- define "rocketmq.site" -}}
{{- $empty := dict "zone" "" "startsAs" "" "other" (dict "brokers" dict) }}
{{- mergeOverwrite $empty (deepCopy (.Values.site | default dict)) | toJson }}
{{- end }}

{{/* What follows the name of a pod at the other site. */}}
{{- define "rocketmq.otherPodDomain" -}}
{{- with .Values.site.other }}{{ .name }}-headless.{{ .namespace }}.svc.{{ .clusterDomain }}{{ end }}
{{- end }}

{{/* The letter with which the DLedger ids of this release begin. */}}
{{- define "rocketmq.idLetter" -}}
{{ eq (include "rocketmq.site" . | fromJson).startsAs "far" | ternary "f" "n" }}
{{- end }}

{{/* dLegerPeers, which is the same at both sites. Takes root, and the name and replicas of a replica group.
     It has the roles of the first start. After a move, the roles in the brokers' logs take precedence. */}}
{{- define "rocketmq.peers" -}}
{{- $site := include "rocketmq.site" .root | fromJson }}
{{- $home := dict "root" .root "name" .name "replicas" .replicas "port" 10912 }}
{{- $far := merge (dict "atOtherSite" true "replicas" (get $site.other.brokers .name)) $home }}
{{- if eq $site.startsAs "far" }}
{{- $own := $home }}
{{- $home = $far }}
{{- $far = $own }}
{{- end }}
{{- include "rocketmq.addresses" (set $home "idLetter" "n") }}
{{- if $site.zone }};{{ include "rocketmq.addresses" (merge (dict "idLetter" "f" "suffix" "/learner") $far) }}{{ end }}
{{- end }}

{{/* Refuses values under `site` that are incomplete or do not go with the others. */}}
{{- define "rocketmq.checkSite" -}}
{{- $site := include "rocketmq.site" . | fromJson }}
{{- if $site.zone }}
{{- if not $site.startsAs }}{{ fail "site.zone needs site.startsAs: home at one site, and far at the other" }}{{ end }}
{{- range list "name" "namespace" "clusterDomain" "nameServers" }}
{{- if not (get $site.other .) }}{{ fail (printf "site.zone needs site.other.%s, to find the pods of the other site" .) }}{{ end }}
{{- end }}
{{- if eq (include "rocketmq.podDomain" .) (include "rocketmq.otherPodDomain" .) }}
{{- fail "site.other names this release. The sites must differ in name, namespace or clusterDomain, so that their pods have different DNS names" }}
{{- end }}
{{- if not .Values.accessControl.existingSecret }}
{{- fail "site.zone needs accessControl.existingSecret, because both sites must have the same passwords" }}
{{- end }}
{{- if and (ne .Values.tls.mode "disabled") (not .Values.tls.existingSecret) }}
{{- fail "site.zone needs tls.existingSecret, because each site must trust the certificate of the other" }}
{{- end }}
{{- if not .Values.catalogGroup }}
{{- fail "site.zone needs catalogGroup, because both sites must name the same replica group" }}
{{- end }}
{{- $unknown := deepCopy $site.other.brokers }}
{{- range include "rocketmq.groups" . | fromJsonArray }}
{{- $_ := unset $unknown .name }}
{{- if and (eq .mode "dledger") (not (hasKey $site.other.brokers .name)) }}
{{- fail (printf "site.other.brokers lacks %s. Give the number of its replicas at the other site" .name) }}
{{- end }}
{{- if and (eq .mode "dledger") (hasPrefix "f" (dig "settings" "preferredLeaderId" "" . | toString)) }}
{{- fail (printf "the preferredLeaderId of %s names a member that starts as a learner. Move the home with `mqadmin switchSite` instead" .name) }}
{{- end }}
{{- end }}
{{- range $name, $_ := $unknown }}{{ fail (printf "site.other.brokers has %s, which is not in groups" $name) }}{{ end }}
{{- else if or $site.startsAs (compact (values $site.other)) }}
{{- fail "the values under site need site.zone, the name of this site" }}
{{- end }}
{{- end }}

{{/* Refuses a change of `site` that would harm a running replica group.
     Takes root, its name, the annotations of its StatefulSet, and whether `confirm` names it. */}}
{{- define "rocketmq.checkSiteChange" -}}
{{- $site := include "rocketmq.site" .root | fromJson }}
{{- $zone := get .annotations "rocketmq/zone" }}
{{- $startedAs := get .annotations "rocketmq/starts-as" | default "home" }}
{{- if ne $startedAs ($site.startsAs | default "home") }}
{{- fail (printf "the replica group %s has started as %s here, so site.startsAs must be %s. To move the home, run `mqadmin switchSite` and leave the values as they are" .name $startedAs $startedAs) }}
{{- else if and $zone $site.zone (ne $zone $site.zone) }}
{{- fail (printf "site.zone is %s, and can't change: restarted brokers would count as another site" $zone) }}
{{- else if and $zone (not $site.zone) (not .confirmed) }}
{{- fail (printf "the replica group %s has a second site, but site.zone is empty. To give that site up, first make %s the home and remove the other members. Then upgrade with --set 'confirm={%s}'" .name $zone .name) }}
{{- end }}
{{- end }}
