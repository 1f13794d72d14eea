// SPDX-License-Identifier: Apache-2.0
/** A detached pod whose replacement is Ready can be evicted at any time, so its OOM kill is the operator's doing. */
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import type { Json } from '../cluster/objects.ts';
import { START_MS } from '../episode.ts';
import { operatorRestart } from '../events/observation.ts';
import type { Kill } from '../world/world.ts';
import { type Oracle, type Run, resultOf, timeOf } from './oracle.ts';

/** The time that the operator gets to notice a Ready replacement and to evict the pod. */
const REACTION_S = 5;

/** The second since which a pod gets requests; infinite if it does not. */
const readySinceS = ({ metadata, status }: Json): number => {
  const ready = status?.conditions?.find(({ type }: Json) => type === 'Ready');
  if (ready?.status !== 'True' || metadata.deletionTimestamp !== undefined) return Infinity;
  return (Date.parse(ready.lastTransitionTime) - START_MS) / 1_000;
};

const hadReadySpare = ({ atS, object, peers, workload }: Kill): boolean => {
  const { annotations = {}, deletionTimestamp } = object.metadata;
  if (!(RELEASED in annotations) || deletionTimestamp !== undefined) return false;
  const { replicas, minReadySeconds = 0 } = workload.spec;
  const available = peers.filter((pod) => readySinceS(pod) + minReadySeconds + REACTION_S <= atS);
  return available.length >= replicas;
};

const wasOperatorAway = ({ schedule }: Run, { atS }: Kill): boolean =>
  schedule.some(
    (event) =>
      event.kind === operatorRestart.name && event.atS <= atS && atS <= event.untilS + REACTION_S,
  );

/** Each restart that starts its replacement first is a case. */
export const noKillBesideSpare: Oracle = {
  name: 'No kill beside a spare',
  share: 1,
  isStrict: true,
  check: (run) => {
    const detached = run.recorder.actions.filter(
      ({ type, record }) => type === 'restart' && record.spec.intents[0]?.verb === 'release',
    );
    return detached.map(({ pod }) => {
      const kill = run.world.kills.find((each) => each.pod === pod && hadReadySpare(each));
      if (kill === undefined) return { about: 'detached pod', result: 'passed', message: '' };
      return {
        about: 'detached pod',
        ...resultOf(false, wasOperatorAway(run, kill) ? 'no operator' : null),
        message: `pod ${pod} was OOM-killed at ${timeOf(kill.atS)}, although its replacement was Ready`,
      };
    });
  },
};
