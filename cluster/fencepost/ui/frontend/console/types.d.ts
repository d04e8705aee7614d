// The responses of ui/console. Times are milliseconds since 1970.

type Excerpt = { text: string; is_binary: boolean; has_schema_id: boolean; bytes: number; problem: string } | null;
type MessageRow = Record<"partition" | "offset" | "epoch" | "timestamp", number> & {
  transaction: string;
  key: Excerpt;
  value: Excerpt;
};
type PageReport = Record<"progress" | "matches" | "searched" | "undecoded", number> & {
  rows: MessageRow[];
  is_done: boolean;
  problems: string[];
  rest: Record<string, number[]>;
  settled: Record<string, number>;
};
type Draft = { format: string; text: string; schema_id?: number; message?: string | null };
type WholeField = {
  draft: Draft;
  text?: string;
  hex?: string;
  bytes?: number;
  problem?: string;
  format?: string;
  /** The Protobuf message type. */
  message?: string | null;
  is_inexact?: boolean;
};
type WholeRecord = {
  absence?: string;
  timestamp: number;
  transaction: string;
  key: WholeField;
  value: WholeField;
  headers: [string, WholeField][];
};
type Subject = {
  subject: string;
  version: number;
  schema_id: number;
  format: string;
  text: string;
  messages: string[];
  /** The topic's own message type, if it is known. */
  message: string | null;
  /** A value for each message type, or under "" for the one type of other formats. */
  templates: Record<string, string>;
};
type TopicSchemas = { registry: string; running: string[]; key?: Subject; value?: Subject; problem?: string };
type ListedGroup = {
  name: string;
  protocol: string;
  state: string;
  lag: number | null;
  members: { id: string; client: string; host: string; partitions: string[] }[];
  offsets: { topic: string; partition: number; committed: number | null; end: number | null; lag: number | null }[];
};
type Listing = {
  topics: { name: string; partitions: number; replicas: number }[];
  groups: ListedGroup[];
  brokers: number;
  problems: string[];
};
type Brokers = import("./brokers.js").Brokers;
type Sample = { name: string; role: string; state: string; topic: string; group: string };
