// What the page reads of the API's answers.
type Table = Record<string, unknown>;
type Numbers<Name extends string> = Record<Name, number>;
type Texts<Name extends string> = Record<Name, string>;
type Flags<Name extends string> = Record<Name, boolean>;
type Severity = 'notice' | 'warning' | 'alarm';
type Named = Texts<'vhost' | 'name'>;
type Declared = { declared_in?: string };
type Page<Row> = Numbers<'page' | 'page_count' | 'filtered_count' | 'total_count'> & { items: Row[] };
type Details = { rate: number; chart?: Numbers<'first' | 'step' | 'now'> & { values: number[] } };
type Figures<Name extends string> = Numbers<Name> & Record<`${Name}_details`, Details>;
type Counted = { message_stats?: Record<`${string}_details`, Details | undefined> };
type Depths = Figures<'messages' | 'messages_ready' | 'messages_unacknowledged'>;

type Finding = Named & Texts<'kind' | 'trouble' | 'text'> & { severity: Severity };
type Hits = { guessed: boolean; items: (Named & { kind: 'queue' | 'exchange' | 'client' | 'user'; label: string })[] };
type GatherCount =
  | 'open' | 'started' | 'completed' | 'timed_out' | 'truncated' | 'abandoned' | 'refused' | 'late_replies'
  | 'dropped_answers';
type Overview = Counted &
  Texts<'cluster_name' | 'product_version'> & {
    queue_totals: Depths;
    object_totals: Numbers<'queues' | 'exchanges' | 'connections' | 'channels' | 'consumers'>;
    gathers: Numbers<GatherCount | 'memory_bytes'>;
    exchange_types: { name: string }[];
    listeners: { protocol: string; ip_address: string; port: number }[];
  };
type BrokerNode = Texts<'name' | 'os_pid' | 'db_dir'> &
  Numbers<'uptime' | 'processors' | 'mem_limit' | 'disk_free_limit' | 'fd_used' | 'fd_total'> &
  Figures<'mem_used' | 'disk_free' | 'io_write_bytes' | 'io_sync_count' | 'io_sync_microseconds'> &
  Figures<'connection_created' | 'channel_created' | 'queue_created'> &
  Record<'config_files' | 'log_files' | 'enabled_plugins', string[]> & {
    memory: Numbers<'binary' | 'connection_other' | 'connection_channels' | 'queue_procs' | 'mnesia' | 'other_system'>;
  };

type ClusterNode = Texts<'name' | 'address' | 'role' | 'version'> &
  Numbers<'bytes_behind' | 'ms_behind'> &
  Flags<'reachable' | 'fetches_files'> &
  Partial<{ is_current: boolean; free_bytes: number | null; differing_keys: string[]; damage: string }>;
type Cluster = { name: string; preferred: string; term: number; nodes: ClusterNode[] };

type HeldChange = { text: string };
type ReloadStatus = Texts<'file' | 'failure'> & { reloaded_at?: number; held: HeldChange[] };
type PlanRow = Texts<'action' | 'text'>;
type NodeReload = {
  node: string;
  result: 'planned' | 'applied' | 'would_lose' | 'failed' | 'unreachable';
  lost: number;
  plan: PlanRow[];
};

type Setting = {
  key: string;
  value: unknown;
  source: 'argument' | 'policy' | 'operator_policy';
  policy?: string;
  in_force: boolean;
};
type Resource = Named &
  Declared &
  Counted &
  Flags<'durable' | 'auto_delete' | 'may_configure' | 'may_write' | 'may_read'> & {
    type: string;
    policy?: string;
    settings: Setting[];
    held?: HeldChange[];
    arguments: Table;
    effective_policy_definition?: Table;
    exclusive?: boolean;
    internal?: boolean;
  };
type Exchange = Resource & {
  internal: boolean;
  binding_count: number;
  deduplication?: { values: number; persistence: string };
};
type Queue = Resource &
  Depths &
  Numbers<
    'consumers' | 'change_per_minute' | 'memory' | 'message_bytes' | 'messages_persistent' | 'messages_paged_out'
  > & {
    messages_dlx?: number;
    messages_waiting?: number;
    trouble:
      | '' | 'full' | 'undeliverable' | 'paused' | 'stuck' | 'redelivers' | 'dead_letters' | 'no_consumer' | 'unmatched'
      | 'no_credit' | 'grows' | 'read_error';
    severity: Severity | 'none';
    reason: string;
    may_send: boolean;
    holds_discards?: boolean;
    state: 'running' | 'paused';
    paused_by_policy?: string;
    keeps_purged?: boolean;
    messages_delayed?: number;
    messages_unmatched?: number;
    message_groups?: number;
    rule_work_exceeded?: number;
    segments?: number;
    first_offset?: number;
    next_offset?: number;
    positions?: { consumer_tag: string; offset: number; offset_lag: number }[];
    head_message_age_ms?: number;
    operator_policy?: string;
    owner_pid_details?: { name: string };
    consumer_details: Consumer[];
    publishers: Client[];
  };
type Binding = Texts<'vhost' | 'source' | 'destination' | 'destination_type' | 'routing_key' | 'properties_key'> & {
  arguments: Table;
  declared_in?: string;
  may_unbind: boolean;
  outranked?: boolean;
};

type Client = Named &
  Texts<'user' | 'peer_host' | 'protocol' | 'auth_mechanism'> &
  Partial<Texts<'user_provided_name' | 'ssl_protocol' | 'ssl_cipher' | `peer_cert_${string}`>> &
  Numbers<'peer_port' | 'channels' | 'channel_max' | 'frame_max' | 'timeout' | 'connected_at'> &
  Figures<'recv_oct' | 'send_oct'> & {
    state: 'running' | 'flow' | 'blocking' | 'blocked';
    first_channels: Numbers<'number' | 'consumers' | 'unacked'>[];
    consumes: string[];
    publishes_to: string[];
    client_properties: Table;
    container_id?: string;
    mqtt?: MqttDetails;
    stomp?: Texts<'session_id'>;
  };
