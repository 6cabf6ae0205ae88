#!/bin/sh
# Starts the nodes of compose.yaml, waits for their cluster, and writes the token `admin` to admin.token once.
set -eu
cd "$(dirname "$0")"

genomdb() {
    docker compose exec -T node1 genomdb "$@"
}

if [ -e bin/genomdb ]; then
    echo "the image takes $PWD/bin/genomdb instead of compiling"
    export GENOMDB_BINARIES=prebuilt
fi
docker compose build node1
docker compose up --detach --wait
genomdb cluster status --wait 300 --healthy

tokens=$(genomdb token list)
if ! echo "$tokens" | grep -q '^admin '; then
    umask 077
    genomdb token create admin --role admin >admin.token
fi
echo "connect with: gql --host http://127.0.0.1:7480 --token-file $PWD/admin.token"
