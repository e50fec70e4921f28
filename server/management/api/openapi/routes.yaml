Queues:
  GET /api/queues: &queues
    summary: List all queues
    with: explain stats history
    query:
      only: string Lists only the queues with this `trouble`. `not_empty` selects those with messages, and `loss` those that lose messages.
      enable_queue_totals: boolean=false Keeps the message counts in spite of `disable_stats`.
    200: Queue*
  GET /api/queues/detailed: {<<: *queues, summary: List all queues with the Erlang placeholder fields}
  GET /api/queues/{vhost}: {<<: *queues, summary: List the queues of a vhost}
  GET /api/queues/{vhost}/{queue}: {summary: Show a queue, with: columns explain stats history, 200: Queue}
  PUT /api/queues/{vhost}/{queue}: &put
    summary: Declare a queue
    body: {durable: boolean=false, auto_delete: boolean=false, arguments: object}
    201: empty The object was created.
    204: empty The object existed, and now matches the request.
  DELETE /api/queues/{vhost}/{queue}:
    summary: Delete a queue
    query:
      if-empty: boolean=false Fails if the queue has messages.
      if-unused: boolean=false Fails if the queue has consumers.
    204: &removed empty The header `x-message-count` has the number of deleted ready messages.
  DELETE /api/queues/{vhost}/{queue}/contents:
    summary: Purge a queue
    query:
      keep: boolean=true With false, the messages do not go to the queue `leveret.discarded`.
    204: *removed
  POST /api/queues/{vhost}/{queue}/skip-unreadable:
    summary: Give up the messages of one failing read
    description: It reads once more, and counts what is still unreadable as a loss. It needs `read` permission on the queue.
    query:
      dry_run: boolean=false Only tells how many messages it would cost at most.
    200: SkippedMessages
    400: Error The queue has no read error, or another node has the file.
  PUT /api/queues/{vhost}/{queue}/pause: {summary: Pause the deliveries of a queue, 204: empty}
  PUT /api/queues/{vhost}/{queue}/resume: {summary: Resume a paused queue, 204: empty, 400: Error A policy pauses the queue.}

