// The parts of a node's responses that the explorer reads. openapi.json describes them in full.

export interface Problem {
  check: string;
  level: "wrong" | "warning" | "note";
  found: string;
  advice: string;
}

export interface Member {
  name: string;
  connected: boolean;
  lag: number | null;
  silence: number | null;
  version: string | null;
}

export interface Status {
  name: string;
  origin: string;
  role: string;
  version: string;
  /** The time at which the page got the status, in milliseconds. */
  readAt: number;
  uptime: number;
  log_size: number;
  certified_size: number;
  epoch: number;
  view: number;
  changing_view: boolean;
  primary: string;
  has_quorum: boolean;
  quorum: number;
  waiting_for: string[];
  members: Member[];
  learner?: Member;
  invited?: Member[];
  without_vote?: string[];
  not_cosigning?: string[];
  alarms: string[];
  problems: Problem[];
  following?: {
    lag: number | null;
    sources: { source: string; log_size: number | null; last_error: string | null; forked: boolean }[];
  };
}

export interface RecordPage {
  log_size: number;
  records: string[];
  newest: {
    positions: { index: number; batch_time: string }[];
    next: number | null;
    growth: { until: string; sizes: number[] } | null;
  };
}

export interface Voucher {
  id: string;
  name: string;
  status: string;
  on_council: boolean;
  admitted?: boolean;
}

export interface Summary {
  rules: number;
  federations: number;
  trusts: number;
  known_federations: Voucher[];
  waiting_votes: { proposal: string }[];
  writers: { mode: "open" | "limited" | "known"; free_text: boolean; strangers: number; federations: number };
}

export interface Federation extends Voucher {
  created_at: string;
  reputation: number;
  threshold: number;
  recoverable: boolean;
  admin_keys: string[];
  teams: { id: string; active: boolean; threshold: number; keys: string[] }[];
  retired_keys: { key: string; team: string | null; revoked_at: string }[];
}

export interface FederationPage {
  federations: Voucher[];
  next: string | null;
}

export type Key = import("jurat").Standing & { name: string | null };

export interface AttestorPage {
  federation: Voucher;
  attestors: Key[];
  next: number | null;
}

export interface Trust {
  source: string;
  target: string;
  relationship: string;
  score: number;
  flagged?: boolean;
}

export interface ProposalBrief {
  id: string;
  proposer: string;
  action: string;
  description: string;
  status: "pending" | "approved" | "rejected" | "expired" | "withdrawn";
  created_at: string;
  expires_at: string;
}

export interface ProposalPage {
  proposals: ProposalBrief[];
  next: number | null;
}

export interface Proposal extends ProposalBrief {
  payload: string;
  outcome: "none" | "done" | "void";
  approvals: { federation: string; at: string }[];
  rejection: { federation: string; at: string } | null;
}

export interface Ballot {
  link?: string;
  federation: string | null;
  stance: "approved" | "rejected" | "missing" | "excluded";
}

export interface Requirements {
  affected: string[];
  approved: string[];
  witnesses: string[];
  external_witness_needed: boolean;
  vote?: { needed: number; seats: Ballot[] } | null;
}

/** The part of the address after the view's name, and the node's latest status. */
export interface Context {
  id: string;
  query: URLSearchParams;
  status: Status;
}
