// SPDX-License-Identifier: Apache-2.0
/** Which volume claims pods mount. */
import { isWritableClaim } from './pod-facts.ts';
import { countAt, listAt, textAt } from './raw-json.ts';

export interface ClaimUse {
  readonly name: string;
  readonly writes: boolean;
  /** From `volumeClaimTemplates`: there is one for each of these ordinals, which follows the name. */
  readonly ordinals?: readonly [first: number, end: number];
}

/** @param pod or a pod template */
export const claimsOfPod = (pod: unknown): readonly ClaimUse[] =>
  listAt(pod, 'spec', 'volumes')
    .map((volume) => ({
      name: textAt(volume, 'persistentVolumeClaim', 'claimName'),
      writes: isWritableClaim(pod, volume),
    }))
    .filter(({ name }) => name !== '');

export const claimsOfWorkload = (
  workload: unknown,
  template: unknown,
  replicas: number,
): readonly ClaimUse[] => {
  const first = countAt(workload, 0, 'spec', 'ordinals', 'start');
  return [
    ...claimsOfPod(template),
    ...listAt(workload, 'spec', 'volumeClaimTemplates').map((each) => ({
      name: `${textAt(each, 'metadata', 'name')}-${textAt(workload, 'metadata', 'name')}`,
      writes: true,
      ordinals: [first, first + replicas] as const,
    })),
  ];
};

export const includesClaim = ({ name, ordinals }: ClaimUse, claim: string): boolean => {
  if (ordinals === undefined) return name === claim;
  const [, prefix, ordinal] = /^(.*)-(\d+)$/.exec(claim) ?? [];
  return prefix === name && Number(ordinal) >= ordinals[0] && Number(ordinal) < ordinals[1];
};
