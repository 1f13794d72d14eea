// SPDX-License-Identifier: Apache-2.0
/** What keeps a second pod from running beside a first. Each check returns a clause, or `null`. Pure. */
import type {
  PodFacts,
  PodSurroundings,
  WorkloadFacts,
} from '../../base/domain/actions/healing.ts';

/** Access modes that let several nodes mount a volume. */
const SHARED: ReadonlySet<string> = new Set(['ReadWriteMany', 'ReadOnlyMany']);

export const isZero = (share: string): boolean => /^0+%?$/.test(share);

/** The update strategy stops a pod before it starts another, which is how a manifest says "never two". */
export const strategyWithoutSurge = ({ ref, rollout, argo }: WorkloadFacts): string | null => {
  if (rollout === null) return null;
  if (rollout.strategy !== 'RollingUpdate' && argo === undefined)
    return `\`spec.strategy.type\` of Deployment ${ref.name} is ${rollout.strategy}`;
  const section = argo ? 'canary' : 'rollingUpdate';
  return isZero(rollout.maxSurge)
    ? `\`spec.strategy.${section}.maxSurge\` of ${ref.kind} ${ref.name} is ${rollout.maxSurge}`
    : null;
};

export const exclusiveResource = ({ exclusive: [first] }: PodFacts): string | null =>
  first === undefined ? null : `only one pod at a time can have ${first}`;

export const singleNodeClaim = (
  { claims }: PodFacts,
  accessModes: PodSurroundings['claims'],
): string | null => {
  const single = claims.find((name) => !accessModes[name]?.some((mode) => SHARED.has(mode)));
  return single === undefined
    ? null
    : `only one node at a time can mount PersistentVolumeClaim ${single}: its access mode is neither ReadWriteMany nor ReadOnlyMany`;
};
