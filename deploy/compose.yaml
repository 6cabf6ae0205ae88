# Five nodes of a cluster on one machine; deploy/form-cluster.sh starts them in the right order.
#
# No port is published: between nodes there is no encryption and no authentication yet, so only the network of
# these containers is trusted. Clients run in it:  docker compose exec node1 genomdb query 'SHOW TABLES'
#
# A prebuilt binary can replace the image: see docs/cluster.md.

name: genomdb

x-node: &node
  image: genomdb:local
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  # Leadership transfer and the last checkpoint take seconds; after this period docker kills the node.
  stop_grace_period: 60s
  healthcheck:
    # Whether the cluster responds through this node.
    test: [CMD, genomdb, cluster, status, --connect, "127.0.0.1:7400"]
    interval: 10s
    timeout: 15s
    retries: 3
    start_period: 60s

x-environment: &environment
  GENOMDB_LISTEN: 0.0.0.0:7400
  GENOMDB_INSECURE: "true"
  GENOMDB_JOIN: node1:7400,node2:7400,node3:7400,node4:7400,node5:7400
  GENOMDB_CONNECT: node1:7400,node2:7400,node3:7400,node4:7400,node5:7400
  GENOMDB_LOG: info

services:
  node1:
    <<: *node
    hostname: node1
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 1
      GENOMDB_ADVERTISE: node1:7400
      GENOMDB_LABELS: zone=a
    volumes: [node1:/data]
  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 2
      GENOMDB_ADVERTISE: node2:7400
      GENOMDB_LABELS: zone=b
    volumes: [node2:/data]
  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 3
      GENOMDB_ADVERTISE: node3:7400
      GENOMDB_LABELS: zone=c
    volumes: [node3:/data]
  node4:
    <<: *node
    hostname: node4
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 4
      GENOMDB_ADVERTISE: node4:7400
      GENOMDB_LABELS: zone=a
    volumes: [node4:/data]
  node5:
    <<: *node
    hostname: node5
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 5
      GENOMDB_ADVERTISE: node5:7400
      GENOMDB_LABELS: zone=b
    volumes: [node5:/data]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
