#!/bin/sh
# Runs Gitea with its attachments in the service's bucket. Its Git repositories do not move.
set -e
cat > app.ini <<END
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = $PWD
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = $REDHEN_PORT
ROOT_URL = $REDHEN_URL/
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
PATH = $PWD/db
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 10000
[security]
INSTALL_LOCK = true
DISABLE_QUERY_AUTH_TOKEN = false
[oauth2]
; With the default, RS256, Gitea would generate a 4096-bit RSA key at the start of every run.
JWT_SIGNING_ALGORITHM = HS256
[attachment]
STORAGE_TYPE = minio
MINIO_ENDPOINT = ${AWS_ENDPOINT_URL#http://}
MINIO_ACCESS_KEY_ID = $AWS_ACCESS_KEY_ID
MINIO_SECRET_ACCESS_KEY = $AWS_SECRET_ACCESS_KEY
MINIO_BUCKET = $REDHEN_BUCKET
[cron.update_checker]
ENABLED = false
END
exec gitea web --config "$PWD/app.ini"