Messages:
  POST /api/exchanges/{vhost}/{exchange}/publish:
    summary: Publish a message
    body: {routing_key: string!, properties: Properties!, payload: string!, payload_encoding: string|base64!}
    200: PublishResult
    503: Error An alarm blocks publishing.
  POST /api/queues/{vhost}/{queue}/get:
    summary: Get messages as a consumer would
    description: Use `peek` to read messages without changing the queue.
    body:
      count: integer! The maximum number of messages.
      ackmode: ack_requeue_true|ack_requeue_false|reject_requeue_true|reject_requeue_false!
      encoding: auto|base64!
      truncate: integer Cuts each payload after this many bytes.
    200: FetchedMessage[]
  POST /api/queues/{vhost}/{queue}/deliveries:
    summary: Get one message, and acknowledge it later
    description: The message is requeued unless the delivery is settled or renewed within 30 seconds.
    201: Delivery
    204: empty The queue has no ready message.
    429: Error The user has too many unacked deliveries.
  POST /api/queues/{vhost}/{queue}/deliveries/{id}:
    summary: Settle or renew a delivery
    description: A requeue does not count toward a delivery limit.
    body: {action: ack|requeue|renew!}
    204: empty
    410: Error The delivery has ended, or it belongs to another user.
  POST /api/queues/{vhost}/{queue}/peek:
    summary: Browse ready messages without consuming them
    description: >-
      This does not set `redelivered`, and does not count as a delivery. It needs `read` permission on the queue, and does not
      work on exclusive queues. An unknown field gets 400.
    body:
      count: integer=10 The number of messages, up to 1,000.
      position: integer=0 Where to begin, counted from the head of the queue. In a stream, it is the offset.
      backwards: boolean=false Returns the messages before `position`, or from the tail, newest first.
      filter: MessageFilter Selects the messages that meet all conditions.
      truncate: integer Cuts each payload after this many bytes.
      encoding: auto|base64=auto
    200: PeekResult
  POST /api/queues/{vhost}/{queue}/remove: &remove
    summary: Delete ready messages
    description: It needs `read` permission on the queue. An unknown field gets 400.
    body: &selection
      count: integer The maximum number of messages. Without `count` and `filter`, all ready messages are selected.
      filter: MessageFilter Selects the messages that meet all conditions.
      dry_run: boolean=false Only counts, and changes nothing.
    200: TransferResult
    409: Error Another move, copy, redrive or remove is running on the queue.
  POST /api/queues/{vhost}/{queue}/move: &move
    <<: *remove
    summary: Move ready messages to another queue
    description: |
      It needs `read` permission on the queue and `write` permission on `amq.default`. An unknown field gets 400. The messages of
      a stream can only be copied. The rules for the user's own publishes apply:

      - The publish rate limits of the user and of the vhost can slow the request down.
      - A message keeps its exchange and routing key only if the user may publish with them. Otherwise it arrives from the default
        exchange, with the name of the destination queue as its routing key.
      - The `user_id` of another user is removed, unless the requesting user has the tag `administrator` or `impersonator`.
      - The request stops when its permission is withdrawn or its client disconnects. What it has done is not undone.
    body: {<<: *selection, destination: string! An existing queue in the same vhost.}
  POST /api/queues/{vhost}/{queue}/copy: {<<: *move, summary: Copy ready messages to another queue}
  POST /api/queues/{vhost}/{queue}/redrive:
    <<: *remove
    summary: Return dead letters to the queues that they came from
    description: >-
      The permissions and rules are those of `move`. The exchange and the routing key come from the `x-death` header, which a
      client can write. They are checked in the same way, and an internal exchange is never restored.
      On the queue `leveret.discarded`, this restores each message to the queue that discarded it, and routes the messages that
      reached no queue. A `move` restores them to another queue. Both remove the `x-discard-` headers, and need `write`
      permission on the exchange of the message.
    body:
      <<: *selection
      first_death: boolean=false Uses the first queue that dead-lettered the message instead of the last.
      route: boolean=false Routes all discarded messages again, also those that had a queue.
  POST /api/discarded/{vhost}/summary:
    summary: Count discarded messages by reason and source
    body:
      count: integer Reads at most this many messages, oldest first.
      filter: MessageFilter Counts only the messages that meet all conditions.
    200: DiscardedSummary
  POST /api/find/{vhost}:
    summary: Search all queues of a vhost by a rule
    description: >-
      One request searches for about 250 ms, and changes nothing. Repeat it with the `cursor` of the response until a response
      has none. A message that moves during the search can be missed, or be found twice.
    body:
      rule: string! A content rule.
      cursor: string From the previous response.
      count: integer=100 The most matches in one response, up to 1,000.
      truncate: integer Cuts each payload after this many bytes.
      encoding: auto|base64=auto
    200: FindResult
  GET /api/queues/{vhost}/{queue}/groups:
    summary: List the groups of a queue with x-group-by, largest backlog first
    description: It reads the queue's messages, and needs the same permissions as `peek`.
    query:
      count: integer=100 The number of groups to return.
      name: string Counts only the keys that contain this text.
    200: MessageGroups
  GET /api/queues/{vhost}/{queue}/unacked: {summary: List the 200 oldest unacked messages and their consumers, 200: UnackedMessage*}
  POST /api/exchanges/{vhost}/{exchange}/tails:
    summary: Start to sample the live messages of an exchange
    description: It needs `read` permission on the exchange. Only an administrator may tail the default exchange.
    body: {rule: string Samples only the messages that match this routing rule.}
    201: Tail
    429: Error Too many tails are open.
  GET /api/exchanges/{vhost}/{exchange}/tails/{id}:
    summary: Read the samples since the last request
    description: The request does not wait. Polling more than five times per second returns no more samples.
    200: TailSamples
    410: Error The tail has ended, for example because it was not read for 10 seconds, or it belongs to another user.
  DELETE /api/exchanges/{vhost}/{exchange}/tails/{id}: {summary: End a tail, 204: empty}
  GET /api/retained/{vhost}: &retained
    summary: List retained MQTT messages
    description: It needs the permissions of a subscriber.
    query:
      count: integer=100 The number of messages, up to 10,000.
      after: string The value of `next` in the previous response.
      truncate: integer Cuts each payload after this many bytes.
    200: RetainedMessages
  GET /api/retained/{vhost}/{filter}: {<<: *retained, summary: List the retained MQTT messages that match a topic filter}
  DELETE /api/retained/{vhost}/{filter}:
    summary: Delete the retained MQTT messages that match a topic filter
    description: It needs the permissions of a publisher.
    query: {dry_run: boolean=false Only counts the messages.}
    200: RetainedDeletion
  GET /api/retained-tree/{vhost}:
    summary: List one level of the tree of retained topics
    description: It needs the permissions of a subscriber, and leaves out branches without a readable topic.
    query:
      prefix: string Lists only what begins with this text, such as a `branch`.
      count: integer=100 The number of entries, up to 10,000.
      after: string The value of `next` in the previous response.
      truncate: integer Cuts each payload after this many bytes.
    200: RetainedLevel

