// SPDX-License-Identifier: Apache-2.0
import type { WorkloadRow } from './overview.ts';
import type {
  Health,
  ListedIncident,
  ObjectId,
  Part,
  Rows,
  ViewBase,
  WorkloadId,
} from './parts.ts';
import type { Plot } from './plot.ts';
import type { PodsView } from './pods.ts';

/** The lanes of a timeline, by who acted. */
export type Lane = 'rollouts' | 'autoscalers' | 'users' | 'kubelet' | 'homeostat';

/** One line of `kubectl homeostat why`. */
export interface TimelineEntry {
  readonly lane: Lane;
  readonly atMs: number;
  /** The first occurrence, if it happened several times. */
  readonly sinceMs: number;
  readonly times: number;
  readonly who: string;
  readonly what: string;
  /** Empty: no reason is recorded. */
  readonly because: string;
  readonly health: Health;
  /** The object with the details, as kubectl names it. */
  readonly source: string;
  readonly incident: ObjectId | null;
}

/** The screen of one workload. */
export interface WorkloadView extends ViewBase {
  readonly workload: WorkloadId;
  /** Its health and telemetry. */
  readonly row: Part<WorkloadRow>;
  readonly pods?: PodsView['pods'];
  readonly timeline: Part<
    Rows<TimelineEntry> & {
      /** Its current state, in sentences. Rows are newest first. */
      readonly now: readonly string[];
    }
  >;
  /** One for each container: the pods with the most memory, and the limit. */
  readonly memory: Part<readonly Plot[]>;
  /** Rate, errors and latency. */
  readonly requests: Part<readonly Plot[]>;
  /** Demand with its forecast, and replicas; `null`: no policy scales it. */
  readonly scaling: Part<readonly Plot[]> | null;
  readonly incidents: readonly ListedIncident[];
}
