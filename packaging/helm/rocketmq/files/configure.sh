#!/usr/bin/env bash
# The init container of each pod. Writes the server's files into /etc/rocketmq from those of the
# ConfigMap beside this script, and adds what a ConfigMap can't hold: passwords, and the pod's keys.
#   configure.sh FILE [KEY=VALUE…]
set -euo pipefail
export LC_ALL=C
umask 077
from=${0%/*}
file=$1
to=/etc/rocketmq/$file

fail() { echo "$*" >&2; exit 2; }

# check KEY PASSWORD
check() {
  [[ -n $2 ]] || fail "$1 in the Secret $SECRET_NAME is empty"
  [[ $2 != *[[:cntrl:]]* ]] ||
    fail "$1 in the Secret $SECRET_NAME has a line break or another control character." \
      "A file often ends in one: make the Secret with --from-literal"
}

double_backslashes() { printf %s "${1//\\/\\\\}"; }

json_string() {
  local text
  text=$(double_backslashes "$1")
  printf '"%s"' "${text//\"/\\\"}"
}

property() { printf '%s=%s\n' "$1" "$(double_backslashes "$2")"; }

inner_user() { printf '{"accessKey":"inner","secretKey":%s}' "$(json_string "$INNER_PASSWORD")"; }

properties() {
  cat "$from/$file"
  printf '%s\n' "$@"
  property innerClientAuthenticationCredentials "$(inner_user)"
  if [[ -n ${FORMER_INNER_PASSWORD:-} ]]; then
    property formerInnerSecretKey "$FORMER_INNER_PASSWORD"
  fi
  if [[ -v ADMIN_PASSWORD ]]; then
    property initAuthenticationUser \
      "{\"username\":\"admin\",\"password\":$(json_string "$ADMIN_PASSWORD")}"
  fi
}

json() {
  local object
  object=$(< "$from/$file")
  printf '{\n  "innerClientAuthenticationCredentials": %s,%s\n' \
    "$(json_string "$(inner_user)")" "${object#\{}"
}

if [[ -v INNER_PASSWORD ]]; then check innerPassword "$INNER_PASSWORD"; fi
if [[ -v ADMIN_PASSWORD ]]; then check adminPassword "$ADMIN_PASSWORD"; fi
if [[ -v CONSOLE_PASSWORD ]]; then check consolePassword "$CONSOLE_PASSWORD"; fi
if [[ -n ${FORMER_INNER_PASSWORD:-} ]]; then check formerInnerPassword "$FORMER_INNER_PASSWORD"; fi

cat "$from/tls.properties" > /etc/rocketmq/tls.properties
case $file in
  *.conf) properties "${@:2}" > "$to" ;;
  *.json) json > "$to" ;;
  users)
    if [[ -v CONSOLE_PASSWORD ]]; then
      printf '%s\n' "$CONSOLE_PASSWORD" | mqconsole --users "$to" --add-user admin --role admin
    fi
    ;;
esac
