# Five nodes on one machine; deploy/form-cluster.sh starts them and creates a token. See docs/guides/deployment.md.
#
# Nothing is encrypted, so HTTP is published on this machine's loopback only, and the inter-node port not at all.

name: genomdb

x-node: &node
  image: genomdb:local
  build:
    context: ..
    dockerfile: deploy/Dockerfile
    args:
      BINARIES: ${GENOMDB_BINARIES:-build}
  restart: unless-stopped
  # Leadership transfer and the last checkpoint take seconds; after this period docker kills the node.
  stop_grace_period: 60s
  configs:
    - {source: node, target: /etc/genomdb.yaml}

x-environment: &environment
  GENOMDB_CONFIG: /etc/genomdb.yaml
  GENOMDB_CONNECT: 127.0.0.1:7400

x-input: &input ${GENOMDB_INPUT:-./input}:/input:ro

configs:
  node:
    content: |
      listen: 0.0.0.0:7400
      members: [node1:7400, node2:7400, node3:7400, node4:7400, node5:7400]
      auth: on
      insecure: true

services:
  node1:
    <<: *node
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 1
      GENOMDB_ADVERTISE: node1:7400
    ports: ["127.0.0.1:7480:7480"]
    volumes: [node1:/data, state1:/state, *input]
  node2:
    <<: *node
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 2
      GENOMDB_ADVERTISE: node2:7400
    ports: ["127.0.0.1:7481:7480"]
    volumes: [node2:/data, state2:/state, *input]
  node3:
    <<: *node
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 3
      GENOMDB_ADVERTISE: node3:7400
    ports: ["127.0.0.1:7482:7480"]
    volumes: [node3:/data, state3:/state, *input]
  node4:
    <<: *node
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 4
      GENOMDB_ADVERTISE: node4:7400
    ports: ["127.0.0.1:7483:7480"]
    volumes: [node4:/data, state4:/state, *input]
  node5:
    <<: *node
    environment:
      <<: *environment
      GENOMDB_NODE_ID: 5
      GENOMDB_ADVERTISE: node5:7400
    ports: ["127.0.0.1:7484:7480"]
    volumes: [node5:/data, state5:/state, *input]

volumes:
  node1:
  node2:
  node3:
  node4:
  node5:
  state1:
  state2:
  state3:
  state4:
  state5:
