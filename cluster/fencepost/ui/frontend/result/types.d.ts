// What analysis/report/summary and scenario/study/formats/page.py send. Times are seconds since the faults began.

type Harm = {
  kind:
    | "write"
    | "order"
    | "read"
    | "failed-send"
    | "send-wait"
    | "read-wait"
    | "partition-outage"
    | "quorum-outage"
    | "final-state"
    | "partition-state"
    | "group-state";
  summary: string;
  client: string;
  group: string;
  partition: string;
  offset: number;
  value: string;
  topics: string[];
  start_s: number;
  end_s: number;
};
type ObservedEvent = { at_s: number; kind: string; text: string; wait?: string };
type CheckText = {
  statement: string;
  outcome: string;
  details: string[];
  is_notable: boolean;
  is_as_expected: boolean;
};
/** Places are percentages of the time axis. */
type LaneChart = {
  ticks: { place: number; label: string }[];
  boxes: { name: string; caption: string; longest: string; boxes: (Label & { left: number; width: number })[] }[];
  clients: {
    name: string;
    verb: string;
    note: string;
    height_px: number;
    curves: { waits: string; failures: string; longest: string; failed: string; unknown: number; is_harm: boolean }[];
  }[];
  is_compressed?: boolean;
  hidden: number;
};
type SymptomCurve = {
  title: string;
  is_duration: boolean;
  length_s: number;
  points: [seconds: number, value: number | null][];
  figure: string;
  steps: { name: string; text: string; periods: [number, number][] }[];
};
type IncidentStory = {
  paragraphs: [label: string, text: string][];
  fix_command: string;
  fix_scenario: string;
  picture: [view: string, focus: string, atUs: number, caption: string] | null;
  is_fixed?: boolean;
  curve?: SymptomCurve | null;
  chart_problem?: string;
  fix_settings?: string[];
};
/** From analysis/report/summary/chain_picture.py. A part's `share` is that of the whole wait. */
type ChainPicture = {
  title: string;
  source: string;
  is_endless: boolean;
  hops: { topic: string; reader: string; wait: string; parts: { text: string; wait: string; share: number }[] }[];
};
type Findings = {
  sentences: string[];
  closing: string;
  /** Why a table passes although a check failed. */
  expectation?: string;
  tone: string;
  problems?: string[];
  /** Those that failed as expected are among them. Results of earlier releases lack them. */
  failed_checks?: string[];
  warnings: string[];
};
type RunSummary = Findings & {
  title: string;
  /** These two do not repeat each other. Runs of earlier releases lack them. */
  short_sentences?: string[];
  short_closing?: string;
  short_checks?: string[];
  recovery?: string;
  counts: string[];
  throughput: string[];
  obstacles: string[];
  outcomes: string[];
  checks: CheckText[];
  lanes: LaneChart;
  stories: [string, ObservedEvent[]][];
  /** The headline's is first. A summary that an earlier release saved has `events` instead. */
  accounts?: [string, ObservedEvent[]][];
  events?: ObservedEvent[];
  suggested_check: string;
  why_command?: string;
  harm: Harm | null;
  chain?: ChainPicture;
  incident?: IncidentStory | null;
  compared: Json;
};

type ComparedRow = {
  labels: string[];
  verdict: string;
  needs_attention?: boolean;
  /** `share` is the value's part of a full bar, and `limit_share` that of its limit. */
  cells: { text: string; share: number; limit_share?: number; is_harm: boolean }[];
  /** The worst is first. */
  runs: { source: Source; verdict?: string; problem?: string; replay?: string }[];
};
type PlotPoint = {
  row: number;
  seed: string;
  x: number;
  heights: number[] | null;
  has_unknown: boolean;
  is_lower_bound?: boolean;
  text: string;
};
type Plot = {
  title: string;
  x_title: string;
  x_ticks: [number, string][];
  y_ticks: [number, string][];
  thresholds?: [number, string][];
  area: Record<"left" | "right" | "top" | "bottom", number>;
  series: { label: string; path: string; points: PlotPoint[] }[];
};
type Comparison = Findings & {
  name: string;
  detail: string;
  headings: string[];
  columns: { title: string; sentence: string; is_minor: boolean; limit?: string }[];
  rows: ComparedRow[];
  worst_row: number;
  legend: string;
  /** The part of it that the main columns need. */
  short_legend?: string;
  /** Results of earlier releases may lack the rest. This has a paragraph for each broken check. */
  causes?: string[];
  /** Whether a row stands for several variants. */
  has_cases?: boolean;
  notes?: string[];
  /** The same rows with a group of columns for each combination of values. A line has an index for each group. */
  side_by_side?: { headings: string[]; groups: string[]; lines: { labels: string[]; rows: number[] }[] } | null;
  /** The row that a range found. */
  recommended_row?: number | null;
  suggests_jitter?: boolean;
  plots?: Plot[];
  /** These three are for a table whose runs are simulated when they are opened. */
  backend?: string;
  rerun_note?: string;
  experiment?: { vary: string[]; seed: string; seeds: string; set: string[]; variants: string[] };
};

/** From importer/survival/exports.py. A row has the index of a cell for each failure. */
type ImportFindings = {
  headline: string[];
  commands: string[];
  paragraphs: { heading: string; topics: string[]; fix: string }[];
  remarks: string[];
  caveats: Record<string, string[]>;
  matrix: { failures: string[]; cells: { effect: string; seconds: number }[]; rows: [string, number[]][] };
};
type ScenarioFile = { name: string; text: string };
/** A run that an HTML file contains. */
type IncludedRun = { source: Source; packed: string; diagram?: Json; why?: Json };
/** The data of an HTML file. An exported course has a `library`, and a report or a download has a `source`. */
type Embedded = {
  library?: Library;
  engine?: EngineManifest;
  runs?: IncludedRun[];
  source?: Source;
  changed?: Source | null;
  /** An incident's other run. */
  counterpart?: Source | null;
  /** Of `source` and `changed`, or else the rows of `source`. */
  comparison?: Comparison | null;
  fragment?: string;
  scenario?: ScenarioFile;
  about?: [label: string, text: string][];
  imported?: ImportFindings | null;
};
