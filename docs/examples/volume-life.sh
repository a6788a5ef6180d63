#!/bin/sh
# Takes a volume through its life with curl and jq. Agents do the work, so no gateway is needed.
#
#   GRAVEN_API=http://127.0.0.1:7070 volume-life.sh IMAGE [STORE [NAME]]
#
# IMAGE is a small raw disk image, a multiple of 4 KiB. STORE is a folder or a bucket to which the
# volume moves; an agent's --job-store must name it. The script creates and deletes the volumes
# NAME and NAME-template.
# GRAVEN_API may list several servers, with commas. For TLS, put the credentials into ~/.curlrc.
#
# The script survives the death of servers, agents and gateways. Copy its functions for your own.
set -eu

image=${1:?name a raw disk image} store=${2:-} name=${3:-example}
servers=${GRAVEN_API:-http://127.0.0.1:7070}
patience=300 # seconds for which a step is repeated
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

fail() {
  echo "$*" >&2
  exit 1
}

# send PATH [CURL OPTION...] sends one request, and succeeds if the server has answered with 2xx.
# The body is in $work/answer. After a failure, $problem is the problem's type. It is "no-answer" if
# the request may have been carried out; the next request then goes to the next server.
send() {
  path=$1
  shift
  : >"$work/answer"
  status=$(curl -sS --connect-timeout 5 --speed-limit 1 --speed-time 180 -o "$work/answer" -w '%{http_code}' \
    "$@" "${servers%%,*}/v1/$path" 2>"$work/error") || status=000
  case $status in
  2??) return ;;
  4??) problem=$(jq -r '.type | ltrimstr("urn:graven:problem:")' "$work/answer") detail=$(jq -r '.detail // .title' "$work/answer") ;;
  *)
    problem=no-answer detail="status $status $(cat "$work/error")"
    case $servers in *,*) servers=${servers#*,},${servers%%,*} ;; esac
    ;;
  esac
  return 1
}

# again [PROBLEM...] waits a second if the last problem is transient or is listed, and else ends the script.
again() {
  case " no-answer rate-limited too-many-jobs $* " in
  *" $problem "*) [ "$(date +%s)" -lt "$deadline" ] || fail "still after $patience s: $problem: $detail" ;;
  *) fail "$problem: $detail" ;;
  esac
  echo "  again after $problem: $detail" >&2
  sleep 1
}

renew() { deadline=$(($(date +%s) + patience)); }

# get PATH [CURL OPTION...] reads until a server answers.
get() {
  renew
  until send "$@"; do again store-unreachable transfer-failed; done
}

answer() { jq -r "$1" "$work/answer"; }

# follow waits for the end of the job in $work/answer, and succeeds if the job is done.
follow() {
  id=$(answer .job_id)
  while answer .state | grep -Eqx 'waiting|running'; do
    get "jobs/$id" -H 'Prefer: wait=2'
    answer 'select(.ended_at | not) | "  \(.state): \(.waits_for // .progress.text // .owner)"' >&2
  done
  answer '.result.warnings[]? | "  warning: \(.)"' >&2
  problem=$(answer '.problem.type // "" | ltrimstr("urn:graven:problem:")') detail=$(answer .problem.detail)
  [ -z "$problem" ]
}

# These refusals end when another job has ended, or when the volume's gateway has stopped.
busy='job-conflict jobs-unavailable log-in-use other-host'

# job KIND VOLUME [MEMBERS] runs a job. MEMBERS are more members of the request, as JSON without braces.
# While agents are down, a job may find no place for a log or a copy. A new job then tries again.
job() {
  echo "$1 $2"
  renew
  limit=$deadline
  until submit "$@" && follow; do
    deadline=$limit
    again no-placement
  done
}

# submit KIND VOLUME [MEMBERS] creates a job.
#
# The server answers a repeated Idempotency-Key with the first job, so a repeated request does
# nothing twice. A job that destroys data also names the volume's ETag, because a restore of etcd
# forgets the keys. After a lost answer, the ETag must stay the same.
submit() {
  key=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ') lost='' etag=''
  request="{\"kind\": \"$1\", \"volume\": \"$2\"${3:+, $3}}"
  case $1 in rollback | shrink | delete) destroys=yes ;; *) destroys='' ;; esac
  renew
  while :; do
    if [ "$destroys" ] && [ ! "$lost" ]; then
      until send "volumes/$2" --etag-save "$work/etag"; do again; done
      etag=$(cat "$work/etag")
    fi
    send jobs -H 'Content-Type: application/json' -H "Idempotency-Key: $key" -H "If-Match:$etag" -d "$request" && return
    case $problem in
    no-answer) lost=yes ;;
    no-placement) return 1 ;;
    precondition-failed) [ ! "$lost" ] || fail "volume $2 has changed, and the $1 may have happened: look at the volume" ;;
    log-in-use | other-host) lost='' ;; # the ETag was right, and no job has the key
    esac
    again "$busy precondition-failed"
  done
}

# upload VOLUME FILE replaces the disk's content. An upload can't be continued, so it starts again after a failure.
upload() {
  echo "upload $1"
  renew
  limit=$deadline
  until send "volumes/$1/content?format=raw&replace=true" -T "$2" && follow; do
    deadline=$limit
    again "$busy upload-incomplete store-unreachable job-failed job-cancelled outcome-unknown"
  done
}

size=$(($(wc -c <"$image")))
small='"log_capacity_bytes": 67108864' # optional; the default is 256 MiB

job create "$name-template" "\"size_bytes\": $size, $small"
upload "$name-template" "$image"
job snapshot "$name-template" '"snapshot": "golden"'
job clone "$name" "\"from\": {\"volume\": \"$name-template\", \"snapshot\": \"golden\"}, $small"
job flatten "$name"
job delete "$name-template" '"with_snapshots": true'
job grow "$name" "\"size_bytes\": $((2 * size))"

# The rollback undoes an upload of the wrong image.
job snapshot "$name" '"snapshot": "good"'
head -c $((2 * size)) /dev/urandom >"$work/wrong"
upload "$name" "$work/wrong"
job rollback "$name" '"snapshot": "good"'

[ -z "$store" ] || job move "$name" "\"store\": $(jq -n --arg store "$store" '$store')"
job snapshot "$name" '"snapshot": "last"'
echo "download $name"
get "volumes/$name/snapshots/last/content"
{ cat "$image" && head -c "$size" /dev/zero; } | cmp - "$work/answer"
job delete "$name" '"with_snapshots": true'
echo "the download was identical to the image"
