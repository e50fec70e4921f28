Error:
  error: string A short code, such as `not_authorised`.
  reason: string What has failed.
Id: {id: string}
Placeholder: any RabbitMQ's clients expect this field. Its value is fixed.

# Statistics

Rate:
  rate: number The change per second.
  samples: [{sample: integer, timestamp: integer}]
  avg: number
  avg_rate: number
  chart:
    first: integer The time of the first value, in milliseconds since 1970.
    step: integer The milliseconds between two values.
    now: integer The present time, in milliseconds since 1970.
    values: number?[]
MessageStats:
  publish: metric
  confirm: metric
  return_unroutable: metric
  drop_unroutable: metric
  deliver: metric
  deliver_no_ack: metric
  get: metric
  get_no_ack: metric
  get_empty: metric
  deliver_get: metric The sum of all deliveries and gets.
  redeliver: metric
  ack: metric
MessageCounts: &counts
  messages: metric The sum of ready and unacked messages.
  messages_ready: metric
  messages_unacknowledged: metric
Drops:
  discarded: metric Messages that a queue dropped without dead-lettering them.
  dead_letters_lost: metric Dead letters that reached no queue.
Discarded:
  unroutable: &discarded integer Messages that left the broker unconsumed for this reason. A count of 0 is left out.
  expired: *discarded
  overflow: *discarded
  rejected: *discarded
  delivery_limit: *discarded
  dead_letter_cycle: *discarded
  duplicate: *discarded
  purged: *discarded
  queue_deleted: *discarded
  undeliverable: *discarded
Balance:
  entered: integer Includes recovered messages and duplicates, but not refused messages.
  acknowledged: integer Includes messages that were delivered with auto-ack or moved to another queue.
  dead_lettered: integer
  discarded: integer
Flow:
  enqueued: metric Messages that were added to queues.
  unroutable: metric Messages that reached no queue.
  backlog: metric Messages in queues other than streams.
  in_streams: metric Messages in streams.
Churn: &churn
  connection_created: metric
  connection_closed: metric
  channel_created: metric
  channel_closed: metric
  queue_declared: metric
  queue_created: metric
  queue_deleted: metric

# Queues, exchanges and bindings

Setting:
  key: string
  value: any
  source: argument|policy|operator_policy
  policy: string
  in_force: boolean False if another source overrides the value, or if the key has no effect.
Queue:
  <<: *counts
  vhost: string
  name: string
  type: classic|quorum|stream
  durable: boolean
  auto_delete: boolean
  exclusive: boolean
  arguments: object
  node: string
  leader: string
  members: string[]
  online: string[]
  state: running|paused
  paused_by_policy: string
  holds_discards: boolean True for the broker's own queue `leveret.discarded`.
  keeps_purged: boolean True if a purge would now move the messages to the queue `leveret.discarded`.
  policy: string?
  operator_policy: string?
  effective_policy_definition: object
  settings: Setting[] Which argument or policy has set each key. Not in lists.
  delivery_limit: any An integer, or `unlimited` for a quorum queue whose limit is set to -1.
  message_stats: MessageStats
  drops: Drops
  discarded: Discarded
  balance: Balance What has entered and left the queue since its creation or the broker's start. A list has it only if `columns` names it. Not for streams.
  balance_epoch: integer Comes with `balance`, and changes when its counts start again.
  store_id: integer Comes with `balance`. It changes if the queue is deleted and declared again, and is 0 if the queue is not stored.
  idle_since: string
  messages_persistent: integer
  messages_paged_out: integer
  messages_ram: integer
  messages_ready_ram: integer
  messages_unacknowledged_ram: integer
  messages_waiting: integer Delayed or forwarded messages that wait for room in this queue.
  messages_dlx: integer Dead letters that wait for their destination.
  messages_delayed: integer Messages that wait for a retry.
  messages_unmatched: integer Messages that match no consumer's rule.
  message_groups: integer
  messages_ungrouped: integer Messages that had no value for x-group-by.
  rule_work_exceeded: integer How often consumers' rules exceeded the work limit.
  message_bytes: integer
  message_bytes_ready: integer
  message_bytes_unacknowledged: integer
  message_bytes_ram: &estimated integer Estimated from the average message size.
  message_bytes_persistent: *estimated
  message_bytes_paged_out: *estimated
  memory: integer In bytes.
  head_message_timestamp: integer?
  head_message_age_ms: integer
  consumers: integer
  consumer_capacity: number From 0 to 1, the share of the recent time in which no message waited for a consumer.
  consumer_utilisation: number The same as `consumer_capacity`.
  consumer_details: Consumer[] Not in lists.
  exclusive_consumer_tag: string?
  single_active_consumer_tag: string?
  owner_pid_details: &address {name: string The name of the connection., peer_host: string, peer_port: integer}
  segments: integer The number of files of a stream.
  first_offset: integer
  next_offset: integer
  offset_lag: integer How many messages the slowest reader of a stream is behind.
  readers: integer{}
  positions: [{consumer_tag: string, offset: integer, offset_lag: integer}]
  trouble: string With `explain`, the code of the queue's problem.
  severity: string With `explain`, the severity of that problem.
  reason: string With `explain`, a description of the queue's state. Not in lists.
  attention: number With `explain`, a weight for sorting by urgency.
  change_per_minute: number With `explain`, the growth of the queue.
  loss: boolean With `explain`, whether `lost` is above 0.
  lost: integer With `explain`, the number of lost messages that are reported and not dismissed.
  publishers: [{<<: *address, user: string, user_provided_name: string}]
  declared_in: &in_file string With `explain`, the configuration file that declares the object. A reload restores it.
  held: &held
    - text: string With `explain`, a sentence about a value of the configuration file that is not in force here.
  may_configure: &may boolean With `explain`, whether the requesting user has this permission.
  may_write: *may
  may_read: *may
  may_send: boolean With `explain`, whether the requesting user may publish to the default exchange.
  incoming: Placeholder
  deliveries: Placeholder
  reductions: Placeholder
  garbage_collection: Placeholder
