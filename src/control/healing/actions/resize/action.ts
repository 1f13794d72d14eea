// SPDX-License-Identifier: Apache-2.0
/**
 * The action `resize` gives more memory to one container that nears its limit, which shows whether it leaks. The
 * template is unchanged: no rollout starts, GitOps tools see no drift, and the replacement has the usual limit. The
 * planner calls propose.ts; the executor calls the rest of this action.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Action, ActionFacts } from '../../execute/action.ts';
import { boundOf, boundReads } from './bounds.ts';
import { guards } from './guards.ts';
import { settleResize, verifyResize } from './outcome.ts';
import { boundPreconditions, preconditions } from './preconditions.ts';
import { proposal } from './propose.ts';
import {
  changeFor,
  changeIn,
  memoryOf,
  type ResizeParams,
  resizeParams,
  wantedBytes,
} from './size.ts';

type Resize = Action<'resize', ResizeParams>;

/** The parts of the action that depend on the new limit. */
const raisingTo = (
  bytesOf: (facts: ActionFacts<ResizeParams>) => number,
): Pick<Resize, 'predict' | 'intents'> => ({
  predict: (facts) => {
    const { peers, target, workload, container } = facts;
    const raised = (pod: PodFacts): PodFacts => ({
      ...pod,
      containers: pod.containers.map((each) =>
        each.name === container ? { ...each, memoryLimitBytes: bytesOf(facts) } : each,
      ),
    });
    const after = peers.map((pod) => (pod.uid === target.uid ? raised(pod) : pod));
    return [peers, after].map((pods) => ({ pods, desiredReplicas: workload.desiredReplicas }));
  },
  intents: (facts) => {
    const { namespace, name, uid, resourceVersion } = facts.target;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}/resize`;
    const body = JSON.stringify(changeFor(facts, bytesOf(facts)));
    return [{ seq: 0, verb: 'resize', path, preconditions: { uid, resourceVersion }, body }];
  },
});

/** For a recording, which cannot answer the bounds of bounds.ts. */
export const unboundedResize: Resize = {
  id: 'resize',
  ...proposal,
  title: 'Raises the memory limit of one container in place.',
  params: resizeParams,
  rbac: [
    { apiGroups: [''], resources: ['pods/resize'], verbs: ['patch'] },
    { apiGroups: [''], resources: ['limitranges', 'resourcequotas'], verbs: ['list'] },
  ],
  requires: { resource: 'pods/resize', kubernetes: '1.33' },
  guards,
  preconditions,
  ...raisingTo(wantedBytes),
  request: (intent, { namespace, name }, { preconditions, dryRun }) => {
    const { pointer, from, to, of: fields } = changeIn(intent);
    const memoryPath = (field: string): string => `${pointer}/resources/${field}/memory`;
    return {
      group: '',
      version: 'v1',
      resource: 'pods',
      subresource: 'resize',
      namespace,
      name,
      verb: 'patch',
      patchType: 'json',
      dryRun,
      body: [
        { op: 'test', path: '/metadata/uid', value: preconditions.uid },
        { op: 'test', path: '/metadata/resourceVersion', value: preconditions.resourceVersion },
        // An approval may come hours later, and a limit that was set meanwhile must not be overwritten.
        { op: 'test', path: memoryPath('limits'), value: from },
        ...fields.map((field) => ({ op: 'replace', path: memoryPath(field), value: to })),
      ],
    };
  },
  probe: (intent, rawTarget) => {
    const change = changeIn(intent);
    const isSamePod = textAt(rawTarget, 'metadata', 'uid') === intent.preconditions.uid;
    const { limitBytes } = memoryOf({ rawTarget, container: change.container });
    return isSamePod && limitBytes === parseQuantity(change.to) ? 'done' : 'notDone';
  },
  settle: settleResize,
  verify: verifyResize,
  undo: {
    reason: 'Lowering the limit could kill the container. The higher limit ends with the pod.',
  },
};

export const resize: Resize = {
  ...unboundedResize,
  ...boundReads,
  ...raisingTo((facts) => Math.min(wantedBytes(facts), boundOf(facts).most)),
  preconditions: [...preconditions, ...boundPreconditions],
};
