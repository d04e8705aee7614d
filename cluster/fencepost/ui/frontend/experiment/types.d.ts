// What ui/experiment/jobs.py returns.

type Setting = {
  path: string;
  label: string;
  values: string[];
  placeholder: string;
  help: string;
  is_shown: boolean;
  /** Why a valid value does not do what it says. */
  warning: string;
};
type SettingGroup = { path: string; title: string; settings: Setting[] };
type FaultTarget = { target: string; title: string; faults: Record<string, string> };
type OfferedCheck = { text: string; hint: string; check: Json };
type Mistake = { text: string; line: number | null };
type ExperimentForm = {
  query: string;
  /** Like `query`, but it needs none of the user's files. It is empty if the scenario is too long. */
  link: string;
  /** Forms with the same identity give the same result. */
  identity: string;
  groups: SettingGroup[];
  has_programs?: boolean;
  targets: FaultTarget[];
  /** The common checks that it lacks. An invalid experiment has no list. */
  checks?: OfferedCheck[];
  services?: { text: string; hint: string; edit: Json }[];
  combinations: number;
  has_range?: boolean;
  seeds: number;
  variants: string[];
  known_variants: string[];
  /** The words for its standard failures. It is empty if it has none. */
  failures: string;
  /** The settings that the scenario's own sweep varies, unless some are varied already. */
  stated: string[];
  /** The scenario with its changes, and the `options` that still apply on top of it. */
  text: string;
  options: string[];
  problems: Mistake[];
  /** The paths of the settings that cause them. */
  mistaken: string[];
  command: string;
  file: string;
  download: string;
  /** The file that the commands read, without secrets. An invalid experiment has none. */
  scenario?: ScenarioFile;
  /** Whether the command reads the download. */
  needs_file: boolean;
  /** That of a saved sweep. */
  csv: string;
};
/** From ui/experiment/tune_job.py. Only confirmed `settings` are a recommendation. */
type TuneAnswer = {
  headline: string;
  tables: { headings: string[]; rows: string[][] }[];
  account: string[];
  notes: string[];
  running_notes: string[];
  closing: string;
  is_confirmed: boolean;
  settings: string[];
  /** The varied settings that stay as they were in the run that failed. */
  kept: string[];
  runs: number;
};
type SweepProgress = { done: number; total: number; csv: string };
type ExperimentDraft = import("./draft.js").ExperimentDraft;
