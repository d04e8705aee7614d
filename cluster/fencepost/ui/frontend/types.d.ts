// Types that the JSDoc comments of all modules share. Times are microseconds on the trace's clock.

type Player = import("./model/player.js").Player;
type Drawing = import("./draw/drawing.js").Drawing;
type Session = import("./app/session.js").Session;
type Partition = ReturnType<typeof import("./model/state.js").partitionOf>;
type Replica = Partition["replicas"][number];
type Client = ReturnType<typeof import("./model/state.js").clientOf>;
type Fault = ReturnType<typeof import("./model/state.js").faultsOf>[number];
type OffsetAxis = ReturnType<typeof import("./draw/offset-axis.js").offsetAxis>;

/** Data from the server, before it is decoded into the types below. */
// biome-ignore lint/suspicious/noExplicitAny: JSON has no static type.
type Json = any;
/** Reads one key of the state. The folds in analysis/views/folds document the keys. */
type Get = (key: string) => Json;
type Receiver = (message: Json) => void;
/** A worker that runs the requests of ui/workers/worker.py, one at a time. */
type Channel = { post(request: Json, receive: Receiver): void; close(): void };
type EngineManifest = Record<"app" | "libraries" | "stdlib" | "worker" | "unzip", string> & {
  openings: Record<string, string>;
  bytes: number;
};
type Props = Record<string, unknown>;
type VNode = { tag: string; props: Props; children: (VNode | string)[] };
type Child = VNode | string | false | null | undefined | Child[];
type Point = { x: number; y: number };
type Box = Point & { width: number; height: number };
type Offsets = { first: number; end: number };

type Frame = { t: number; node: string; weight: number; text: string; tone: string; about?: string[] };
type Mark = { index: number; t: number; kind: string; text: string; subject: string; node: string };
type Message = { left: number; arrived: number; from: string; to: string; kind: string; epoch: number };
/** Offsets are reused after a truncation, so a record is identified by its leader epoch too. */
type Place = { partition: string; offset: number; epoch: number };
type RecordEvent = Offsets & { index: number; node: string; epoch: number; action: string };
type ShareState = {
  state: string;
  member: string;
  member_id: string;
  deliveries: number;
  until?: number;
  is_last?: boolean;
};
type Member = { id: string; label: string; client: Client; problem: string; since: number | null };
type Batch = Offsets & {
  t: number;
  epoch: number;
  client?: string;
  bytes?: number;
  key?: string;
  value?: string;
  span?: number;
  repeats?: Place;
  copies?: number;
  /** Fencepost wrote it after the workloads ended, to test the healed cluster. */
  is_probe?: boolean;
};
type SentRecord = {
  name: string;
  number: number;
  client: string;
  partition: string;
  sequence: number;
  sent: number;
  acked?: number;
  failed?: number;
  places: Place[];
  frames: number[];
  key?: string;
  headers?: string[];
  payload?: string;
  decoded?: string;
  size?: number;
  tombstone?: boolean;
};
type Span = {
  id: string;
  client: string;
  first: number;
  marker: number | null;
  outcome: string;
  since: number;
  until: number | null;
  /** It was read from the log when a live page opened, so its times are unknown. */
  is_found?: boolean;
};

