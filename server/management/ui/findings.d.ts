// What the findings, the overview and the charts read of the API's answers.
type UnroutableKey = Numbers<'count' | 'last_at'> & { routing_key: string; delayed?: boolean } & Partial<
    Texts<'user' | 'client' | 'connection'>
  >;
type FullFinding = Finding &
  Partial<Texts<'connection' | 'policy' | 'exchange' | 'routing_key' | 'reason'>> & {
    loss: boolean;
    deleted?: boolean;
    kept?: boolean;
    unroutable_keys?: UnroutableKey[];
  };
type DiagnosedQueue = Queue & { loss?: boolean };
type ExchangeDiagnosis = { findings: FullFinding[]; unroutable_keys: UnroutableKey[] };
type Drops = Figures<'discarded' | 'dead_letters_lost'>;
/** The sums of a vhost or of the broker. */
type FlowTotals = Counted & { drops: Drops; flow: Figures<'enqueued' | 'unroutable' | 'backlog' | 'in_streams'> };

type CurveColour = 'blue' | 'green' | 'orange' | 'violet' | 'red';
interface Curve {
  /** By default, it depends on the position of the curve. */
  colour?: CurveColour;
}