Exchange:
  vhost: string
  name: string
  type: string
  durable: boolean
  auto_delete: boolean
  internal: boolean
  arguments: object
  binding_count: integer
  policy: string
  settings: Setting[] Which argument or policy has set each key. Not in lists.
  message_stats:
    publish_in: metric
    publish_out: metric
    unroutable: metric
    received: metric Messages from clients, from other exchanges and from dead-lettering.
    from_exchanges: metric
    dead_letters_in: metric
    routed: metric
    unmatched: metric Messages that matched no binding.
  discarded: Discarded
  router: {without_recipient: integer, bodies_too_large: integer, malformed: integer}
  deduplication: {values: integer The number of remembered keys., persistence: disk|memory}
  findings: Finding[] Only with `explain`.
  unroutable_keys: UnroutableKey[] Only with `explain`.
  declared_in: *in_file
  held: *held
  may_configure: *may
  may_write: *may
  may_read: *may
  user_who_performed_action: Placeholder
  incoming: Placeholder
  outgoing: Placeholder
Binding:
  <<: &binding {source: string, destination: string, destination_type: queue|exchange=queue, routing_key: string, arguments: object}
  vhost: string
  properties_key: string Identifies the binding among those with the same source and destination.
  source_type: string
  declared_in: *in_file
  may_unbind: *may
RouteResult:
  routed: boolean
  advances_slip: boolean Present if the publish would advance the routing slip.
  may_publish: boolean Whether the requesting user has `write` permission on the exchange.
  queues:
    - name: string A queue that would get the message.
      consumers: integer
      message_ttl_ms: integer?
      full: boolean
      dead_letters: {exchange: string, routing_key: string, policy: string, queues: "string[]"}
  steps:
    - exchange: string An exchange that the message would pass.
      type: string
      binding_count: integer
      delay_ms: integer
      taken: RouteBinding[] The bindings that match.
      near_misses: RouteBinding[] The bindings that nearly match.
      cost: RuleCost Only for a router.
      warnings: [{<<: *binding, warning: string One of up to 20 probable mistakes in the rules of a router.}]
      alternate: {exchange: string, exists: boolean, policy: string}
      slip: {key: string The key that a routing slip exchange uses., is_empty: boolean, error: string}
RouteBinding:
  <<: *binding
  outranked: &outranked boolean The rule matches, but loses by `x-conflict`.

# Messages

Properties: object AMQP properties by name, such as `delivery_mode`, `content_type` and `headers`. The limit is 1 MiB.
PublishResult: {routed: boolean}
Delivery: {id: string, message: FetchedMessage}
FetchedMessage:
  <<: &content
    properties: Properties
    payload: string
    payload_bytes: integer The size before truncation.
    payload_encoding: >-
      string|base64 With `auto`, a payload is in base64 if it is not UTF-8, or if it exceeds 256 KiB and over a quarter of it is
      control characters.
    payload_text: string For a payload in the encoding of AMQP 1.0, its string, or else its value as JSON. It is cut at 256 KiB.
    amqp10_properties: {subject: string, to: string, absolute_expiry_time: integer, group_sequence: integer, reply_to_group_id: string}
  exchange: string
  routing_key: string
  redelivered: boolean
  message_count: integer The number of ready messages that are left.