type Channel = Named &
  Counted &
  Flags<'confirm' | 'transactional'> &
  Numbers<'consumer_count' | 'prefetch_count' | `messages_un${'acknowledged' | 'confirmed' | 'committed'}`> & {
    user: string;
    connection_details: { name: string };
    publishes_to: string[];
    consumer_details: Consumer[];
  };
type Holder = Texts<'connection_name' | 'user_provided_name' | 'user'>;
type Consumer = Flags<'active' | 'exclusive' | 'ack_required'> &
  Numbers<'prefetch_count' | 'messages_unacknowledged'> & {
    consumer_tag: string;
    queue: Named;
    arguments: Table;
    ack_time_ms?: number;
    credit?: number;
    offset_lag?: number;
    channel_details: Holder;
  };
type MessageGroup = Numbers<'messages_ready' | 'messages_unacknowledged' | 'age_ms'> & {
  key: string | null;
  holders: (Holder & { consumer_tag: string })[];
};
type Held = Holder & Numbers<'id' | 'channel' | 'held_ms'> & { consumer_tag: string; group?: string };

type Message = Texts<'exchange' | 'routing_key' | 'payload' | 'payload_encoding'> &
  Partial<Numbers<'id' | 'position' | 'age_ms'>> & {
    payload_bytes: number;
    payload_text?: string;
    amqp10_properties?: Table & { subject?: string };
    redelivered?: boolean;
    discard?: Discard;
    properties: Table & { headers?: Table };
  };
type TailSample = Message & Numbers<'time_ms' | 'queue_count'> & { queues: string[]; delayed: boolean };
type Discard = Texts<'reason' | 'kind' | 'source'> & { user?: string };
type DiscardedSummary = { groups: (Discard & { messages: number })[]; more: boolean; searched: number };
/** The keys of a message filter that say why and where messages have died or were discarded. */
type MessageCause = Record<string, string>;
type Look = { messages: Message[]; more: boolean; undecided?: number };
type Relocation = Numbers<'matched' | 'done' | 'also_consumed' | 'messages_ready'> & {
  destinations: { queue: string; matched: number; consumers: number; problem?: string }[];
};
type Route = {
  queues: {
    name: string;
    consumers: number;
    full: boolean;
    message_ttl_ms: number | null;
    dead_letters?: { exchange: string; routing_key: string; policy?: string; queues?: string[] };
  }[];
  steps: {
    exchange: string;
    type: string;
    binding_count: number;
    delay_ms?: number;
    taken: Binding[];
    near_misses: Binding[];
    cost?: RuleCost;
    alternate?: { exchange: string; exists: boolean; policy?: string };
  }[];
};

type Box = Texts<'name' | 'last' | 'detail' | 'severity'> &
  Numbers<'members' | 'waiting'> & {
    kind: 'publisher' | 'exchange' | 'queue' | 'consumer' | 'upstream';
    chosen: boolean;
  };
type Line = Numbers<'from' | 'to' | 'count' | 'rate'> & {
  way: 'publishes' | 'binding' | 'alternate' | 'dead_letter' | 'consumes' | 'federation';
  key: string;
  exact: boolean;
};
type FlowMap = { boxes: Box[]; lines: Line[] };

type Policy = Named &
  Declared & {
    pattern: string;
    'apply-to': 'all' | 'queues' | 'exchanges' | 'classic_queues' | 'quorum_queues' | 'streams';
    priority: number;
    merge?: boolean;
    definition: Table;
  };
type PolicyEffect = Numbers<'queues' | 'exchanges' | 'changed' | 'lost' | 'expiring'> & {
  lost_is_bound: boolean;
  warning?: string;
  objects: {
    kind: 'queue' | 'exchange';
    name: string;
    before: Table;
    after: Table;
    changes: boolean;
    lost: number;
    dead_letters: boolean;
    outranked_by?: { name: string; priority: number };
  }[];
};
type Shovel = Named &
  Declared &
  Partial<Texts<'reason' | 'maker' | `${'src' | 'dest'}_${'uri' | 'queue' | 'exchange'}`>> & {
    state: 'starting' | 'running' | 'terminated';
    forwarded: number;
  };
type Upstream = Named & Declared & Partial<Texts<'exchange' | 'queue' | 'maker'>> & { uri: string; max_hops: number };
type FederationLink = Named &
  Texts<'id' | 'node' | 'type' | 'upstream' | 'uri'> &
  Numbers<'rate' | 'forwarded' | 'pending'> &
  Partial<Texts<'error' | 'blocked'>> & { status: 'starting' | 'running' | 'error' };
type User = Declared & { name: string; tags: string[]; vhosts: string[]; has_password: boolean };
type Permission = Declared & Texts<'user' | 'vhost' | 'configure' | 'write' | 'read'> & { exchange?: string };
type Vhost = Declared &
  Counted &
  Depths &
  Texts<'name' | 'description' | 'default_queue_type'> &
  Flags<'may_enter' | 'may_declare' | 'protected_from_deletion' | 'tracing'> & {
    tags: string[];
    message_bytes?: number;
    max_bytes?: number;
  };
type Outcome = 'new' | 'changed' | 'same' | 'conflict' | 'refused';
type ImportReport = Numbers<Outcome> & { objects: { object: string; outcome: Outcome; remark: string }[] };
