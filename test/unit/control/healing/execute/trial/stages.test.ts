// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { inPlace } from '../../../../../../src/control/healing/actions/raise-limit/in-place.ts';
import { restartRemedy } from '../../../../../../src/control/healing/actions/restart-workload/remedy.ts';
import { nextMove } from '../../../../../../src/control/healing/execute/trial/stages.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';

const time = (second: number) => new Date(1_000 * second).toISOString();

/** The trial began at second 0. Unless it is starting, its pod was seen Ready at second 20. */
const move = ({
  second,
  facts,
  trouble,
  end = null,
  isStarting,
  steps = [],
  stop,
  remedy = restartRemedy,
}: Json) => {
  const usual = {
    phase: 'Running',
    nodeName: 'a',
    ready: false,
    annotations: {},
    containers: [{ name: 'app', lastTermination: end }],
  };
  const pod = {
    facts: { ...usual, name: 'new', uid: 'new', ...facts },
    trouble,
    readySinceMs: null,
  };
  const trial = {
    stage: 'Comparing',
    current: { name: 'old', uid: 'old', since: time(0) },
    completed: 0,
    stop,
    ...(!isStarting && { pod: { name: 'new', uid: 'new', since: time(20) } }),
  };
  const spec = {
    trial: { measure: 'Survival', minSeconds: 30 },
    limits: { settle: '1m', timeout: '15m' },
    target: { container: 'app' },
    workload: { kind: 'Deployment', name: 'web' },
    intents: [{ verb: 'release' }],
    peersBefore: [],
    raisedLimit: { type: 'Memory' },
    cause: { measures: {} },
  };
  const next: Json = nextMove(
    { ...remedy, apply: () => ({ kind: 'applied', pod }), untreated: () => [{ facts: usual }] },
    {
      record: { metadata: {}, spec, status: { actedAt: time(0), trial } },
      workload: { ref: spec.workload, desiredReplicas: 2, update: {} },
      pods: [pod],
      requests: { steps, resolutionMs: 0 },
      nowMs: 1_000 * second,
      watchedMs: 1_000 * second,
    } as Json,
  );
  return next.ending?.message ?? next.trial?.verdict ?? next.trial?.stop?.reason ?? next.kind;
};

const unplaced = { isStarting: true, facts: { phase: 'Pending', nodeName: null } };
const placed = { isStarting: true, facts: { scheduledAtMs: 400_000 } };
const unready = { second: 40, facts: { notReadySinceMs: 35_000 } };
const ended = (reason: string) => ({
  ...unready,
  remedy: inPlace,
  end: { reason, finishedAtMs: 35_000 },
});
const serving = (total: number) => ({
  second: 300,
  facts: { ready: true },
  steps: [{ fromMs: 30_000, trial: { total, bad: 0 }, others: { total: 90, bad: 9 } }],
});

it.each([
  ['waits for a node', { ...unplaced, second: 400 }, 'wait'],
  ['never gets one', { ...unplaced, second: 900 }, 'SettleTimeout'],
  ['has just got one', { ...placed, second: 410 }, 'wait'],
  ['has had its time since', { ...placed, second: 800 }, 'NotBetter'],
  [
    'is shown as it was before it became Ready',
    { second: 20.6, facts: { notReadySinceMs: 1_000 } },
    'wait',
  ],
  ['stops being Ready', unready, 'NotBetter'],
  [
    'loses its readiness gate',
    { second: 40, facts: { ...unready.facts, closedGates: ['lb'] } },
    'wait',
  ],
  ['loses its node', { ...unready, trouble: { state: 'NodeLost' } }, 'wait'],
  ['is OOM-killed with more memory', ended('OOMKilled'), 'NotBetter'],
  ['crashes for another reason', ended('Error'), 'Unclear'],
  ['survives its share of the requests', serving(80), 'Better'],
  ['survives without a request', serving(0), 'NoTraffic'],
])('evaluates a trial pod that %s', (_, input, expected) => {
  expect(move(input)).toBe(expected);
});

it.each([
  ['TooFewSamples', true],
  ['PDBBlocked', false],
  ['MinHealthy', false],
  ['ReplacementNotReady', false],
])('prints no command that bypasses what has stopped it: %s', (reason, hasCommand) => {
  expect(move({ second: 60, stop: { reason, since: time(60) } }).includes('kubectl')).toBe(
    hasCommand,
  );
});