MessageFilter:
  ids: integer[] The message's `id`, as `peek` returns it, is in this list.
  contains: string The body, the routing key or the properties contain this text.
  routing_key: string The message has exactly this routing key.
  exchange: string The message came through this exchange.
  headers: object The message has all of these headers with equal values. The limit is 100 entries.
  reason: rejected|expired|maxlen|delivery_limit The message was last dead-lettered for this reason.
  died_in: string The message was last dead-lettered from this queue.
  rule: string The message matches this content rule.
  discard_reason: string The message was discarded for this reason. The values are the field names of `Discarded`.
  discard_source: string This queue or exchange has discarded the message.
  discard_kind: queue|exchange The kind of that source.
DiscardRecord:
  reason: string
  kind: queue|exchange
  source: string The queue that had the message, or else its exchange.
  time_ms: integer In milliseconds since 1970.
  user: string Who purged or deleted the queue.
PeekResult:
  messages:
    - <<: &browsed
        <<: *content
        id: integer
        age_ms: integer
        exchange: string
        routing_key: string
        redelivered: boolean
        delivery_count: integer
        discard: DiscardRecord Only for a discarded message.
      position: integer
  more: boolean Whether further messages match.
  undecided: &undecided integer The number of messages that were too large for the filter's rule. They are not selected.
FindResult:
  messages:
    - <<: *browsed
      queue: string
      state: ready|unacked|delayed|stream|discarded|dead_letter
  searched: integer The number of messages that this request has read.
  queues_searched: integer The number of queues that this request has completed.
  skipped: [{queue: string, reason: string Why the queue or a part of it was not searched.}]
  warnings: string[] Likely mistakes in the rule.
  cursor: string Where the next request continues. It is missing when the search is complete.
  next_queue: string The queue of the cursor.
DiscardedSummary:
  kept: boolean Whether the vhost has a queue of discarded messages.
  searched: integer The number of messages that were read.
  more: boolean Whether `count` or the limit of 10,000 groups has ended the counting.
  undecided: *undecided
  groups:
    - reason: string
      kind: queue|exchange
      source: string
      messages: integer
      bytes: integer The size of the bodies.
      last_at: integer The time of the latest discard, in milliseconds since 1970.
TransferResult:
  undecided: *undecided
  dry_run: boolean
  matched: integer The number of selected messages.
  done: integer The number that was handled, or would be in a dry run.
  also_consumed: integer The number of moved messages that expired or were dropped in the source queue during the move.
  messages_ready: integer The number of ready messages that are left in the source queue.
  destinations: [{queue: string, matched: integer, done: integer, consumers: integer, problem: string Why messages stayed in the source.}]
SkippedMessages:
  file: string
  read_error: string
  messages: integer The number of lost messages.
MessageGroups:
  group_count: integer
  complete: boolean False if counting took more than 20 seconds, or found more than 100,000 groups.
  groups:
    - key: string? The first 200 bytes, or null for the messages without a key.
      messages_ready: integer
      messages_unacknowledged: integer
      age_ms: integer The age of the oldest message.
      holders: GroupHolder[] Up to ten, taken from the 10,000 oldest deliveries of the queue.
GroupHolder:
  held_ms: integer The time since its oldest delivery.
  consumer_tag: string
  connection_name: string
  user_provided_name: string
  user: string
  channel: integer
UnackedMessage:
  id: integer
  held_ms: integer The time since the delivery.
  group: string The value of x-group-by, for a user who may read the queue.
  delivery_tag: integer
  consumer_tag: string
  connection_name: string
  user_provided_name: string
  user: string
  channel: integer
Tail:
  id: string
  warnings: string[] Probable mistakes in the rule.
TailSamples:
  skipped: boolean Whether messages were left out.
  messages:
    - <<: *content
      time_ms: &time integer In milliseconds since 1970.
      exchange: string
      routing_key: string
      queues: string[] The first of the `queue_count` queues that the message was routed to.
      queue_count: integer
      delayed: boolean
RetainedMessages:
  messages: [{<<: *content, topic: string, qos: integer, expires_in_ms: "integer?"}]
  next: string? The value of `after` for the next request, or null at the end.
RetainedLevel:
  entries:
    - <<: *content
      branch: string The common start of topics with further levels. It ends in a slash. Such an entry has no other field.
      topic: string
      qos: integer
      expires_in_ms: integer?
  next: string? The value of `after` for the next request, or null at the end.
