// SPDX-License-Identifier: Apache-2.0
import type { Badge, Part, Rows } from './parts.ts';

export interface PodRow {
  readonly name: string;
  /** The text is Ready, or what keeps it from that. */
  readonly state: Badge;
  readonly restarts: number;
  /** How a container last ended, such as `OOMKilled, exit code 137`; empty: none has. */
  readonly lastEnd: string;
  /** Empty: it has none. */
  readonly node: string;
  /** What it asks of a node, while it has none. */
  readonly needs: string;
  readonly createdMs: number;
}

/** The newest of some similar Events. */
export interface EventRow {
  readonly reason: string;
  readonly isWarning: boolean;
  readonly message: string;
  /** Kind and name of the object of the newest. */
  readonly object: string;
  readonly count: number;
  readonly lastMs: number;
}

export interface LogSource {
  readonly pod: string;
  readonly container: string;
  /** Of the run before the present one. */
  readonly previous: boolean;
}

/** What Kubernetes shows of a workload now. It is read with the user's permissions, and never stored. */
export interface PodsView {
  /** Those in trouble first. */
  readonly pods: Part<Rows<PodRow>>;
  /** Warnings first, then the newest. */
  readonly events: Part<Rows<EventRow>>;
  /** Without credentials, but with its data. `null`: no container in trouble has run. */
  readonly log:
    | (LogSource & {
        readonly lines: Part<readonly string[]>;
        readonly command: string;
        /** The line that most likely says why it fails. */
        readonly tellingLine?: string | undefined;
      })
    | null;
}
