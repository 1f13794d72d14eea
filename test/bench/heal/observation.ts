// SPDX-License-Identifier: Apache-2.0
// What a run records of a case, and what follows from its clients alone. Times are seconds since the injection. Pure.
import type { IncidentStatus } from '../../../src/api/incident.ts';

/** The fields that are scored. The operator may be of another version, and the JSON has all that it wrote. */
export interface SeenIncident {
  readonly metadata: { readonly name: string };
  readonly status?: Partial<
    Pick<
      IncidentStatus,
      | 'state'
      | 'reason'
      | 'message'
      | 'title'
      | 'summary'
      | 'diagnosis'
      | 'cause'
      | 'reachedLimits'
      | 'outage'
      | 'foldedInto'
      | 'problems'
    >
  > & {
    readonly changes?: readonly {
      readonly kind: string;
      readonly name: string;
      readonly suspect?: boolean;
    }[];
  };
}

export interface SeenAction {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly action: object; readonly workload: { readonly name: string } };
  readonly status?: { readonly phase: string; readonly actedAt?: string };
}

export interface Health {
  /** When requests were sent that failed or were slow. */
  readonly failed: readonly number[];
  /** When a workload was not rolled out and Ready. */
  readonly unready: readonly number[];
  readonly end: number;
}

export interface Observation extends Health {
  readonly name: string;
  /** Why the benchmark could not carry out the case. */
  readonly error?: string;
  /** Each version that differs from the one before in more than its numbers. */
  readonly incidents: readonly { readonly at: number; readonly incident: SeenIncident }[];
  readonly actions: readonly {
    readonly action: SeenAction;
    readonly requestedAt?: number | undefined;
    readonly actedAt?: number | undefined;
  }[];
  readonly commands: readonly {
    readonly at: number;
    readonly args: readonly string[];
    readonly error?: string;
  }[];
  /** What `homeostat scan` said, each cause as "workload reason". */
  readonly scans?: readonly {
    readonly at: number;
    readonly problems: readonly string[];
    readonly waiting: readonly string[];
  }[];
  /** It recovered, but not after its pods were replaced: the fault is still there. */
  readonly hasRelapsed?: boolean;
  /** What came of the person's fix, if the case has one. */
  readonly fix?: { readonly works: boolean; readonly error?: string };
}

/** Longer than a pod that crashes serves between two crashes, and than a bad pod among good ones goes without requests. */
export const RECOVERED_SECONDS = 60;

/** Leaves out failures that are fewer than three in 30 seconds, which a busy machine causes too. */
export const harmIn = ({ failed }: Health): number[] =>
  failed.filter(
    (at, index) =>
      failed.slice(Math.max(0, index - 3), index + 4).filter((other) => Math.abs(other - at) <= 15)
        .length >= 3,
  );

export const troubleIn = (health: Health): number[] =>
  [...harmIn(health), ...health.unready].sort((a, b) => a - b);

/** Returns when the trouble ended, if there was any and it has stayed away. */
export const recoveryOf = (health: Health): number | undefined => {
  const last = troubleIn(health).at(-1) ?? -1;
  return last >= 0 && health.end - last >= RECOVERED_SECONDS ? last : undefined;
};
