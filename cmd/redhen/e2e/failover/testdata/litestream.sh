#!/bin/sh
# Restores the SQLite database ./db from the service's bucket, and replicates it while the command
# in the arguments runs. Litestream expands the variables in its configuration.
set -e
cat > litestream.yml <<'END'
logging:
  level: warn
dbs:
  - path: db
    monitor-interval: 250ms
    replica:
      type: s3
      bucket: ${REDHEN_BUCKET}
      path: db
      endpoint: ${AWS_ENDPOINT_URL}
      region: ${AWS_REGION}
      force-path-style: true
      sync-interval: 250ms
END
litestream restore -config litestream.yml -if-db-not-exists -if-replica-exists db
exec litestream replicate -config litestream.yml -exec "$*"