RetainedDeletion: {deleted: integer, forbidden: integer The number of matches that the user may not delete., dry_run: boolean}

# Routers

MatchCount: {count: integer, rate: number Messages per second.}
Router:
  conflict: string The argument `x-conflict`.
  rule_count: integer
  cost: RuleCost
  unmatched: MatchCount Messages that matched no binding, even if an alternate exchange got them.
  control_queue: string
  refused_count: integer
  refused: RefusedControlMessage[] The last 20, newest first. The user needs `read` permission on the control queue.
RefusedControlMessage:
  timestamp_ms: *time
  user: string? Null if the sender was not verified.
  reason: string
  error: string
  body: string The first 500 bytes.
Rule:
  <<: &rule
    destination: string
    destination_type: queue|exchange
    rule: string? The argument `x-rule`, or null for a binding that matches by routing key.
    priority: integer
  id: string Identifies this version of the rule, and changes with every edit.
  routing_key: string
  arguments: object
  origin: client|control-message|configuration
  subscriber: string The sender of the control message.
  expires_in_ms: integer The remaining time of a subscription that has a `ttl`.
  exclusive: boolean Whether the destination is an exclusive queue.
  matches: MatchCount The messages that the rule has routed.
  warnings: string[] Probable mistakes in the binding.
  misplaced_rule: string The text of a rule that is in a misspelt argument or in the routing key.
  actions: edit|delete[] What the requesting user may do with the rule.
RuleCost:
  evaluations: number Fields looked up and rules evaluated, for the tested message or as a recent average. Missing before a router's first message.
  unindexed_count: integer The number of rules that the index does not cover. `unindexed` has the oldest 10.
  unindexed: [{<<: *rule}]
RuleCheck:
  valid: boolean
  error: {column: integer In characters from 1., message: string}
  warnings: string[] Probable mistakes in the draft, including those that only the sample reveals.
  sample:
    too_costly: boolean Whether the rules exceed the work limit for the sample.
    draft_matches: boolean
    draft_outranked: *outranked
    match_count: integer The number of matching rules. `matches` has the first 50.
    matches: [{<<: *rule, draft: boolean, outranked: *outranked}]
    fields: [{name: string One of up to 20 fields that the draft names., type: string, value: any Text is cut after 100 bytes.}]

# Clients

Connection:
  <<: *address
  user_provided_name: string
  user: string
  user_who_performed_action: string
  vhost: string
  node: string
  state: string For example, `running` or `blocked`.
  type: network|direct
  protocol: string
  container_id: string Only for AMQP 1.0.
  auth_mechanism: string
  host: string
  port: integer
  channels: integer
  channel_max: integer
  frame_max: integer
  timeout: integer The heartbeat timeout in seconds.
  connected_at: *time
  client_properties: object
  recv_cnt: integer
  send_cnt: integer
  send_pend: integer Bytes that wait to be sent.
  recv_oct: metric Received bytes.
  send_oct: metric Sent bytes.
  ssl: boolean
  ssl_protocol: string?
  ssl_cipher: string?
  ssl_hash: Placeholder
  ssl_key_exchange: Placeholder
  peer_cert_subject: string?
  peer_cert_issuer: string?
  peer_cert_validity: string?
  first_channels: [{number: integer, consumers: integer, unacked: integer}]
  consumes: string[] With `explain`, the queues that the client consumes from.
  publishes_to: &publishes-to string[] With `explain`, the exchanges that the client publishes to.
  mqtt: MqttDetails A list has this field only with the parameter `protocol`.
  stomp: StompDetails A list has this field only with the parameter `protocol`.
MqttDetails:
  client_id: string
  exchange: string
  clean_start: boolean
  session_expiry_s: integer 4294967295 means never.
  keep_alive_s: integer
  prefetch: integer The limit of unacknowledged deliveries.
  messages_unconfirmed: integer
  messages_unacknowledged: integer
  ssl_login_name: string
  will: {topic: string, qos: integer, retain: boolean, delay_s: integer, payload_bytes: integer}
MqttSession:
  client_id: string
  vhost: string
  connected: boolean
  persistent: boolean
  subscriptions: integer
  messages_ready: integer
  messages_unacknowledged: integer
  queue: string A clean session has no queue before its first subscription.
  expiry_ms: integer? How long the session lasts without a connection.
  connection: {<<: *address, user: string, protocol: string, connected_at: *time, mqtt: MqttDetails}
MqttSubscription:
  filter: string
  qos: integer
  no_local: boolean
  retain_as_published: boolean
  retain_handling: integer
  subscription_id: integer?
