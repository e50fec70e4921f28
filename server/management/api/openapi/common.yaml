description: |
  RabbitMQ's management API, with Leveret's additions. Percent-encode the names in a path.

  `x-required-tag` is the user tag that an operation needs. `administrator` includes all other tags, and `monitoring` and
  `policymaker` include `management`. Changes and message operations also need the same permissions as over AMQP.

  A response leaves out the fields that do not apply, and those that the user may not see. Later releases can add fields.

  | Status | Meaning |
  |---|---|
  | 400 | The request is invalid. |
  | 401 | The login failed, or the user lacks a tag or a permission. |
  | 403 | A browser sent the request from an origin that is not allowed. |
  | 404 | The object or the route does not exist. |
  | 409 | The request conflicts with another operation, or the cluster refuses it. |
  | 413, 429, 431 | The request exceeds a limit. |
  | 503 | A health check failed, the request timed out, an alarm blocks publishing, or the auth service is unavailable. |

path:
  action: stop|stop_app|start_app|reset The `leveretctl` command of the same name.
  channel: string The name of a channel, as the list of channels shows it.
  client_id: string The id of an MQTT client.
  component: shovel|federation-upstream|federation-upstream-set|operator_policy|vhost-limits The kind of parameter.
  connection: string The name of a connection, as the list of connections shows it.
  count: integer The number of time units.
  exchange: string The name of an exchange. The default exchange is `amq.default`.
  filter: string An MQTT topic filter.
  flag: string The name of a feature flag, or `all`.
  id: string The `id` that the broker has given to the object.
  key: string The `properties_key` of a binding.
  name: string The name of the object.
  node: string The name of a node.
  part: integer The number of the part, from 0.
  port: integer A TCP port.
  protocols: string Protocol names separated by commas, such as `amqp,mqtt`.
  queue: string The name of a queue.
  router: string The name of an exchange of type `x-router`. Any other exchange gets 404.
  source: string The name of the source exchange.
  unit: days|weeks|months|years The time unit.
  user: string The name of a user.
  user_limit: max-connections|max-channels The limit.
  variant: string Any value is accepted.
  vhost: string The name of a vhost. The default vhost `/` is encoded as `%2F`.
  vhost_limit: max-connections|max-queues|max-bytes|max-channels|max-consumers|max-exchanges|max-bindings The limit.

query:
  columns:
    columns: string Returns only these fields, such as `name,message_stats.publish`.
  list:
    sort: string The field to sort by.
    sort_reverse: boolean=false Reverses the order.
    page: integer Returns this page, counted from 1, as an object with `items`.
    page_size: integer=100 The number of items on a page, up to 500.
    paged: boolean=false Enables `page` for the lists that RabbitMQ does not page, such as bindings and policies.
    name: string Filters a paged list by a part of the name. The limit is 4,096 bytes.
    use_regex: boolean=false Treats `name` as a regular expression.
  explain:
    explain: boolean=false Adds a diagnosis, the user's permissions, and other details that the management UI shows.
  stats:
    disable_stats: boolean=false Leaves out the statistics.
  history:
    chart: integer Adds `chart` to each rate, with the history of this many seconds.
    msg_rates_age: integer Adds `samples` of this many seconds to the message rates, up to 500 samples.
    msg_rates_incr: integer The seconds between the samples of message rates.
    lengths_age: integer Adds `samples` of this many seconds to the queue lengths.
    lengths_incr: integer The seconds between the samples of queue lengths.
    data_rates_age: integer Adds `samples` of this many seconds to the byte rates.
    data_rates_incr: integer The seconds between the samples of byte rates.
    node_stats_age: integer Adds `samples` of this many seconds to the node's statistics.
    node_stats_incr: integer The seconds between the samples of the node's statistics.
