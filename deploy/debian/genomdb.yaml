# Settings of genomdb.service; see `genomdb serve --help` and /usr/share/doc/genomdb/docs/guides/deployment.md.
data: /var/lib/genomdb/data
listen: 127.0.0.1:7400
http: 127.0.0.1:7480
