// SPDX-License-Identifier: Apache-2.0
/** What `rollback` reads after a bad release: a new image was rolled out a minute ago, after a day of the previous one. */
import { at, listAt } from '../../../kubernetes/objects/raw-json.ts';
import { CURRENT_HASH, type World } from './world.ts';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const PREVIOUS_HASH = 'previous';

/** Builds the results of the action's `reads`. */
export const releaseReads = ({ inventory, workload, nowMs }: World) => {
  const { raw } = inventory.workload;
  const template = at(raw, 'spec', 'template');
  const containers = listAt(template, 'spec', 'containers').map((each, index) =>
    index === 0 ? { ...(each as object), image: 'the previous image' } : each,
  );
  const previous = {
    ...(template as object),
    spec: { ...(at(template, 'spec') as object), containers },
  };
  const revision = (number: number, hash: string, ageMs: number, content: unknown) => ({
    metadata: {
      creationTimestamp: new Date(nowMs - ageMs).toISOString(),
      labels: { 'pod-template-hash': hash },
      ownerReferences: [{ uid: workload.ref.uid, controller: true }],
    },
    revision: number,
    spec: { template: content },
  });
  const keepsHistory = at(raw, 'spec', 'revisionHistoryLimit') !== 0;
  return {
    workload: {
      metadata: { ...(at(raw, 'metadata') as object), generation: workload.generation },
      spec: at(raw, 'spec'),
      status: { currentPodHash: CURRENT_HASH, stableRS: PREVIOUS_HASH },
    },
    revisions: [
      revision(2, CURRENT_HASH, MINUTE_MS, template),
      ...(keepsHistory || workload.ref.kind === 'Rollout'
        ? [revision(1, PREVIOUS_HASH, DAY_MS, previous)]
        : []),
    ],
  };
};
