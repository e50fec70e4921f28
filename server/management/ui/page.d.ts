// The types that the page's modules share.
type TextKey =
  | keyof typeof import('./web/texts.json')
  | keyof typeof import('./web/findings/texts.json')
  | keyof typeof import('./web/map/texts.json')
  | keyof typeof import('./web/rules/texts.json');
type Content = Node | string | number | false | null | undefined | Content[];
type Params = Record<string, string | number | boolean | undefined>;
type Attributes = Record<string, Params[string] | ((event: Event) => unknown)>;
type Say = (n?: number) => string;

interface Field<Value> {
  node: HTMLElement;
  input: HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;
  /** Throws FieldError. */
  readonly value: Value;
  fail(message: string): void;
}

interface Column<Row> {
  head: TextKey;
  cell: (row: Row) => Content;
  /** The field of the API that it shows and sorts by. */
  sort?: string;
  /** The fields of the API that it needs, if `sort` is not enough. */
  fields?: string;
  /** It has a sparkline, so the list asks for the recent history. */
  trend?: boolean;
  number?: boolean;
  /** It stays on a phone. */
  phone?: boolean;
  /** It is shown on request. */
  optional?: boolean;
}

interface ListPlan<Row> {
  path: () => string;
  columns: Column<Row>[];
  /** Fields to ask for beside those that the columns sort by. Without it: all. */
  fields?: string;
  /** A field; with a minus, largest first. */
  order?: string;
  controls?: Content;
  empty?: TextKey;
}

interface Curve {
  label: TextKey;
  say: Say;
  now?: number;
  past?: Details['chart'];
}

/** Some messages of a queue. */
interface Batch {
  queue: Queue;
  path: string;
  filter: object;
  changed: () => Promise<unknown>;
}

type Dygraph = import('dygraphs').default;
declare const Dygraph: typeof import('dygraphs').default;