Exchanges and bindings:
  GET /api/exchanges: {summary: List all exchanges, with: stats history, 200: Exchange*}
  GET /api/exchanges/{vhost}: {summary: List the exchanges of a vhost, with: stats history, 200: Exchange*}
  GET /api/exchanges/{vhost}/{exchange}: {summary: Show an exchange, with: columns explain stats history, 200: Exchange}
  PUT /api/exchanges/{vhost}/{exchange}:
    <<: *put
    summary: Declare an exchange
    body: {type: string=direct, durable: boolean=false, auto_delete: boolean=false, internal: boolean=false, arguments: object}
  DELETE /api/exchanges/{vhost}/{exchange}:
    summary: Delete an exchange
    query: {if-unused: boolean=false Fails if the exchange has bindings.}
    204: empty
  GET /api/bindings: &bindings {summary: List all bindings, with: explain, 200: Binding*}
  GET /api/bindings/{vhost}: {<<: *bindings, summary: List the bindings of a vhost}
  GET /api/queues/{vhost}/{queue}/bindings: {<<: *bindings, summary: List the bindings to a queue}
  GET /api/exchanges/{vhost}/{exchange}/bindings/source: {<<: *bindings, summary: List the bindings from an exchange}
  GET /api/exchanges/{vhost}/{exchange}/bindings/destination: {<<: *bindings, summary: List the bindings to an exchange}
  GET /api/bindings/{vhost}/e/{source}/q/{queue}: {<<: *bindings, summary: List the bindings from an exchange to a queue}
  POST /api/bindings/{vhost}/e/{source}/q/{queue}: &bind
    summary: Bind a queue
    body: {routing_key: string, arguments: object}
    201: empty The header `location` has the relative path of the binding.
  GET /api/bindings/{vhost}/e/{source}/q/{queue}/{key}: {summary: Show a binding to a queue, 200: Binding}
  DELETE /api/bindings/{vhost}/e/{source}/q/{queue}/{key}: {summary: Unbind a queue, 204: empty}
  GET /api/bindings/{vhost}/e/{source}/e/{exchange}: {<<: *bindings, summary: List the bindings between two exchanges}
  POST /api/bindings/{vhost}/e/{source}/e/{exchange}: {<<: *bind, summary: Bind an exchange}
  GET /api/bindings/{vhost}/e/{source}/e/{exchange}/{key}: {summary: Show a binding to an exchange, 200: Binding}
  DELETE /api/bindings/{vhost}/e/{source}/e/{exchange}/{key}: {summary: Unbind an exchange, 204: empty}
  POST /api/route:
    summary: Show where a message would go
    description: Nothing is published. The request body can have up to 2 MiB.
    body:
      vhost: string=/
      exchange: string!
      routing_key: string
      headers: object
      properties: Properties
      body: string The payload.
      payload_encoding: string|base64=string
    200: RouteResult

