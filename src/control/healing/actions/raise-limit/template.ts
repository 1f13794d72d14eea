// SPDX-License-Identifier: Apache-2.0
/** The higher limit as a change of the pod template, which the workload's controller rolls out. */
import {
  MAX_PODS_TO_COME,
  type PredictedState,
  serves,
} from '../../../../base/domain/actions/healing.ts';
import { collectionOf } from '../../../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { settingFields } from '../../diagnose/limits/edit.ts';
import { inTemplate, templateFields } from '../../diagnose/limits/target.ts';
import type { Intent, ProbeResult } from '../../execute/action.ts';
import { handBack } from '../../execute/shared/rollout/hand-back.ts';
import { replacementOf } from '../../execute/shared/writes.ts';
import { operationsOf } from './in-place.ts';
import type { RaiseLimitFacts } from './params.ts';
import { raisedLimit } from './size.ts';

export const templateIntents = (facts: RaiseLimitFacts): readonly Intent[] => {
  const [container, raw] = [inTemplate(facts), facts.read?.['workload']];
  if (container === undefined) return [];
  const { kind, namespace, name, uid } = facts.workload.ref;
  const { group, version, resource } = collectionOf(kind);
  const place = { ...container, pointer: `/spec/template${container.pointer}` };
  const patch = {
    seq: 0,
    verb: 'raiseLimit',
    path: `/apis/${group}/${version}/namespaces/${namespace}/${resource}/${name}`,
    preconditions: { uid, resourceVersion: textAt(raw, 'metadata', 'resourceVersion') },
    body: JSON.stringify(settingFields(place, templateFields(facts), raisedLimit(facts).proposed)),
  };
  return [patch, handBack(patch, raw)].filter((each) => each !== null);
};

/** The API server stores 1024Mi as 1Gi. */
const hasValue = (actual: unknown, wanted: unknown): boolean =>
  typeof wanted === 'string'
    ? (parseQuantity(String(actual)) ?? actual) === (parseQuantity(wanted) ?? wanted)
    : Object.entries(Object(wanted)).every(([key, value]) => hasValue(Object(actual)[key], value));

const valueAt = (object: unknown, pointer: string): unknown =>
  pointer
    .split('/')
    .slice(1)
    .reduce((parent, key) => Object(parent)[key], object);

/** Sets the old limit, and hands the fields back again. The tests keep it away from what someone has deployed since. */
export const templateUndo = (facts: RaiseLimitFacts): readonly Intent[] => {
  const [[patch, back], container] = [templateIntents(facts), inTemplate(facts)];
  if (patch === undefined || container === undefined) return [];
  const written = operationsOf(patch);
  const image = {
    path: `/spec/template${container.pointer}/image`,
    value: textAt(container.spec, 'image'),
  };
  const body = JSON.stringify([
    ...[image, ...written].map((each) => ({ ...each, op: 'test' })),
    ...written
      .filter(({ op }) => op === 'add')
      .map(({ path }) => {
        const value = valueAt(facts.read?.['workload'], path);
        return { op: value === undefined ? 'remove' : 'add', path, value };
      }),
  ]);
  return [{ ...patch, verb: 'lowerLimit', body }, ...(back ? [back, { ...back, seq: 2 }] : [])];
};

/** The API server compares text, so the tests that `probePatch` has passed get the spelling of the object. */
export const asStored = (intent: Intent, object: unknown): Intent => {
  const operations = operationsOf(intent).map((each) =>
    each.op === 'test' ? { ...each, value: valueAt(object, each.path) ?? each.value } : each,
  );
  return intent.verb === 'lowerLimit' ? { ...intent, body: JSON.stringify(operations) } : intent;
};

/** An undo is done once the object no longer has what was written. */
export const probePatch = (intent: Intent, object: unknown): ProbeResult => {
  const isUndo = intent.verb === 'lowerLimit';
  const isRaised =
    textAt(object, 'metadata', 'uid') === intent.preconditions.uid &&
    operationsOf(intent)
      .filter(({ op }) => !isUndo || op === 'test')
      .every(({ path, value }) => hasValue(valueAt(object, path), value));
  return isRaised === isUndo ? 'notDone' : 'done';
};

/** The present state, the worst that the strategy allows, and the last. */
export const predictRollout = ({
  peers,
  workload,
  target,
  read,
}: RaiseLimitFacts): readonly PredictedState[] => {
  const { desiredReplicas } = workload;
  const serving = peers.filter(serves);
  const spare = serving.length - desiredReplicas + unavailable(workload, read?.['workload']);
  const first = serving.slice(0, Math.max(0, spare));
  const coming = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () =>
    replacementOf(target),
  );
  return [peers, peers.filter((pod) => !first.includes(pod)), coming].map((pods) => ({
    pods,
    desiredReplicas,
  }));
};
