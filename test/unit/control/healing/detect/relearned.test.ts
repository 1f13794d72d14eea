// SPDX-License-Identifier: Apache-2.0
// What one operator wrote down of a fault, against what the real detectors of the next one say.
import { describe, expect, it } from 'vitest';
import { hasCleared } from '../../../../../src/base/domain/evidence/evidence.ts';
import { relearned } from '../../../../../src/control/healing/detect/relearned.ts';
import { measuresText } from '../../../../../src/control/incidents/evidence.ts';
import { type Behaviour, Watched } from '../../../analysis/watched.ts';

const queries = (ms: number): Behaviour => ({
  queries: [
    { text: 'SELECT * FROM orders', ms },
    { text: 'SELECT * FROM sales', ms: 30 },
  ],
});

describe.each<[string, string, Behaviour, Behaviour]>([
  ['slow requests', 'Latency', {}, { ms: 300 }],
  ['a delay under a long tail', 'Latency', { sigma: 1.5 }, { sigma: 1.5, delayMs: 100 }],
  ['a slow statement', 'SlowQuery', queries(3), queries(400)],
])('%s', (_, detector, well, ill) => {
  const inFault = () => {
    const web = new Watched(detector).run(120, well).run(30, ill);
    expect(web.state).toBe('firing');
    return { web, written: measuresText(web.evidence!.measures) };
  };

  it('is not over because a new operator has learned it, but when it ends', () => {
    const { written } = inFault();
    const next = new Watched(detector).run(300, ill);
    expect(next.state).toBe('fine');
    expect(relearned(written, next.evidence!)).toMatch(/^it still takes \d+ ms, and \d+ counted/);
    expect(relearned(written, next.run(80, well).evidence!)).toBeNull();
  });

  it('is over as soon as the operator that saw it says so', () => {
    const { web, written } = inFault();
    const first = web.run(60, well).sent.find(hasCleared);
    expect(relearned(written, first!)).toBeNull();
  });
});

it('does not hold a rare report against the end of a slow statement', () => {
  const web = new Watched('SlowQuery').run(120, queries(3)).run(30, queries(200));
  const written = measuresText(web.evidence!.measures);
  web.run(60, queries(3)).run(5, (pod) => ({
    perSecond: 1,
    queries: pod.ref.pod.uid === 'a' ? [{ text: 'SELECT * FROM reports', ms: 170 }] : [],
  }));
  const cleared = web.run(10, queries(3)).evidence!;
  expect(hasCleared(cleared)).toBe(true);
  expect(relearned(written, cleared)).toBeNull();
});
