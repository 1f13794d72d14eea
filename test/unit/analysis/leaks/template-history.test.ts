// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { TemplateHistory } from '../../../../src/analysis/leaks/template-history.ts';
import { factsOf } from '../view-of.ts';
import { MINUTE_MS, playRuns, type Run } from './replica.ts';

const DAY_MS = 24 * 60 * MINUTE_MS;
const steady: Run = { lengthMs: 10 * MINUTE_MS, memory: (ageMs) => 0.2 + ageMs / 750_000 };
/** Bursts with short pauses, of which the fourth is the last. */
const bursty: Run = {
  lengthMs: 4 * 75_000,
  memory: (ageMs) => 0.2 + 0.21 * Math.floor(ageMs / 75_000) + 0.001 * Math.sin(ageMs),
};
const lastLeftMs = (...runs: Run[]) => playRuns(runs, { sampleMs: 10_000 }).at(-1)?.leftMs ?? 0;

describe('a pod that grows in bursts', () => {
  it.each<[string, Run]>([
    ['was replaced for a leak', steady],
    ['was OOM-killed', { lengthMs: MINUTE_MS, memory: () => 0.3, endsWith: 'OOMKilled' }],
  ])('is replaced a whole burst earlier if its predecessor %s', (_, predecessor) => {
    expect(lastLeftMs(predecessor, bursty)).toBeGreaterThan(lastLeftMs(bursty) + MINUTE_MS);
  });

  it.each<[string, Run]>([
    ['had another template', { ...steady, facts: { templateHash: 'other' } }],
    ['was deleted while healthy', { ...steady, memory: () => 0.3 }],
  ])('is not if its predecessor %s', (_, predecessor) => {
    expect(lastLeftMs(predecessor, bursty)).toBe(lastLeftMs(bursty));
  });
});

it.each<[string, Run['memory']]>([
  ['warms up', (ageMs) => 0.8 - 0.7 * Math.exp(-ageMs / 60_000)],
  ['collects garbage', (ageMs) => 0.55 + 0.3 * ((ageMs / 47_000) % 1)],
  ['grows once', (ageMs) => (ageMs < 300_000 ? 0.5 : 0.8)],
])('a pod that %s is left alone after one that leaked', (_, memory) => {
  const killed = { ...bursty, endsWith: 'OOMKilled' };
  const outcomes = playRuns([killed, bursty, { lengthMs: 20 * MINUTE_MS, memory }], {
    sampleMs: 10_000,
  });
  expect(outcomes.at(-1)?.leftMs).toBeNull();
});

it('TemplateHistory keeps the newest event, for runs that start within a day of it', () => {
  const history = new TemplateHistory<string>();
  history.note(factsOf(), 'new', DAY_MS);
  history.note(factsOf(), 'old', 0);
  expect(history.of(factsOf({ startedAtMs: 2 * DAY_MS - 1 }))).toBe('new');
  expect(history.of(factsOf({ startedAtMs: 2 * DAY_MS }))).toBeNull();
});
