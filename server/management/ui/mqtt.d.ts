// What the page reads about MQTT and STOMP clients.
type MqttWill = Numbers<'qos' | 'delay_s' | 'payload_bytes'> & { topic: string; retain: boolean };
type MqttDetails = Numbers<'keep_alive_s' | 'prefetch'> & { client_id: string; clean_start: boolean; will?: MqttWill };
type MqttSession = Texts<'client_id' | 'vhost'> &
  Flags<'connected' | 'persistent'> &
  Numbers<'subscriptions' | 'messages_ready' | 'messages_unacknowledged'> & {
    queue?: string;
    expiry_ms?: number | null;
    connection?: Pick<Client, 'name' | 'user' | 'protocol' | 'connected_at' | 'mqtt'>;
  };
type MqttSubscription = Flags<'no_local' | 'retain_as_published'> & {
  filter: string;
  qos: number;
  retain_handling: 0 | 1 | 2;
  subscription_id: number | null;
};
type StompSubscription = Texts<'id' | 'destination' | 'ack' | 'queue'> & {
  prefetch_count: number;
  selector: string | null;
};
type RetainedValue = Texts<'topic' | 'payload' | 'payload_encoding'> &
  Numbers<'qos' | 'payload_bytes'> & { expires_in_ms: number | null };
type RetainedLevel = { entries: ({ branch: string } | RetainedValue)[]; next: string | null };
