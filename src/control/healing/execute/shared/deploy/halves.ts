// SPDX-License-Identifier: Apache-2.0
/** Which changes are parts of one deploy. Half of the previous state may never have run anywhere. Pure. */
import type { IncidentChange } from '../../../../../api/incident-changes.ts';
import type { ObservedChange, WorkloadChange } from '../../../../../base/domain/change.ts';

export interface DeployFacts {
  /** The logged changes that reach the workload. */
  readonly changes: readonly WorkloadChange[];
  /** Those of the Incident, which outlast a restart of the operator. */
  readonly suspects: readonly IncidentChange[];
  /** Its ConfigMaps were read before and after its last release. */
  readonly knowsConfigMaps: boolean;
}

/** One `helm upgrade` or `kubectl apply` writes its objects within this time, or with hooks and waves within that. */
export const DEPLOY_MS = { usual: 10_000, slow: 60_000 } as const;

export type Write = Pick<ObservedChange, 'manager' | 'atMs'>;

/** An unknown manager links nothing, and these commands of kubectl change one object at a time. */
export const isDeployTool = (manager: string): boolean =>
  !/^(kubectl-(edit|patch|set|rollout))?$/.test(manager);

export const isSameDeploy = (a: Write, b: Write, withinMs: number = DEPLOY_MS.slow): boolean =>
  a.manager === b.manager && isDeployTool(a.manager) && Math.abs(a.atMs - b.atMs) <= withinMs;

export const writeOf = ({ manager = '', time = '' }: IncidentChange): Write => ({
  manager,
  atMs: Date.parse(time),
});

/** Says what an annotation of a pod template is the checksum of, as far as its name shows. */
export const checksumOf = (annotation: string): 'ConfigMap' | 'Secret' | undefined => {
  if (!/checksum|(conf|secret).*hash|hash.*(conf|secret)/i.test(annotation)) return undefined;
  return /secret|credential/i.test(annotation) ? 'Secret' : 'ConfigMap';
};
