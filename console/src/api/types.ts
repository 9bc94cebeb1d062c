// The answers of the JSON API, as docs/reference/api.md describes them.

export interface Session {
  mode: "read-only" | "read-write";
  server: number;
  standalone: boolean;
  serving: boolean;
  identities: string[];
  sign_in_required: boolean;
  administrator: boolean;
  capabilities: string[];
  /** The highest paths that are open to a user who may not read the root. */
  homes: string[];
  /** Whether a user or an ACL has this password. It is told only on request. */
  login_known?: boolean;
  may_transfer: boolean;
  may_administer: boolean;
  history: boolean;
}

export type Role = "leader" | "follower" | "observer" | "standalone" | "looking" | "unreachable" | "unknown";

export type Counter =
  | "requests"
  | "latency_count"
  | "latency_sum_ms"
  | "latency_avg_ms"
  | "sync_count"
  | "sync_sum_ms"
  | "connections"
  | "outstanding"
  | "nodes"
  | "watches"
  | "memory_bytes"
  | "memory_limit_bytes";

export interface Member {
  id: number;
  address: string | null;
  voter: boolean;
  role: Role;
  zxid: string | null;
  lag: number | null;
  version: string | null;
  problem: string | null;
  implementation: "oxkeeper" | "java" | null;
  counters: Record<Counter, number | null> | null;
}

export interface Ensemble {
  name: string;
  server: number;
  standalone: boolean;
  leader: number | null;
  time: number;
  members: Member[];
  /** Null if it is unknown, and without a quorum. */
  tolerated_failures: number | null;
  /** Null with groups. */
  quorum_size: number | null;
}

/** A member that was asked for its part of an answer. */
export interface AskedServer {
  id: number;
  error?: string | null;
}

export const MEASURES = ["requests", "latency_ms", "sync_ms", "connections", "memory_bytes"] as const;
export type Measure = (typeof MEASURES)[number];
export type Point = { time: number } & Record<Measure, number | null>;

export interface Figures {
  time: number;
  step_ms: number;
  servers: (AskedServer & { points: Point[] })[];
}

export interface ServerEvent {
  time: number;
  server: number;
  type: string;
  level: "info" | "warning" | "error";
  message: string;
  count: number;
}

export interface Events {
  servers: AskedServer[];
  /** The oldest first. */
  events: ServerEvent[];
}

export interface Finding {
  check: string;
  weight: "broken" | "risk" | "hint";
  place: string;
  what: string;
  why: string;
  fix?: string | null;
  next: string | null;
}

export interface SettingDifference {
  key: string;
  /** By server id. An empty value is unset. */
  values: Record<string, string>;
  harm: string | null;
}

export interface PendingSetting {
  server: number;
  setting: {
    key: string;
    value: string;
    origin: string;
    state: "reload pending" | "restart pending";
    pending?: string | null;
  };
}

export interface SettingsComparison {
  /** Those that have answered. */
  servers: number[];
  differences: SettingDifference[];
  pending: PendingSetting[];
  /** By server id. */
  file_errors: Record<string, string>;
  missing: string[];
}

export interface Diagnosis {
  findings: Finding[];

  not_seen: string[];
  time: number;
}

export type Data = null | string | { base64: string };

export interface Stat {
  czxid: string;
  mzxid: string;
  pzxid: string;
  ctime: number;
  mtime: number;
  version: number;
  cversion: number;
  aversion: number;
  ephemeral_owner: string | null;
  size: number;
  children: number;
}

export interface Node {
  path: string;
  data: Data;
  stat: Stat;
  acl: string[];
  readable: boolean;
}

/** Changes with a node and with the access to it. */
export interface Revision {
  mzxid: string | null;
  pzxid: string | null;
  aversion: number | null;
  readable: boolean[];
}

/** The figures are null for a child that cannot be read. */
export interface Child {
  name: string;
  children: number | null;
  ephemeral: boolean | null;
}

export interface Children {
  total: number;
  children: Child[];
  order: "natural" | "name" | "creation";
  next: string | null;
}

export type CreateMode = "persistent" | "sequential" | "container";

/** One step of a walk through a subtree. */
export interface Step {
  visited: number;
  unreadable: number;
  next: string | null;
}

export interface Match {
  path: string;
  in: "name" | "data";
  excerpt: string | null;
}

/** What the preview of a delete has found. */
export interface Listed {
  nodes: number;
  paths: string[];
  zxid: string;
}

/** The size of a subtree, as far as one step of a walk has seen it. */
export interface Share {
  path: string;
  nodes: number;
  bytes: number;
}

/** The first paths of each kind in a dry run. */
export type PlannedPaths = Partial<Record<"created" | "overwritten" | "kept", string[]>>;

export interface ImportResult {
  paths?: PlannedPaths;
  /** With this, the server refuses a write that would overwrite anything else. */
  plan?: string;
  nodes: number;
  created: number;
  overwritten: number;
  kept: number;
  ephemerals: number;
  warnings: string[];
}

export interface CopyResult {
  /** The first new paths, in a dry run. */
  paths?: string[];
  nodes: number;
  ephemerals: number;
  warnings: string[];
}

/** Who has made a change. Only administrators are told, and only if the server knows it. */
export interface Writer {
  address?: string;
  identities?: string[];
  /** Null if anonymous. */
  user?: string | null;
}

export const CHANGE_TYPES = ["create", "setData", "setACL", "delete", "reconfig"] as const;

