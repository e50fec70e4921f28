Listeners: [5844, "[::1]:5672", '*']
data-dir: ~/x
logging: {level: WARN}
limits: {heartbeat: 1m 30s, maxMessageSize: 0.5 GiB, memory_watermark: 60%, paging_budget: 1_048_576}
loopback_users: none
queues: {jobs: {arguments: {x-message-ttl: 6e4, x-max-length-bytes: 1G, message-ttl: 5}}, lost: }
exchanges: events
bindings: {source: amq.headers, destination: jobs, arguments: {x-match: ANY}}
