// SPDX-License-Identifier: Apache-2.0
import type { IncidentChange } from '../../../../../api/incident-changes.ts';
import type { WorkloadChange } from '../../../../../base/domain/change.ts';
import type { Write } from '../../../../../base/domain/deploy.ts';
import type { SeenJob } from '../../../../../base/domain/migration.ts';

export interface DeployFacts {
  /** The logged changes that reach the workload. */
  readonly changes: readonly WorkloadChange[];
  /** Those of the Incident, which outlast a restart of the operator. */
  readonly suspects: readonly IncidentChange[];
  /** Its ConfigMaps were read before and after its last release. */
  readonly knowsConfigMaps: boolean;
  readonly jobs?: readonly SeenJob[];
  /** The Job that the Incident has recorded as the migration of its deploy. */
  readonly migration?: string | undefined;
}

/** The present pod template of a workload, and the one that an action returns to. */
export type Templates = Readonly<Record<'from' | 'to', unknown>>;

export const writeOf = ({ manager = '', time = '' }: IncidentChange): Write => ({
  manager,
  atMs: Date.parse(time),
});
