// SPDX-License-Identifier: Apache-2.0
/** Two controllers that keep reverting one field of a workload. */

import { REPLICAS_FIELD } from '../../../base/domain/evidence/livelock.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { type ContestedField, REVERT_MEMORY_MS } from './contested-fields.ts';
import type { Loop } from './loop.ts';

/** One revert is a correction, and two may be a user who insists. */
const MIN_REVERTS = 3;
/** Argo CD backs its self-heal off to five minutes, so a shorter pause does not end a fight. */
const MIN_CALM_MS = 360_000;
/** An ongoing fight is detected within this time. */
export const FIGHT_SHOWS_MS = MIN_REVERTS * MIN_CALM_MS;

const isOngoing = ({ timesMs }: ContestedField, nowMs: UnixMs): boolean => {
  const lastMs = timesMs.at(-1) ?? 0;
  const recent = timesMs.filter((timeMs) => lastMs - timeMs <= REVERT_MEMORY_MS);
  const pausesMs = recent.map((timeMs, index) => timeMs - (recent[index - 1] ?? timeMs));
  return (
    recent.length >= MIN_REVERTS &&
    nowMs - lastMs <= Math.max(MIN_CALM_MS, 2 * Math.max(...pausesMs))
  );
};

const remediesFor = (field: string): readonly string[] => [
  field === REPLICAS_FIELD
    ? 'If an autoscaler is one of the two, remove `replicas` from the manifest or chart that the other applies.'
    : 'Let one of the two own the field: remove it from the configuration of the other, or give both the same value.',
  'With Argo CD, you can instead list the field under `ignoreDifferences` and set the sync option `RespectIgnoreDifferences=true`.',
];

const loopOf = ({ newest, reverts, sinceMs }: ContestedField): Loop => {
  const { field } = newest;
  const writes = [newest.undone, newest.restored].sort((a, b) =>
    a.manager.localeCompare(b.manager),
  );
  const sides = writes.map(({ manager, value }) => `${manager} sets ${value}`).join(' and ');
  return {
    isConfirmed: true,
    sinceMs,
    traceIds: [],
    measures: { reverts },
    finding: {
      kind: 'ControllerFight',
      subject: field,
      summary: `two field managers keep reverting ${field}: ${sides} (${reverts} reverts)`,
      certainty: 'Proven',
      waitFor: {
        nodes: [
          { id: 'field', type: 'Field', name: field },
          ...writes.map(
            ({ manager }, id) => ({ id: `${id}`, type: 'FieldManager', name: manager }) as const,
          ),
        ],
        edges: writes.map(({ value }, id) => ({
          from: `${id}`,
          to: 'field',
          label: `writes ${value} to`,
        })),
      },
      remedies: remediesFor(field),
    },
  };
};

export const fightsOver = (fields: readonly ContestedField[], nowMs: UnixMs): readonly Loop[] =>
  fields.filter((field) => isOngoing(field, nowMs)).map(loopOf);
