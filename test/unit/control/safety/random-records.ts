// SPDX-License-Identifier: Apache-2.0
/** Random records as the protocol leaves them: every phase, with the times that belong to it. */
import * as fc from 'fast-check';
import type { ActionSummary } from '../../../../src/base/domain/actions/healing.ts';
import { MINUTE, NOW, record } from './valid-input.ts';

/** Phases by whether the effect may still come, is done, or never came. */
const PHASES = {
  toCome: ['Planned', 'Admitted', 'Executing'],
  done: ['Settling', 'Verifying', 'Succeeded', 'Failed', 'Inconclusive'],
  never: ['Blocked'],
} as const;
const OPEN: readonly string[] = [...PHASES.toCome, 'Settling', 'Verifying'];

/** A record with a word on its effect, for oracles. */
export interface TalkingRecord extends ActionSummary {
  readonly effect: keyof typeof PHASES;
}

const randomRecord = fc
  .record({
    effect: fc.constantFrom('toCome', 'done', 'done', 'done', 'never'),
    which: fc.nat({ max: 59 }),
    ageMinutes: fc.integer({ min: 0, max: 130 }),
    policyUid: fc.constantFrom('policy-1', 'policy-2'),
    workloadUid: fc.constantFrom('workload-1', 'workload-2'),
    action: fc.constantFrom('restart', 'restart', 'rollback'),
    wasSent: fc.boolean(),
  })
  .map(({ effect, which, ageMinutes, wasSent, ...rest }): TalkingRecord => {
    const phase = PHASES[effect][which % PHASES[effect].length] ?? '';
    const atMs = NOW - ageMinutes * MINUTE;
    // A sending that was refused and will come again leaves its time in the record, too.
    const hasTime = effect === 'done' || (effect === 'toCome' && phase !== 'Planned' && wasSent);
    const open = OPEN.includes(phase);
    const times = { createdAtMs: atMs, actedAtMs: hasTime ? atMs : null };
    return { ...record, ...rest, ...times, effect, phase, open, finishedAtMs: open ? null : atMs };
  });

/** Up to a dozen records, each with a name of its own. */
export const randomRecords = fc
  .array(randomRecord, { maxLength: 12 })
  .map((records) => records.map((each, index) => ({ ...each, name: `r-${index}` })));

/** Age of a record's effect in minutes, so many minutes from now; 0 as long as it may still come. */
export const ageMinutes = (each: TalkingRecord, minute: number): number =>
  ({
    toCome: 0,
    done: (NOW - (each.actedAtMs ?? Number.NaN)) / MINUTE + minute,
    never: Number.POSITIVE_INFINITY,
  })[each.effect];
