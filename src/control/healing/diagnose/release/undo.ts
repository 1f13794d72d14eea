// SPDX-License-Identifier: Apache-2.0
/**
 * Types for the checks on going back to an earlier pod template, which `rollback`, `revert` and `scan` share. A
 * *deploy* is a release together with the changes that came with it, such as those of its ConfigMaps.
 */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Write } from '../../../../base/domain/diagnosis/deploy.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import type { SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Resource } from '../limits/resources.ts';

/** What is known about the deploy that an undo would go back on. */
export interface DeployFacts {
  /** The logged changes that reach the workload. */
  readonly changes: readonly WorkloadChange[];
  /** The suspect changes in the Incident's status, which survive a restart of the operator. */
  readonly suspects: readonly IncidentChange[];
  /** The workload's ConfigMaps were read both before and after its last release. */
  readonly knowsConfigMaps: boolean;
  /** The other workloads, as `Kind name`, that the last release may have broken too, and that still run it. */
  readonly twins?: readonly string[];
  /** The limits that Homeostat has raised in the workload. */
  readonly raises?: readonly Raise[];
  readonly jobs?: readonly SeenJob[];
  /** The Job that the Incident has recorded as the migration of its deploy. */
  readonly migration?: string | undefined;
}

/** `from` is the present pod template of a workload, and `to` the one that an action returns to. */
export type Templates = Readonly<Record<'from' | 'to', unknown>>;

/** One undo, as those checks see it. */
export interface Undo extends Templates {
  /** When the deploy began. */
  readonly fromMs: UnixMs;
  /** When the previous template was deployed; 0 if that is unknown. */
  readonly previousMs: UnixMs;
  /** The templates between `to` and `from`, each with the time when it came and when the next one replaced it. */
  readonly skipped?: readonly {
    readonly from: unknown;
    readonly fromMs: UnixMs;
    readonly untilMs: UnixMs;
  }[];
  readonly nowMs: UnixMs;
  readonly workload: WorkloadFacts;
  /** The workload as the API server returned it. */
  readonly raw: unknown;
  /** One of the workload's pods as the API server returned it. */
  readonly rawTarget?: unknown;
  readonly peers: readonly PodFacts[];
  /** Whether a pod has the template of the deploy. */
  readonly isNew: (pod: PodFacts) => boolean;
  /** What the analysis has found by comparing the new pods with the previous ones. */
  readonly release?: ReleaseEvidence | undefined;
  readonly deploy?: Pick<DeployFacts, 'jobs' | 'migration' | 'raises'> | undefined;
}

/** A higher limit that has helped, or is being tried. Amounts are in bytes or cores. */
export interface Raise {
  readonly container: string;
  readonly resource: Resource;
  readonly from: number;
  readonly to: number;
  readonly atMs: UnixMs;
  /** Failing requests showed the shortage. */
  readonly isForErrors: boolean;
}

/** Returns who made a change of an Incident, and when. */
export const writeOf = ({ manager = '', time = '' }: IncidentChange): Write => ({
  manager,
  atMs: Date.parse(time),
});
