// The answers of the routes below /api/routers, and the types of web/rules.
type MatchFigures = Numbers<'count' | 'rate'>;
type RuleTerms = {
  rule: string | null;
  destination: string;
  destination_type: 'queue' | 'exchange';
  priority: number;
};
type Rule = RuleTerms & {
  id: string;
  routing_key: string;
  origin: 'client' | 'control-message' | 'configuration';
  exclusive: boolean;
  subscriber?: string;
  expires_in_ms?: number;
  matches: MatchFigures;
  misplaced_rule?: string;
  warnings: string[];
  actions: ('edit' | 'delete')[];
};
type RefusedMessage = Texts<'reason' | 'error' | 'body'> & { timestamp_ms: number; user: string | null };
type RuleCost = { evaluations?: number; unindexed_count: number; unindexed: RuleTerms[] };
type RouterReport = {
  conflict: 'all' | 'first' | 'last' | 'reject' | 'share' | 'latest';
  rule_count: number;
  cost: RuleCost;
  unmatched: MatchFigures;
  control_queue?: string;
  refused_count?: number;
  refused?: RefusedMessage[];
};
type RuleTrial = {
  too_costly: boolean;
  draft_matches: boolean;
  draft_outranked: boolean;
  match_count: number;
  matches: (RuleTerms & { draft: boolean; outranked: boolean })[];
  fields: { name: string; type: 'null' | 'boolean' | 'number' | 'text' | 'structure'; value?: unknown }[];
};
type RuleCheck = {
  valid: boolean;
  error?: { column: number; message: string };
  warnings: string[];
  sample?: RuleTrial;
};

/** What the fields of a sample message contain. It is kept while the user edits one rule after another. */
type SampleTexts = Partial<Texts<'queue' | 'key' | 'headers' | 'body' | 'encoding' | 'properties' | 'exchange'>>;

interface RuleEditorPlan {
  vhost: string;
  router: string;
  /** The first content of the fields. */
  start?: Partial<RuleTerms & { routing_key: string }>;
  /** The id of the rule that is edited. Without it, the editor adds a rule. */
  replaces?: string;
  /** A sentence above the fields. */
  note?: string;
  sample?: SampleTexts;
}
