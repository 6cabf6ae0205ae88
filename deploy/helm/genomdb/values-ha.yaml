# High availability: any one node may fail.
nodes: 3
replicationFactor: 3