Routers:
  GET /api/routers/{vhost}/{router}: {summary: Show a router's unmatched messages and refused control messages, 200: Router}
  GET /api/routers/{vhost}/{router}/rules:
    summary: List the rules of a router
    description: The list has every binding of the router, oldest first. `name` searches the destination and the rule.
    200: Rule*
  POST /api/routers/{vhost}/{router}/rules:
    summary: Add a rule
    description: It needs `read` permission on the router and `write` permission on the destination.
    body: &rule
      rule: string The condition.
      routing_key: string Instead of `rule`, the key that a message must have. It must not be empty or look like a rule.
      destination: string! The name of the queue or exchange.
      destination_type: queue|exchange=queue
      priority: integer=0 The argument `x-priority`.
    201: empty
    400: Error The rule is invalid or a duplicate, or a field is unknown.
  PUT /api/routers/{vhost}/{router}/rules/{id}:
    summary: Replace a rule atomically
    description: >-
      It needs `read` permission on the router, and `write` permission on the old and the new destination. The binding keeps its
      other arguments, except for misspellings of `x-rule`.
    body: *rule
    200: Id The new id.
    400: Error The rule is invalid or a duplicate, or its origin does not allow the change.
    409: &edited Error Someone has edited the rule since you read its `id`.
  DELETE /api/routers/{vhost}/{router}/rules/{id}: {summary: Delete a rule, 204: empty, 409: *edited}
  POST /api/routers/{vhost}/{router}/check:
    summary: Check a draft rule, and show which rules match a message
    description: Nothing is changed, published or counted. A request that has only a `message` tests the saved rules.
    body:
      <<: *rule
      destination: string
      replaces: string The `id` of the rule that the draft would replace.
      message:
        exchange: string The exchange that the message was published to. The default is the router.
        routing_key: string
        headers: object
        properties: Properties
        payload: string
        payload_encoding: string|base64=string
    200: RuleCheck

Clients:
  GET /api/connections: &connections
    summary: List all connections
    query: {protocol: amqp|amqp10|mqtt|stomp Lists only the connections of this protocol. `amqp` covers both versions.}
    with: explain history
    200: Connection*
  GET /api/connections/username/{user}: {<<: *connections, summary: List the connections of a user}
  GET /api/vhosts/{vhost}/connections: {<<: *connections, summary: List the connections of a vhost}
  GET /api/connections/{connection}: {summary: Show a connection, with: columns explain history, 200: Connection}
  DELETE /api/connections/{connection}: &close
    summary: Close a connection
    description: Only an administrator may close the connections of other users.
    header: {X-Reason: string The reason that the client gets.}
    204: empty
  DELETE /api/connections/username/{user}: {<<: *close, summary: Close the connections of a user}
  DELETE /api/vhosts/{vhost}/connections: {<<: *close, summary: Close the connections of a vhost}
  GET /api/channels: &channels {summary: List all channels, with: history, 200: Channel*}
  GET /api/connections/{connection}/channels: {<<: *channels, summary: List the channels of a connection}
  GET /api/vhosts/{vhost}/channels: {<<: *channels, summary: List the channels of a vhost}
  GET /api/channels/{channel}: {summary: Show a channel, with: columns explain history, 200: Channel}
  GET /api/consumers: {summary: List all consumers, with: explain, 200: Consumer*}
  GET /api/consumers/{vhost}: {summary: List the consumers of a vhost, with: explain, 200: Consumer*}
  GET /api/connections/{connection}/sessions: {summary: List the sessions and links of an AMQP 1.0 connection, 200: Amqp10Session*}
  GET /api/connections/{connection}/stomp-subscriptions: {summary: List the subscriptions of a STOMP connection, 200: StompSubscription*}
  GET /api/mqtt/sessions: &sessions
    summary: List all MQTT sessions
    description: The list is sorted by vhost and client id. `name` filters by client id.
    query: {connected: boolean Lists only the connected or only the offline clients.}
    200: MqttSession*
  GET /api/mqtt/sessions/{vhost}: {<<: *sessions, summary: List the MQTT sessions of a vhost}
  GET /api/mqtt/sessions/{vhost}/{client_id}: {summary: Show an MQTT session, with: columns, 200: MqttSession}
  GET /api/mqtt/sessions/{vhost}/{client_id}/subscriptions: {summary: List the subscriptions of an MQTT session, 200: MqttSubscription*}

Users and permissions:
  GET /api/whoami: {summary: Show the user who is logged in, 200: Identity}
  GET /api/login: {summary: Begin single sign-on, 200: SignOn The object is empty unless single sign-on is configured.}
  POST /api/login:
    summary: Open a browser session
    description: The management UI uses this. Programs send the `Authorization` header with each request instead.
    form:
      username: string
      password: string
      code: string The authorization code of a single sign-on, instead of a name and a password.
      code_verifier: string
      redirect_uri: string
      error: string The error that the provider has returned instead of a code. It is logged.
    200: Identity The response sets the session cookie.
  DELETE /api/login:
    summary: Close a browser session
    200: SignOff The browser should go on to the identity provider.
    204: empty
  GET /api/users: {summary: List users, with: explain, 200: User*}
  GET /api/users/without-permissions: {summary: List the users who have no permissions in any vhost, 200: User*}
  GET /api/users/{user}: {summary: Show a user, with: explain, 200: User}
  PUT /api/users/{user}:
    <<: *put
    summary: Create or change a user
    body:
      tags: any! A list of tags, or one string with commas between them.
      password: string Without `password` and `password_hash`, the user has no password afterwards.
      password_hash: string
      hashing_algorithm: string
      limits: Limits
  DELETE /api/users/{user}: {summary: Delete a user and close the user's connections, 204: empty}
  POST /api/users/bulk-delete: {summary: Delete several users, body: {users: "string[]!"}, 204: empty}
  POST /api/users/generate-passwords:
    summary: Create users with random passwords
    description: The passwords are shown only in this response. They get a fast hash. If one user is refused, nothing changes.
    body:
      users: string[]! Up to 10,000 names.
      like: string New users get the permissions, topic permissions and limits of this user, but not its tags.
      replace: boolean=false Gives an existing user a new password, instead of refusing it.
    200: GeneratedPasswords
  POST /api/users/{user}/authenticate: {summary: Test a password, body: {password: string!}, 200: PasswordCheck}
  POST /api/users/{user}/explain-login:
    summary: Explain a login
    description: It tries the back ends in order, without the LDAP cache.
    body:
      password: string Without it, the user is only looked up.
    200: ExplainedLogin
  POST /api/users/{user}/stop-links:
    summary: Stop all shovels and federation links that a user has saved
    description: A link runs again after another user has saved it.
    query:
      dry_run: boolean=false Only lists the links.
      allow_loss: boolean=false Also stops a shovel whose backlog on another broker is then dropped.
    200: LinksOfMaker
  POST /api/users/{user}/may:
    summary: Test a permission of one of the broker's own users
    body: {access: configure|write|read!, name: string! A queue or an exchange., vhost: string=/, routing_key: string}
    200: PermissionCheck
  GET /api/user-limits: {summary: List the limits of all users, 200: UserLimits*}
  GET /api/user-limits/{user}: {summary: List the limits of a user, 200: UserLimits*}
  PUT /api/user-limits/{user}/{user_limit}: &limit
    summary: Set a user limit
    body: {value: integer! A negative value means no limit.}
    204: empty
  DELETE /api/user-limits/{user}/{user_limit}: {summary: Clear a user limit, 204: empty}
  GET /api/permissions: {summary: List all permissions, with: explain, 200: Permission*}
  GET /api/users/{user}/permissions: {summary: List the permissions of a user, 200: Permission*}
  GET /api/vhosts/{vhost}/permissions: {summary: List the permissions in a vhost, 200: Permission*}
  GET /api/permissions/{vhost}/{user}: {summary: Show a user's permissions in a vhost, 200: Permission}
  PUT /api/permissions/{vhost}/{user}:
    <<: *put
    summary: Set a user's permissions in a vhost
    description: Each field is a regular expression for the names of queues and exchanges.
    body: {configure: string!, write: string!, read: string!}
  DELETE /api/permissions/{vhost}/{user}: {summary: Clear a user's permissions in a vhost, 204: empty}
  GET /api/topic-permissions: {summary: List all topic permissions, with: explain, 200: TopicPermission*}
  GET /api/users/{user}/topic-permissions: {summary: List the topic permissions of a user, 200: TopicPermission*}
  GET /api/vhosts/{vhost}/topic-permissions: {summary: List the topic permissions in a vhost, 200: TopicPermission*}
  GET /api/topic-permissions/{vhost}/{user}: {summary: List a user's topic permissions in a vhost, 200: TopicPermission*}
  GET /api/topic-permissions/{vhost}/{user}/{exchange}: {summary: List a user's topic permissions on an exchange, 200: TopicPermission*}
  PUT /api/topic-permissions/{vhost}/{user}:
    <<: *put
    summary: Set a topic permission
    description: The fields `write` and `read` are regular expressions for routing keys.
    body: {exchange: string!, write: string!, read: string!}
  DELETE /api/topic-permissions/{vhost}/{user}: {summary: Clear a user's topic permissions in a vhost, 204: empty}
  DELETE /api/topic-permissions/{vhost}/{user}/{exchange}: {summary: Clear a user's topic permissions on an exchange, 204: empty}

Vhosts:
  GET /api/vhosts: {summary: List vhosts, with: explain stats history, 200: Vhost*}
  GET /api/vhosts/{vhost}: {summary: Show a vhost, with: columns explain stats history, 200: Vhost}
  PUT /api/vhosts/{vhost}:
    <<: *put
    summary: Create or change a vhost
    body:
      description: string
      tags: any A list of tags, or one string with commas between them.
      default_queue_type: classic|quorum|stream
      tracing: boolean Copies publishes and deliveries to the exchange `amq.rabbitmq.trace`.
      protected_from_deletion: boolean
      limits: Limits
  DELETE /api/vhosts/{vhost}: {summary: Delete a vhost and everything in it, 204: empty, 412: Error The vhost is protected.}
  POST /api/vhosts/{vhost}/deletion/protection: {summary: Protect a vhost from deletion, 204: empty}
  DELETE /api/vhosts/{vhost}/deletion/protection: {summary: Allow the deletion of a vhost, 204: empty}
  GET /api/vhost-limits: {summary: List the limits of all vhosts, 200: VhostLimits*}
  GET /api/vhost-limits/{vhost}: {summary: List the limits of a vhost, 200: VhostLimits*}
  PUT /api/vhost-limits/{vhost}/{vhost_limit}: {<<: *limit, summary: Set a vhost limit}
  DELETE /api/vhost-limits/{vhost}/{vhost_limit}: {summary: Clear a vhost limit, 204: empty}

Policies:
  GET /api/policies: {summary: List all policies, with: explain, 200: Policy*}
  GET /api/policies/{vhost}: {summary: List the policies of a vhost, with: explain, 200: Policy*}
  GET /api/policies/{vhost}/{name}: {summary: Show a policy, 200: Policy}
  PUT /api/policies/{vhost}/{name}: {<<: *put, summary: Set a policy, body: PolicyRequest}
  DELETE /api/policies/{vhost}/{name}: {summary: Delete a policy, 204: empty}
  POST /api/policies/{vhost}/{name}/preview: &preview {summary: Show what a policy would change, body: PreviewRequest, 200: PolicyPreview}
  GET /api/operator-policies: {summary: List all operator policies, with: explain, 200: Policy*}
  GET /api/operator-policies/{vhost}: {summary: List the operator policies of a vhost, with: explain, 200: Policy*}
  GET /api/operator-policies/{vhost}/{name}: {summary: Show an operator policy, 200: Policy}
  PUT /api/operator-policies/{vhost}/{name}: {<<: *put, summary: Set an operator policy, body: PolicyRequest}
  DELETE /api/operator-policies/{vhost}/{name}: {summary: Delete an operator policy, 204: empty}
  POST /api/operator-policies/{vhost}/{name}/preview: {<<: *preview, summary: Show what an operator policy would change}

Parameters, shovels and federation:
  GET /api/parameters: {summary: List all parameters, 200: Parameter*}
  GET /api/parameters/{component}: {summary: List the parameters of a component, 200: Parameter*}
  GET /api/parameters/{component}/{vhost}: {summary: List the parameters of a component in a vhost, 200: Parameter*}
  GET /api/parameters/{component}/{vhost}/{name}: {summary: Show a parameter, 200: Parameter}
  PUT /api/parameters/{component}/{vhost}/{name}: {<<: *put, summary: Set a shovel or another parameter, body: {value: any!}}
  DELETE /api/parameters/{component}/{vhost}/{name}: {summary: Delete a parameter, 204: empty}
  GET /api/global-parameters: {summary: List global parameters, 200: GlobalParameter*}
  GET /api/global-parameters/{name}: {summary: Show a global parameter, 200: GlobalParameter}
  PUT /api/global-parameters/{name}: {<<: *put, summary: Set a global parameter, body: {value: any!}}
  DELETE /api/global-parameters/{name}: {summary: Delete a global parameter, 204: empty}
  GET /api/shovels:
    summary: List the states of all shovels
    description: The routes that show shovels need the tag `policymaker` or `monitoring`.
    with: explain
    200: Shovel*
  GET /api/shovels/{vhost}: {summary: List the states of the shovels of a vhost, with: explain, 200: Shovel*}
  GET /api/shovels/vhost/{vhost}/{name}: {summary: Show the state of a shovel, 200: Shovel}
  DELETE /api/shovels/vhost/{vhost}/{name}: {summary: Delete a shovel, 204: empty}
  DELETE /api/shovels/vhost/{vhost}/{name}/restart: {summary: Restart a shovel, 204: empty}
  POST /api/shovels/vhost/{vhost}/{name}/stop: {summary: Stop a shovel after it has forwarded its pending messages, 204: empty}
  GET /api/federation-links: &links
    summary: List all federation links
    description: The list is empty for a user who has only the tag `management`.
    200: FederationLink*
  GET /api/federation-links/{vhost}: {<<: *links, summary: List the federation links of a vhost}
  GET /api/federation-links/state/down: {<<: *links, summary: List the federation links that are not running}
  GET /api/federation-links/{vhost}/state/down: {<<: *links, summary: List the federation links of a vhost that are not running}
  DELETE /api/federation-links/vhost/{vhost}/{id}/{node}/restart:
    summary: Restart a federation link
    description: Any node name is accepted.
    204: empty
  GET /api/federation-upstreams: {<<: *links, summary: List all upstreams without their passwords, 200: Upstream*}
  GET /api/federation-upstreams/{vhost}: {<<: *links, summary: List the upstreams of a vhost without their passwords, 200: Upstream*}

Definitions and backups:
  GET /api/definitions: &export
    summary: Export the definitions
    description: >-
      An export omits exclusive queues, server-named queues and the publish rate limits of the configuration file. JSON has no
      byte arrays or decimals, so an argument of such a type is exported as text or as a number. After an import, a client has to
      declare a headers binding on such an argument again.
    query:
      password_hashes: boolean=true With `false`, users have no `password_hash` and no `hashing_algorithm`, and URIs have masked passwords.
      download: string A file name for the header `Content-Disposition`.
    200: Definitions
  GET /api/definitions/{vhost}: {<<: *export, summary: Export one vhost without users and permissions}
  GET /api/configuration/export: {summary: Export the definitions as a configuration file, 200: ConfigurationExport}
  POST /api/definitions: &import
    summary: Import definitions
    description: |
      An import adds and replaces objects, and never deletes one. An existing user or vhost keeps the value of each key that the
      file leaves out. The importing user gets all permissions in each new vhost, unless the file has permissions for that user
      and vhost. Queues and exchanges whose names begin with `amq.` are skipped, and so is the parameter `internal_cluster_id`.

      An import can have one object for each 4 KiB of memory, up to 500,000. An object with more than 10,000 JSON values is refused.

      Nothing is imported in two cases:

      - No administrator would have a password afterwards. Delete empty `password_hash` keys to keep the present passwords.
      - A topic permission of an existing user is invalid. Without it, the user could do more than the file allows.
    query:
      dry_run: boolean=false Returns the report, and changes nothing.
      report: boolean=false Returns the report, also if objects were refused.
    body: Definitions
    200: ImportReport
    204: empty The header `x-import-remarks` has any remarks.
    400: Error The file or some of its objects were refused. `reason` says whether the rest was imported.
  POST /api/definitions/{vhost}: {<<: *import, summary: "Import policies, parameters, queues, exchanges and bindings into a vhost"}
  POST /api/backups:
    summary: Start a backup
    body:
      idle_timeout: integer=60 The seconds without a request after which the backup is cancelled, up to 3,600.
    201: Id
    429: Error Four backups are running already.
  GET /api/backups/{id}/{part}:
    summary: Download one part of a backup
    description: The archive is all parts joined in order. You can request the latest part again.
    200: bytes Up to about 4 MiB.
    204: empty There are no more parts.
    410: Error The backup was cancelled.
  DELETE /api/backups/{id}: {summary: End a backup, 204: empty}

Diagnosis:
  GET /api/attention: {summary: List current problems by severity, 200: Finding*}
  GET /api/attention/{vhost}: {summary: List the current problems of a vhost and of the node, 200: Finding*}
  DELETE /api/losses: &dismiss
    summary: Dismiss the reports of lost messages
    description: The reports disappear for all users. A user who is not an administrator needs `configure` permission on each object.
    query: {kind: queue|exchange|shovel Dismisses only the reports for objects of this kind.}
    200: Dismissal
  DELETE /api/losses/{vhost}: {<<: *dismiss, summary: Dismiss the reports of lost messages in a vhost}
  DELETE /api/losses/{vhost}/{name}: {<<: *dismiss, summary: Dismiss the reports of lost messages of a queue or an exchange}
  GET /api/alarms: {summary: List the memory and disk alarms, 200: Finding*}
  GET /api/search: &search
    summary: Find up to 20 objects by name
    query:
      q: string A part of a name.
      kind: queue|exchange|client|user Finds only objects of this kind.
    200: SearchResult
  GET /api/search/{vhost}: {<<: *search, summary: Find up to 20 objects of a vhost by name}
  GET /api/map/{vhost}:
    summary: Show the message flow as a graph
    query:
      q: string Shows only the paths through objects with this text in their name.
      kind: string With `first` and `last`, selects a range of objects of this kind.
      first: string The first name of the range.
      last: string The last name of the range.
    200: FlowMap
  GET /api/log: {summary: "List the last 500 log lines, newest first", 200: LogLine*}

Broker and cluster:
  GET /api: {summary: List the route patterns, 200: RouteTable}
  GET /api/openapi.json: {summary: Get this description, 200: object}
  GET /api/several:
    summary: Combine up to ten GET requests
    description: A list in the response can be half as large as a list that is requested alone.
    query:
      requests: string{} Each query parameter names one part of the response. Its value is a path below `/api`, percent-encoded once more.
    200: BatchPart{}
  GET /api/overview: {summary: "Show versions, totals and message rates", with: columns history, 200: Overview}
  GET /api/nodes: &nodes
    summary: List the nodes with their resources and alarms
    with: history
    query: {memory: boolean=false Adds the field `memory`.}
    200: Node*
  GET /api/nodes/{node}: {<<: *nodes, summary: Show a node, 200: Node}
  GET /api/nodes/{node}/memory: {summary: Show what the memory is used for, 200: MemoryReport}
  GET /api/auth/attempts/{node}: {summary: Count successful and failed logins, 200: LoginAttempts*}
  GET /api/configuration: {summary: Show the main settings in effect, 200: object The keys are those of the YAML file. Secrets are left out.}
  GET /api/configuration/reload: {summary: Show the last reload and the changes that are held back, 200: ReloadStatus}
  POST /api/configuration/reload:
    summary: Apply the configuration file on every node, or preview that
    description: Errors and warnings of the file can quote secrets, so only the local socket gets their texts.
    body: ReloadRequest
    200: Reload
    409: Reload A node has refused the file, or does not answer.
  GET /api/process: {summary: Show the process ID and whether the broker serves clients, 200: Process}
  POST /api/process/{action}:
    summary: Stop, start or reset the broker, or reopen its log files
    description: Only `leveretctl` on the local socket may use this, so that a stolen password cannot stop or erase the broker.
    204: empty
    401: Error The request came over TCP.
  GET /api/cluster-name: {summary: Show the cluster name, 200: ClusterName}
  PUT /api/cluster-name: {summary: Set the cluster name, body: {name: string!}, 204: empty}
  GET /api/cluster: {summary: Show the cluster nodes and warm standbys, 200: Cluster}
  POST /api/cluster/handover: &handover
    summary: Transfer the leadership to any other node
    query: {force: boolean=false Hands over even if that drops transient messages.}
    <<: &cluster
      202: empty The change has begun. Poll `GET /api/cluster` to see when it is complete.
      400: Error The broker is not in a cluster.
      409: Error The cluster refuses the change.
  POST /api/cluster/handover/{node}: {<<: *handover, summary: Transfer the leadership to a node}
  PUT /api/cluster/nodes/{node}: {<<: *cluster, summary: Add a node, body: {address: string}}
  DELETE /api/cluster/nodes/{node}:
    <<: *cluster
    summary: Remove a node
    query: {force: boolean=false Removes it even if the rest could not survive another failure.}

Health checks:
  GET /api/health/checks/is-in-service: &check
    summary: Check that all event loops respond and the broker is not shutting down
    200: Health The check passed.
    503: Health The check failed.
  GET /api/health/checks/ready-to-serve-clients: {<<: *check, summary: Check that the broker is in service and below its connection limit}
  GET /api/health/checks/alarms: {<<: *check, summary: Check that the broker is in service and has no alarm}
  GET /api/health/checks/balance:
    <<: *check
    summary: Check that each queue holds the messages that its counters claim
    description: The check reads all paged-out messages from the disk, so do not use it as a liveness probe.
  GET /api/health/checks/port-listener/{port}: {<<: *check, summary: Check that the broker listens on a port}
  GET /api/health/checks/protocol-listener/{protocols}: {<<: *check, summary: Check that each protocol has a listener}
  GET /api/health/checks/certificate-expiration/{count}/{unit}: {<<: *check, summary: Check that no certificate expires within this time}
  GET /api/health/checks/node-is-quorum-critical: {<<: *check, summary: Check that the cluster would keep its majority without one more node}
  GET /api/health/checks/below-node-connection-limit: {<<: *check, summary: Same as the check ready-to-serve-clients}
  GET /api/health/checks/local-alarms: &local-alarms {<<: *check, summary: Check that the node that gets the request has no alarm}
  GET /api/healthchecks/node: *local-alarms
  GET /api/healthchecks/node/{node}: &alarms {<<: *check, summary: Same as the check alarms}
  GET /api/aliveness-test/{vhost}: {<<: *alarms, description: No test message is sent.}
  GET /api/health/checks/virtual-hosts: &in-service {<<: *check, summary: Same as the check is-in-service}
  GET /api/health/checks/reached-target-cluster-size: {<<: *check, summary: Check that the node serves as a single broker or as a member of its cluster}
  GET /api/health/checks/node-is-mirror-sync-critical: *in-service
  GET /api/health/checks/metadata-store/initialized: *in-service
  GET /api/health/checks/metadata-store/initialized/{variant}: *in-service
  GET /api/health/checks/quorum-queues-without-elected-leaders/all-vhosts: *in-service
  GET /api/health/checks/quorum-queues-without-elected-leaders/all-vhosts/pattern/{variant}: *in-service
  GET /api/health/checks/quorum-queues-without-elected-leaders/vhost/{vhost}: *in-service
  GET /api/health/checks/quorum-queues-without-elected-leaders/vhost/{vhost}/pattern/{variant}: *in-service

Compatibility only:
  GET /api/feature-flags: {summary: Get a fixed list of enabled feature flags, 200: FeatureFlag*}
  PUT /api/feature-flags/{flag}/enable: {summary: Accept a feature flag and change nothing, 204: empty, 400: Error The flag is unknown.}
  POST /api/rebalance/queues: {summary: Accept the request and change nothing, 204: empty}
  GET /api/extensions: {summary: Get a fixed list of UI extensions, 200: "object[]"}
  GET /api/deprecated-features: &none {summary: Get an empty list, 200: "object[]"}
  GET /api/deprecated-features/{variant}: *none
  GET /api/stream/connections: &no-stream {<<: *none, description: Leveret does not implement RabbitMQ's stream protocol.}
  GET /api/stream/connections/{vhost}: *no-stream
  GET /api/stream/publishers: *no-stream
  GET /api/stream/publishers/{vhost}: *no-stream
  GET /api/stream/consumers: *no-stream
  GET /api/stream/consumers/{vhost}: *no-stream
