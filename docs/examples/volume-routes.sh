#!/bin/sh
# Takes a volume from its creation to its deletion, with curl and the routes of volumes alone.
#
#   GRAVEN_API=http://127.0.0.1:7070 volume-routes.sh IMAGE [idle|served [NAME]]
#
# IMAGE is a raw disk image of less than 1 GiB, a multiple of 4 KiB. With "served", the script publishes
# the volume, so that an agent runs a gateway for it. The script creates and deletes the volumes NAME and
# NAME-clone. For TLS, put the credentials into ~/.curlrc. volume-life.sh also survives failures.
set -eu

image=${1:?name a raw disk image} mode=${2:-idle} name=${3:-example}
server=${GRAVEN_API:-http://127.0.0.1:7070}
server=${server%%,*}
volumes=$server/v1/volumes
size=$(($(wc -c <"$image")))
answer=$(mktemp)
trap 'rm "$answer"' EXIT

fail() {
  echo "$*: $(cat "$answer")" >&2
  exit 1
}

# api METHOD PATH [CURL OPTION...] sends a request, and waits for its job. The last body is in $answer.
api() {
  method=$1 url=$volumes$2
  shift 2
  got=$(curl -sS -X "$method" -H 'Prefer: wait=25' -o "$answer" -w '%{http_code} %header{location}' "$@" "$url")
  case $got in
  202*) while grep -Eq '"state":"(waiting|running)"' "$answer"; do
    curl -fsS -H 'Prefer: wait=25' -o "$answer" "$server${got#* }"
  done && has '"state":"done"' ;;
  2*) ;;
  *) fail "$method $url" ;;
  esac
}

has() { grep -Fq "$1" "$answer" || fail "the answer lacks $1"; }

await_state() {
  until api GET "/$name" && grep -Fq "\"state\":\"$1\"" "$answer"; do sleep 1; done
}

api POST '' --json "{\"name\": \"$name\", \"size_bytes\": $size, \"log_capacity_bytes\": 67108864}"
api PUT "/$name/content" -T "$image"
[ "$mode" = idle ] || api PUT "/$name/publication" --json '{}'
await_state "$mode"
curl -fsS "$volumes/$name/content" | cmp - "$image"

api POST "/$name/snapshots" --json '{"name": "monday"}'
api GET "/$name/snapshots/monday" && has "\"size_bytes\":$size"
api POST '' --json "{\"name\": \"$name-clone\", \"from\": {\"volume\": \"$name\", \"snapshot\": \"monday\"}}"
api DELETE "/$name/snapshots/monday"

api POST "/$name/resize" --json '{"size_bytes": 1073741824}'
api PATCH "/$name" --json '{"size_bytes": 2147483648, "limits": {"iops": 2000}}'
api GET "/$name" && has '"size_bytes":2147483648' && has '"iops":2000'

[ "$mode" = idle ] || api DELETE "/$name/publication"
await_state idle
api DELETE "/$name"
curl -fsS "$volumes/$name-clone/content" | cmp - "$image"
api DELETE "/$name-clone"
echo "both downloads were identical, and the volumes are deleted"
