// SPDX-License-Identifier: Apache-2.0
/** Describes what changed before a fault: the changes that are blamed, and flags that only coincide with it. */

import { AFTER_MS } from '../../base/domain/diagnosis/changes/timing.ts';
import type { Suspect } from '../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../base/domain/diagnosis/fault.ts';
import { stated } from '../../base/domain/evidence/observation.ts';
import type { Change } from '../signals/changes.ts';
import type { ServiceInGraph } from './affected-service.ts';
import { mayHaveCaused } from './logged-changes.ts';

/** A flag that is not blamed is mentioned only if it was seen this close to the onset. */
const NEAR_MS = 60_000;

/**
 * A flag server's spans seldom say who asked, so the nearest flag of the namespace is mentioned. It is not blamed.
 * A release is expected to bring new flags.
 */
const coincidingFlag = (
  { party, situation }: ServiceInGraph,
  onsetMs: number,
  isReleased: boolean,
): readonly [Party, Change] | undefined =>
  [...(situation.flags ?? [])]
    .filter(([{ workload }]) => workload && workload.namespace === party.workload?.namespace)
    .flatMap(([at, all]) => all.map((change) => [at, change] as const))
    .filter(([, change]) => onsetMs - change.atMs <= NEAR_MS)
    .filter(([, change]) =>
      mayHaveCaused({ onsetMs, untilMs: onsetMs + AFTER_MS.clocks }, change, { role: 'other' }),
    )
    .filter(([, { earliestMs }]) => !isReleased || earliestMs !== undefined)
    .sort(([, a], [, b]) => Math.abs(a.atMs - onsetMs) - Math.abs(b.atMs - onsetMs))[0];

/** @param blamed newest first */
export const describeChanges = (
  candidate: ServiceInGraph,
  blamed: readonly Change[],
): Pick<Suspect, 'signs' | 'flag'> => {
  const { party, leading } = candidate;
  const onsetMs = leading[0]?.onsetMs ?? candidate.onsetMs;
  const [change, ...earlier] = blamed;
  // A release often comes with a configuration change, and the user should see both.
  const own = [
    change,
    earlier.find(({ kind, flag }) => kind !== change?.kind || flag?.key !== change.flag?.key),
  ]
    .filter((each) => each !== undefined)
    .map((each) => [party, each] as const);
  const other = blamed.some(({ kind }) => kind === 'Configuration')
    ? undefined
    : coincidingFlag(
        candidate,
        onsetMs,
        blamed.some(({ kind }) => kind === 'Rollout'),
      );
  const signs = [...own, ...(other ? [other] : [])]
    .slice(0, 2)
    .map(([at, { text, atMs, configMap }]) => {
      const sinceMs = atMs <= candidate.onsetMs ? candidate.onsetMs : onsetMs;
      const seconds = Math.round((sinceMs - atMs) / 1_000);
      const when = seconds > 0 ? `${seconds} s before the fault` : 'as the fault began';
      return {
        ...stated(at.name, `${text} ${when}`, { type: 'Change', topic: text }),
        namespace: party.workload?.namespace,
        traceIds: [],
        ...(configMap !== undefined && { configMap }),
      };
    });
  const flag = change === undefined ? other?.[1].flag : change.flag;
  return { signs, ...(flag && { flag }) };
};