Amqp10Session:
  channel_number: integer
  handle_max: integer
  next_incoming_id: integer
  incoming_window: integer
  next_outgoing_id: integer
  remote_incoming_window: integer
  remote_outgoing_window: integer
  outgoing_unsettled_deliveries: integer
  incoming_links:
    - <<: &amqp10-link
        handle: integer
        link_name: string
        delivery_count: integer
        credit: integer
        max_message_size: any A number of bytes, or `unlimited`.
      target_address: string? Null if each message has its own address.
      snd_settle_mode: settled|unsettled|mixed
      unconfirmed_messages: integer
  outgoing_links:
    - <<: *amqp10-link
      source_address: string?
      queue_name: string
      send_settled: boolean
      filter: [{name: string, descriptor: string, value: string}]
StompDetails: {session_id: string, version: string, implicit_connect: boolean, subscriptions: integer}
StompSubscription:
  id: string
  destination: string
  queue: string
  ack: auto|client|client-individual
  prefetch_count: integer
  selector: string?
Channel:
  name: string
  number: integer
  user: string
  vhost: string
  node: string
  state: string
  connection_details: *address
  consumer_count: integer
  consumer_details: Consumer[] Not in lists.
  prefetch_count: integer
  global_prefetch_count: integer
  messages_unacknowledged: integer
  oldest_unacknowledged_ms: integer?
  messages_unconfirmed: integer
  messages_uncommitted: integer
  acks_uncommitted: integer
  confirm: boolean
  transactional: boolean
  message_stats: MessageStats
  idle_since: string
  publishes_to: *publishes-to
  deliveries: Placeholder
  publishes: Placeholder
Consumer:
  consumer_tag: string
  arguments: object
  queue: {name: string, vhost: string}
  ack_required: boolean
  exclusive: boolean
  active: boolean
  activity_status: up|single_active|waiting
  offset: integer The position in a stream.
  offset_lag: integer
  prefetch_count: integer
  credit: integer The link credit that an AMQP 1.0 consumer has left.
  consumer_timeout: integer In milliseconds.
  messages_unacknowledged: integer
  ack_time_ms: number? With `explain`, how long the consumer takes to acknowledge a message.
  channel_details: {<<: *address, name: string, number: integer, connection_name: string, user_provided_name: string, node: string, user: string}

# Users, vhosts and policies

Identity: {name: string, tags: "string[]", is_internal_user: boolean}
SignOn:
  address: string The URL of the identity provider's login page.
  code_verifier: string
  state: string
  redirect_path: string The redirect URI, below the address of the management UI.
  session_timeout_ms: integer
  portal: string The URL at which the sign-on begins, instead of `address`.
  unavailable: boolean The provider's OpenID configuration cannot be read.
SignOff:
  address: string The URL of the identity provider's logout page.
  returns: boolean Whether the browser adds `post_logout_redirect_uri`.
Limits: integer{} Limits by name, such as `max-connections`.
UserLimits: {user: string, value: Limits}
VhostLimits: {vhost: string, value: Limits}
User:
  name: string
  password_hash: string
  hashing_algorithm: string
  tags: string[]
  limits: Limits
  vhosts: string[] With `explain`, the vhosts in which the user has permissions.
  has_password: boolean Only with `explain`.
  declared_in: &declared string With `explain`, the configuration file that declares the object. Only that file can change it.
Permission: {vhost: string, user: string, configure: string, write: string, read: string, declared_in: *declared}
TopicPermission: {vhost: string, user: string, exchange: string, write: string, read: string, declared_in: *declared}
GeneratedPasswords: {users: [{name: string, password: string}]}
PasswordCheck: {authenticated: boolean}
ExplainedLogin:
  accepted: boolean
  password_checked: boolean
  reason: string Why the login is refused.
  dn: string
  groups: string[]
  failed_searches: string[] The DNs that do not exist, or in which a search has failed.
  name: string
  backend: internal|oauth2|http|ldap
  tags: string[]
  scopes: string[] Those of a token.
  permissions:
    - vhost: string
      source: string The user, the group or the queries that give this permission.
      configure: string A regular expression. For queries, it is `all`, `none` or `by name`.
      write: string
      read: string
      topics: string
PermissionCheck:
  allowed: boolean
  pattern: string The user's pattern for this kind of access.
  topic_pattern: string Present if a topic permission refuses the routing key.