export interface Change extends Writer {
  type: "initial" | (typeof CHANGE_TYPES)[number];
  path: string;
  position: string;
  zxid: string;
  time: number;
  session?: string;
  version?: number;
  ephemeral?: boolean;
  cause?: "sessionEnded" | "cleanup";
  data?: Data;
  /** How many nodes a recursive delete has removed. */
  nodes?: number;
}

export type FeedLine =
  | Change
  | { type: "progress"; position: string }
  | { type: "skipped"; position: string }
  | { type: "error"; error: string };

export interface Deletion extends Writer {
  /** The zxid of its first transaction. */
  id: string;
  last: string;
  time: string;
  session: string;
  nodes: number;
}

export interface UndeleteResult {
  zxid: string;
  created: number;
  overwritten: number;
  kept: number;
  unreadable: number;
  blocked: number;
  ephemerals: number;
  paths: PlannedPaths;
  /** With this, the server refuses a write that would overwrite anything else. */
  plan: string;
  warnings: string[];
  /** How the plan gives others access to protected nodes. */
  opens: string[];
  deletion: Deletion;
}

export interface Load {
  requests_per_second: number;
  reads_per_second: number;
  writes_per_second: number;
  bytes_in_per_second: number;
  bytes_out_per_second: number;
  delayed_per_second: number;
  refused_per_second: number;
  watches: number;
  connections?: number;
  ephemerals?: number;
}

export interface ClientSession extends Load {
  session: string;
  server: number;
  address: string;
  port: number;
  identities: string[];
  /** The server has opened it for a console or another caller of the API. */
  console?: boolean;
}

export interface Clients {
  servers: AskedServer[];
  total: Load;
  sessions: ClientSession[];
  addresses: (Load & { address: string })[];
  identities: (Load & { identity: string })[];
  paths: (Load & { path: string })[];
}

export const STAGES = ["queue", "limit", "leader", "log_sync", "quorum", "apply", "send"] as const;

export interface SlowRequest extends Omit<ClientSession, keyof Load> {
  time: number;
  type: string;
  path: string | null;
  total_ms: number;
  stages: Record<(typeof STAGES)[number], number>;
}

export interface SlowRequests {
  servers: (AskedServer & { threshold_ms?: number | null })[];
  requests: SlowRequest[];
}

export const TENANT_KINDS = ["path", "identity", "address"] as const;
export type TenantKind = (typeof TENANT_KINDS)[number];
export const LIMIT_KINDS = ["reads", "writes", "bytes", "connections", "watches", "ephemerals"] as const;
export type LimitKind = (typeof LIMIT_KINDS)[number];
export type Limit = Partial<Record<TenantKind, string> & Record<LimitKind, number>>;

export interface Limits {
  limits: Limit[];
  ignored: string[];
}

export interface Contender {
  path: string;
  kind: "exclusive" | "read" | "write" | "permit" | "leader";
  holder: boolean;
  token: number | string;
  session: string | null;
  created: number;
  identity: string | null;
}

export interface Lock {
  path: string;
  kind: "lock" | "read-write" | "semaphore" | "election";
  total: number;
  contenders: Contender[];
}

export interface Instance {
  id: string;
  address: string | null;
  port: number | null;
  ssl_port: number | null;
  registered: number | null;
  session: string | null;
}

export interface Service {
  path: string;
  name: string;
  total: number;
  instances: Instance[];
}

export interface Recipes extends Step {
  locks: Lock[];
  services: Service[];
}

export type AccessMode = "disabled" | "dry-run" | "enabled";

export const CAPABILITIES = ["observe", "operate", "backup", "restore"] as const;
export type Capability = (typeof CAPABILITIES)[number];

export const LOGIN_KINDS = ["sasl", "certificates", "addresses"] as const;
export type LoginKind = (typeof LOGIN_KINDS)[number];

/** What a user has besides passwords. */
export type UserItems = Record<"roles" | LoginKind, string[]>;

export interface User extends UserItems {
  name: string;
  /** The newest last. */
  passwords: { expires_ms: number | null; is_expired: boolean }[];
}

export interface Grant {
  path: string;
  /** Letters of `cdrwa`, or `none`. */
  permissions: string;
}

export interface AccessRole {
  name: string;
  grants: Grant[];
  capabilities: Capability[];
  users: string[];
}

export interface Access {
  mode: AccessMode;
  protected_paths: string[];
  administrators: string[];
  has_super_user: boolean;
  users: User[];
  roles: AccessRole[];
}

export type AccessChange =
  | { action: "enable" | "dry_run" | "disable" }
  | { action: "remove_user" | "remove_role"; name: string }
  | { action: "add_user"; name: string; password?: string; expires_in_ms?: number; items: UserItems }
  | { action: "set_password"; name: string; password: string; expires_in_ms?: number; keep_old_ms?: number }
  | { action: "grant_user"; name: string; items: UserItems }
  | { action: "revoke_user"; name: string; items: UserItems; passwords: boolean; old_passwords: boolean }
  | {
      action: "grant_role" | "revoke_role";
      name: string;
      path?: string;
      permissions?: string;
      capabilities: Capability[];
    };

export interface Refusal {
  address: string;
  identities: string[];
  /** A permission, a capability, or `login`. */
  action: string;
  path: string | null;
  count: number;
}

export interface ServerRefusals {
  id: number;
  refusals: Refusal[];
  unlisted_refusals: number;
  error: string | null;
}

export interface Explanation {
  user: string | null;
  path: string;
  is_enabled: boolean;
  can_log_in: boolean;
  protected_by: string | null;
  grants: (Grant & { role: string })[];
  /** Null if the node does not exist. */
  acl: string[] | null;
  permissions: string;
}