/** What to show. The fields are the URL parameters of ui/runs/sources.py. */
type Source = {
  run?: string;
  scenario?: string;
  variant?: string;
  seed?: string;
  cluster?: string;
  predict?: string;
  answer?: string;
  grade?: string;
  playground?: string;
  set?: string[];
  steps?: string[];
  text?: string;
  vary?: string[];
  seeds?: string;
  variants?: string[];
};
type Change = { variant?: string; set?: string; step?: string };
type Problem = { cause: string; remedy: string };
type Moment = {
  time_us: number;
  view: string;
  focus: string;
  text: string;
  point?: string;
  details?: string[];
  excerpt?: import("./sequence/picture.js").Diagram | null;
  terms?: Record<string, string>;
};
type Check = {
  id: string;
  kind: string;
  statement: string;
  outcome: string;
  expected: string;
  detail: string;
  sightings?: { at_s: number }[];
};
type Result = {
  verdict: string;
  replay?: string;
  changes?: string[];
  checks?: Check[];
  acked: number;
  failed: number;
  unknown: number;
  consumed: number;
  lost: number;
  duplicates: number;
  leaderless_s: number;
  overtime?: { from_s?: number; load_until_s?: number } | null;
  delays?: { kind: string; is_lower_bound?: boolean }[];
  topics?: { unreadable_is_lower_bound?: boolean }[];
  groups?: { skipped: number; repeated: number }[];
  records?: { blocked: number }[];
};
type LibraryEntry = {
  name: string;
  title: string;
  number: number;
  position: string;
  kind: string;
  is_incident: boolean;
  chapter: string;
  teaches: string;
  answer: string;
  former: Record<string, string>;
  variants: string[];
};
type SavedAnswer = {
  section: "lessons" | "exercises" | "assignments" | "drafts";
  name: string;
  answer: unknown;
  is_solved: boolean;
  /** For a prediction: whether its lesson's last step was reached. Earlier releases left it out. */
  is_finished?: boolean;
  time_ms: number;
  /** The versions that a draft is based on. */
  replaces?: number[];
};
type Library = {
  scenarios: LibraryEntry[];
  chapters: { title: string; question: string; lessons: string[] }[];
  /** See `Progress` in course/progress.py. */
  progress?: { results: Record<string, boolean>; times_ms: Record<string, number> } & Record<string, Json>;
  progress_problem?: string;
  assignments?: AssignmentEntry[];
  missions?: string[];
  search?: import("./course/search.js").Index;
  runs?: Json[];
  files?: string[];
  sweeps?: { run: string; scenario: string; detail: string }[];
  running?: { name: string; bootstrap: string; brokers: { name: string; state: string }[] }[];
};

/** Whether to draw one of the details that scenario/language/keys/lesson.py lists. */
type Shows = (detail: string) => boolean;
type Headline = { text: string; detail: string; tone?: string; earlier?: string };
type Label = { text: string; tone?: string };
/** `short` replaces a text that does not fit. */
type Segment = Label & { from: number; to: number; short?: string };
type Lane = { name: string; segments: Segment[] };
type Series = { name: string; style?: string; points: { t: number; value: number | null }[] };

/** The input of a view: one run at one instant, and the space to draw it in. */
type Scene = {
  session: Session;
  player: Player;
  get: Get;
  /** The topic, partition, group or metric that the view is about. */
  focus: string;
  width: number;
  /** The height that fits without scrolling. A view may need more. */
  height: number;
  narrow: boolean;
  /** The focus of the lesson's step, for a view that has no subjects of its own. */
  lessonFocus?: string;
  /** A lesson shows only the controls that it needs. */
  isGuided?: boolean;
  /** The details of replicas that the lesson has introduced. Without a list, all are shown. */
  lessonDetails?: string[];
  /** The Partition view draws no other client of its kind. */
  onlyClient?: string;
  /** The Metrics view draws only the chart of its focus. */
  isExcerpt?: boolean;
  /** Turns off the animation of draw/motion.js. */
  isStill?: boolean;
  /** What the lesson guide points at. */
  marker: { anchor: string; text: string } | null;
  /** Run seconds per real second; 0 while paused. */
  rate: number;
};

type View = {
  name: string;
  title: string;
  /** What `focus` is called, and its possible values. */
  subject: string;
  subjects(player: Player, internal: boolean): string[];
  /** The headline while there is no subject. A view without one is drawn regardless. */
  empty?: Headline;
  /** Draws the view, and returns its height, its headline and the HTML that goes below it. */
  render(d: Drawing, scene: Scene): { height: number; headline: Headline; details?: Child };
  /** How much to enlarge the drawing, so that it fills a large window. */
  zoom?(scene: Scene): number;
  /** The state keys that the picture shows. With them, a step skips the events that change none. */
  pictureKeys?(player: Player, focus: string): string[];
  /** Replaces stepping through events. */
  step?(session: Session, direction: number): void;
  lanes(scene: Scene): Lane[];
  /** Whether the timeline shows a mark. Faults are always shown. */
  shows(mark: Mark, focus: string): boolean;
};
