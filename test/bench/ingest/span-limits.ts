// SPDX-License-Identifier: Apache-2.0
/** The span rates at which pairing and following degrade. They depend on buffers, not on the machine. */
import { createEngine } from '../../../src/analysis/engine.ts';
import { sendSteadily } from '../../fixtures/traces/steady-spans.ts';
import { type Row, tableLines } from './rows.ts';
import type { Setting } from './setting.ts';

const RATES = [2_000, 2_500, 3_000, 10_000, 24_000, 25_000, 50_000, 75_000];
/** Twice the longest wait. */
const SECONDS = 30;

const measure = (rate: number) => {
  const engine = createEngine({ detectors: [] });
  const { traces, followedShare, nowMs } = sendSteadily(engine, rate, SECONDS);
  const { pairs, early } = engine.counters().traces.pairing;
  const { spanLimit } = engine.query({ kind: 'coverage', nowMs });
  return { rate, traces, followedShare, pairs, early, spanLimit };
};

/** Sends each rate to an engine of its own, on a virtual clock. */
export const benchSpanLimits = ({
  print,
  progress,
}: Pick<Setting, 'print' | 'progress'>): Promise<readonly Row[]> => {
  const found = RATES.map((rate) => {
    progress(`limits: ${rate} spans a second`);
    return measure(rate);
  });
  const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;
  print(`\n${SECONDS} s of each rate; a caller's spans come 5 s after its callee's`);
  const head = [
    'spans a second',
    'calls paired',
    'given up early',
    'traces followed',
    'limit reported',
  ];
  const lines = found.map(({ rate, traces, pairs, early, followedShare, spanLimit }) => [
    String(rate),
    percent(pairs / traces),
    String(early),
    percent(followedShare),
    spanLimit ?? '',
  ]);
  for (const line of tableLines(head, lines)) print(line);
  const highest = (id: string, isWhole: (each: (typeof found)[number]) => boolean): Row => ({
    id: `ingest.limits.${id}`,
    value: found.findLast(isWhole)?.rate ?? 0,
    unit: 'spans a second',
    goal: null,
    better: 'higher',
  });
  return Promise.resolve([
    highest('following', ({ followedShare }) => followedShare === 1),
    highest('pairing', ({ early }) => early === 0),
  ]);
};