VhostMetadata: &metadata {description: string, tags: "string[]", default_queue_type: string, protected_from_deletion: boolean}
Vhost:
  <<: [*metadata, *counts]
  name: string
  metadata: VhostMetadata
  tracing: boolean
  cluster_state: string{}
  message_bytes: integer The size of the message bodies that count toward the limit `max-bytes`.
  max_bytes: integer The limit `max-bytes`. It is absent if there is none.
  recv_oct: metric Received bytes.
  send_oct: metric Sent bytes.
  message_stats: MessageStats
  flow: Flow
  drops: Drops
  may_enter: boolean With `explain`, whether the requesting user has permissions in the vhost.
  may_declare: *may
  declared_in: *declared
Policy:
  <<: &policy
    pattern: string A regular expression for names.
    definition: object The policy's keys, such as `max-length`.
    apply-to: all|queues|exchanges|classic_queues|quorum_queues|streams=all
    priority: integer=0
    merge: boolean=false Combines the policy with others that match.
  vhost: string
  name: string
  declared_in: *declared
PolicyRequest: {<<: *policy, pattern: string! A regular expression for names., definition: object! The policy's keys.}
PreviewRequest: {<<: *policy, delete: boolean=false Previews the deletion of the policy. No other field is needed.}
PolicyPreview:
  queues: integer The number of queues that the policy matches.
  exchanges: integer The number of exchanges that the policy matches.
  changed: integer The number of objects whose settings would change.
  lost: integer The number of messages that would leave their queues at once.
  lost_is_bound: boolean Whether `lost` is only an upper bound.
  expiring: integer The number of queues without a consumer that would expire.
  warning: string Present if `delivery-limit` or a retry key would not apply to classic queues that the pattern matches.
  objects:
    - kind: queue|exchange
      name: string
      changes: boolean
      lost: integer
      dead_letters: boolean Whether the lost messages would be dead-lettered.
      outranked_by: {name: string, priority: integer}
      before: object
      after: object

# Parameters, shovels and federation

GlobalParameter: {name: string, value: any}
Parameter:
  vhost: string
  component: string
  name: string
  value: any URIs include their passwords.
  maker: any In definitions, the user who created the shovel or upstream. That user's permissions apply to it.
Shovel:
  <<: &link
    node: string
    vhost: string
    name: string
    timestamp: string When the state last changed, in UTC.
    forwarded: integer
    pending: integer Messages that the destination has not confirmed yet.
    maker: &maker string The user who has saved the link.
    maker_backend: &backend internal|oauth2|http|ldap
  type: Placeholder
  state: string For example, `starting`, `running` or `stopped`.
  reason: string Why the shovel is not running.
  src_uri: string
  src_protocol: string
  src_queue: string
  src_exchange: string
  src_exchange_key: string
  dest_uri: string
  dest_protocol: string
  dest_queue: string
  dest_exchange: string
  dest_exchange_key: string
  blocked_status: running|blocked
  remaining: integer Messages to forward before the shovel deletes itself.
  next_offset: integer The position in a source stream.
  declared_in: *declared
FederationLink:
  <<: *link
  id: string
  type: queue|exchange
  queue: string
  exchange: string
  upstream: string
  upstream_queue: string
  upstream_exchange: string
  uri: string
  policy: string
  status: string For example, `starting` or `running`.
  consumer_tag: string
  local_connection: string
  error: string Why the link is not running.
  blocked: string Why the link cannot forward messages.
  rate: number Messages per second.
LinksOfMaker:
  links:
    - maker: *maker
      maker_backend: *backend
      vhost: string
      component: string
      name: string
      stopped: boolean
      remark: string Why the link is not stopped, or what a stop deletes.
Upstream:
  maker: *maker
  maker_backend: *backend
  vhost: string
  name: string
  uri: string The URIs, separated by spaces.
  exchange: string?
  queue: string?
  max_hops: integer
  prefetch_count: integer
  declared_in: *declared

# Definitions

Definitions:
  rabbit_version: string
  rabbitmq_version: string
  product_name: string
  product_version: string
  users:
    - name: string
      password: string Only in imports. A new user without a password or a hash can log in only with a certificate.
      password_hash: string An empty string removes the password.
      hashing_algorithm: string The default is SHA-256, SHA-512 or MD5, depending on the length of the hash.
      tags: any A list of tags. An import also takes one string with commas between them.
      limits: Limits
  vhosts: [{<<: *metadata, name: string, metadata: VhostMetadata, tracing: boolean, limits: Limits}]
  permissions: Permission[]
  topic_permissions: TopicPermission[]
  policies: Policy[]
  parameters: Parameter[]
  global_parameters: GlobalParameter[]
  queues:
    - <<: &declaration {vhost: string, name: string, durable: boolean=true, auto_delete: boolean=false, arguments: object}
      type: string Used if `arguments` has no `x-queue-type`. If it is `classic` or missing, the vhost's default type applies.
  exchanges: [{<<: *declaration, type: string=direct, internal: boolean=false}]
  bindings: [{<<: *binding, vhost: string}]
ImportReport:
  new: integer
  changed: integer
  same: integer
  conflict: integer Objects that were skipped. They exist with other properties, are in the configuration file, or have a reserved name.
  refused: integer Objects that are invalid or not supported.
  objects: [{object: string, outcome: new|changed|same|conflict|refused, remark: string}]

# Diagnosis

Finding:
  severity: alarm|warning|notice
  trouble: string The code of the problem. The manual's page on monitoring lists the codes.
  kind: node|vhost|queue|exchange|client|shovel|upstream|policy|limit
  vhost: string
  name: string
  text: string A description for people.
  loss: boolean Whether messages were lost. Such findings come before all other warnings.
  lost: integer The number of lost messages.
  reason: string Why they were lost. The values are the field names of `Discarded`.
  last_at: integer The time of the latest loss, in milliseconds since 1970.
  kept: boolean Whether the user can look for the lost messages in the queue `leveret.discarded`.
  deleted: boolean Whether the object that lost them no longer exists.
  connection: string The connection of the queue's consumer that has the most unacked messages.
  policy: string The policy that pauses the queue.
  exchange: string Where the last lost dead letter was sent.
  routing_key: string The routing key of that dead letter.
  unroutable_keys: UnroutableKey[] Up to five keys.
Dismissal: {dismissed: integer The number of queues and exchanges.}
UnroutableKey:
  routing_key: string
  count: integer
  last_at: *time
  user: string
  client: string
  connection: string
  delayed: boolean Present instead of the publisher if the message was routed after a delay.
SearchResult:
  guessed: boolean True if no name contains the text. The items then have similar names.
  items: [{kind: queue|exchange|client|user, vhost: string, name: string, label: string}]
FlowMap:
  boxes:
    - kind: publisher|upstream|exchange|queue|consumer
      name: string
      last: string The last name of a group.
      members: integer The number of objects in the box. Objects are grouped only if there are more than 60 boxes.
      chosen: boolean Whether the query has selected the box.
      detail: string
      waiting: integer The number of ready messages.
      severity: string
  lines:
    - from: integer An index into `boxes`.
      to: integer An index into `boxes`.
      way: publishes|binding|alternate|dead_letter|consumes|federation|control
      count: integer The number of bindings or consumers that the line stands for.
      key: string The routing key of the first binding.
      rule: string The rule of the first binding, cut after 300 bytes.
      others: string[] The rule, or else the key, of up to 19 more bindings.
      rate: number Messages per second.
      exact: boolean If false, `rate` is an upper bound.
LogLine: {time: *time, level: string, area: string, text: string}
Health:
  status: ok|failed
  reason: string Why the check failed.
  alarms: [{node: string, resource: memory|disk}]
  nodes: string[] The voting nodes that are not up to date.
  expired: [{node: string, certfile: string, subject: string, expires_at: integer In seconds since 1970.}]
  queues: [{vhost: string, name: string, problem: string, corrupt: boolean Whether stored messages were unreadable.}]
  missing: any The port or protocol that has no listener.
  port: integer
  ports: integer[]
  protocol: string
  protocols: string[]

# Broker and cluster

RouteTable: {endpoints: [{method: string, path: string, tag: string}]}
BatchPart: {status: integer, body: any}
Capability: {name: string, description: string, enabled: boolean}
Overview:
  <<: &broker
    rabbitmq_version: string The RabbitMQ version that the broker reports to clients.
    exchange_types: Capability[]
    contexts: [{node: string, description: string, path: string, ip: string, port: string, ssl: boolean, ssl_opts: Placeholder}]
    erlang_version: Placeholder
    erlang_full_version: Placeholder
    rates_mode: Placeholder
  node: string
  cluster_name: string
  product_name: string
  product_version: string Leveret's own version.
  message_stats: MessageStats
  flow: Flow
  drops: Drops
  discarded: Discarded
  queue_totals: MessageCounts
  object_totals: {channels: integer, connections: integer, consumers: integer, exchanges: integer, queues: integer}
  churn_rates: Churn
  gathers: integer{} The counters of scatter-gather requests. They need the tag `monitoring`, as do `listeners`.
  listeners: &listeners [{node: string, protocol: string, tls: boolean, ip_address: string, port: integer, socket_opts: Placeholder}]
  management_version: Placeholder
  disable_stats: Placeholder
  enable_queue_totals: Placeholder
  statistics_db_event_queue: Placeholder
  default_queue_type: Placeholder
  is_op_policy_updating_enabled: Placeholder
  cluster_tags: Placeholder
  node_tags: Placeholder
  sample_retention_policies: Placeholder
MemoryReport: &memory
  memory: object Bytes in Erlang's categories. `binary` is messages. `connection_other` (connections), `connection_channels` (channels, consumers and links), `queue_procs` (queues) and `mnesia` (exchanges and bindings) are estimates. `other_system` is the rest, and `total.rss` is their sum. For a node without figures, the value is the string `not_available`.
Node:
  <<: [*broker, *churn, *memory]
  name: string
  running: boolean Whether the node is reachable. A node that is down, or that follows and runs 0.4.0, has no figures.
  product_version: string
  store_format: integer The format that a release must read to open the data.
  listeners: *listeners
  uptime: integer In milliseconds.
  os_pid: string
  processors: integer
  loops: integer The number of event loops. 0 on a follower.
  mem_used: metric In bytes.
  mem_limit: integer
  mem_alarm: boolean
  disk_free: metric In bytes.
  disk_free_limit: integer
  disk_free_alarm: boolean
  fd_used: metric
  fd_total: integer
  sockets_used: integer
  sockets_total: integer
  io_write_count: metric
  io_write_bytes: metric
  io_sync_count: metric
  io_sync_microseconds: metric
  db_dir: string The data directory.
  log_files: string[]
  config_files: string[]
  enabled_plugins: string[]
  auth_mechanisms: Capability[]
  applications: Placeholder
  type: Placeholder
  being_drained: Placeholder
  run_queue: Placeholder
  proc_used: integer The number of threads.
  proc_total: Placeholder
  net_ticktime: Placeholder
  mem_calculation_strategy: Placeholder
  partitions: Placeholder
  cluster_links: Placeholder
LoginAttempts: {protocol: string, auth_attempts: integer, auth_attempts_succeeded: integer, auth_attempts_failed: integer}
ReloadRequest:
  dry_run: boolean=false Returns the plan and changes nothing.
  allow_loss: boolean=false Applies the file even if that drops messages.
  text: string With `dry_run`, stands in for the contents of the file. Only the local socket accepts it.
  name: string The file that `text` comes from. If one included file has that name, `text` stands in for that one. In a directory with the name of an included one, it is a new file.
ReloadStatus:
  file: string
  failure: string Why the last reload did not apply the whole file, or empty.
  version: integer In a cluster, the number of different files that it has applied.
  reloaded_at: integer The time of this node's last reload, in milliseconds since 1970.
  held: [{text: string}]
ConfigurationExport:
  yaml: string
  warnings: [string]
Reload:
  nodes:
    - node: string
      file: string
      result: planned|applied|failed|would_lose|unreachable
      lost: integer The number of messages that the reload drops.
      endangers_messages: boolean Whether a new or accepted change drops waiting messages, at once or later.
      plan: [{action: add|change|remove|keep|skip|restart|revoke|drop|dead-letter|warning|error, text: string}]
Process:
  node: string
  pid: integer
  serving: boolean
  stalled: string Why the broker makes no progress. It is missing while the broker works.
  problem: string Why `leveretctl ping` fails.
FeatureFlag: {name: string, state: string, stability: string, desc: string, doc_url: string, provided_by: string}
ClusterName: {name: string}
Cluster:
  name: string
  node: string The node that answers.
  role: string On a single broker, it is `source`, and `nodes` lists the warm standbys.
  leader: string
  preferred: string The preferred leader.
  preferred_waits: string Why the leader does not hand over to the preferred node.
  serving: boolean
  term: integer
  commit: integer The index of the last committed log entry.
  log_bytes: integer
  store_format: integer The format that a release must read to open the data.
  nodes:
    - name: string
      address: string
      role: string A warm standby has the role `copy`.
      votes: boolean Whether the node counts toward the majority.
      reachable: boolean Whether it has answered within two election timeouts.
      fetches_files: boolean Whether it is downloading a snapshot of the data files.
      bytes_behind: integer How much of the log it lacks.
      ms_behind: integer The age of the oldest entry that it lacks.
      version: string
      clock_skew_ms: integer How far its clock is ahead of the time that the broker uses.
      is_current: boolean Whether it answers, keeps up and has valid files.
      free_bytes: integer The free space on its disk.
      differing_keys: string[] The top-level keys in which its configuration file differs from the leader's.
      damage: string What is wrong with its files.
      store_format: integer The format of the data, which is the same on all nodes.
      max_store_format: integer The newest format that its release, its settings and its warm standbys allow.
