// What the page reads about AMQP 1.0 clients.
type Amqp10Link = Numbers<'credit' | 'delivery_count'> & { link_name: string };
type IncomingLink = Amqp10Link & { target_address: string | null; unconfirmed_messages: number };
type OutgoingLink = Amqp10Link & {
  source_address: string | null;
  queue_name: string;
  filter: Texts<'name' | 'value'>[];
};
type InSession = Numbers<'channel_number'>;
type Amqp10Session = InSession &
  Numbers<'incoming_window' | 'remote_incoming_window' | 'outgoing_unsettled_deliveries'> & {
    incoming_links: IncomingLink[];
    outgoing_links: OutgoingLink[];
  };
