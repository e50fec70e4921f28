x-queue: &queue
  durable: no
  arguments: &arguments {x-expires: 1h}
queues:
- {<<: *queue, name: a}
- {<<: [*queue, {auto_delete: on}], name: b, arguments: {<<: *arguments, x-overflow: Drop-Head}}
