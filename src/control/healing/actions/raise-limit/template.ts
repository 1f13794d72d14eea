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

/** The writes: the patch of the template, and then the hand-back of its fields if they have a field manager. */
export const templateIntents = (facts: RaiseLimitFacts): readonly Intent[] => {
  const container = inTemplate(facts);
  const raw = facts.read?.['workload'];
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

/**
 * True if `actual` has the wanted string, or each field of the wanted object. Quantities are compared by their amount,
 * because the API server stores 1024Mi as 1Gi.
 */
const hasValue = (actual: unknown, wanted: unknown): boolean => {
  if (typeof wanted === 'string')
    return (parseQuantity(String(actual)) ?? actual) === (parseQuantity(wanted) ?? wanted);
  return Object.entries(Object(wanted)).every(([key, value]) =>
    hasValue(Object(actual)[key], value),
  );
};

/** Follows a JSON pointer such as `/spec/template`. With `Object()`, a missing parent gives `undefined`. */
const valueAt = (object: unknown, pointer: string): unknown =>
  pointer
    .split('/')
    .slice(1)
    .reduce((parent, key) => Object(parent)[key], object);

/**
 * The writes that restore the old limit, and hand the fields back again. The patch first tests the image and our
 * values, so that it does not overwrite a later deploy.
 */
export const templateUndo = (facts: RaiseLimitFacts): readonly Intent[] => {
  const [patch, handBackIntent] = templateIntents(facts);
  const container = inTemplate(facts);
  if (patch === undefined || container === undefined) return [];
  const written = operationsOf(patch);
  const image = {
    path: `/spec/template${container.pointer}/image`,
    value: textAt(container.spec, 'image'),
  };
  const tests = [image, ...written].map((operation) => ({ ...operation, op: 'test' }));
  // Each field gets the value that it has now, before the raise, or is removed if the raise creates it.
  const restores = written
    .filter(({ op }) => op === 'add')
    .map(({ path }) => {
      const value = valueAt(facts.read?.['workload'], path);
      return { op: value === undefined ? 'remove' : 'add', path, value };
    });
  const lowerLimit = {
    ...patch,
    verb: 'lowerLimit',
    body: JSON.stringify([...tests, ...restores]),
  };
  if (!handBackIntent) return [lowerLimit];
  // The copy with the next `seq` is sent last, and hands back the fields that `lowerLimit` has taken again.
  return [lowerLimit, handBackIntent, { ...handBackIntent, seq: 2 }];
};

/**
 * Gives the tests of an undo the spelling that the object has, such as 1Gi for 1024Mi, because the API server compares
 * text. `probePatch` has already compared the amounts.
 */
export const asStored = (intent: Intent, object: unknown): Intent => {
  const operations = operationsOf(intent).map((each) =>
    each.op === 'test' ? { ...each, value: valueAt(object, each.path) ?? each.value } : each,
  );
  return intent.verb === 'lowerLimit' ? { ...intent, body: JSON.stringify(operations) } : intent;
};

/** A raise is done once the object has the new values, and its undo once the object no longer has them. */
export const probePatch = (intent: Intent, object: unknown): ProbeResult => {
  const isUndo = intent.verb === 'lowerLimit';
  const isRaised =
    textAt(object, 'metadata', 'uid') === intent.preconditions.uid &&
    operationsOf(intent)
      // The raised values are in all operations of a raise, but only in the `test` operations of its undo.
      .filter(({ op }) => !isUndo || op === 'test')
      .every(({ path, value }) => hasValue(valueAt(object, path), value));
  const isDone = isUndo ? !isRaised : isRaised;
  return isDone ? 'done' : 'notDone';
};

/** Predicts the pods of the rollout: now, at the worst moment that the strategy allows, and at the end. */
export const predictRollout = ({
  peers,
  workload,
  target,
  read,
}: RaiseLimitFacts): readonly PredictedState[] => {
  const { desiredReplicas } = workload;
  const serving = peers.filter(serves);
  // The rollout may stop the pods beyond the desired number, and as many more as may be unavailable.
  const mayStop = serving.length - desiredReplicas + unavailable(workload, read?.['workload']);
  const stoppedFirst = serving.slice(0, Math.max(0, mayStop));
  const atWorst = peers.filter((pod) => !stoppedFirst.includes(pod));
  const atEnd = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () =>
    replacementOf(target),
  );
  return [peers, atWorst, atEnd].map((pods) => ({ pods, desiredReplicas }));
};
