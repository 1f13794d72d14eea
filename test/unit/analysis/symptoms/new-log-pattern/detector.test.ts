// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Watched } from '../../watched.ts';

const USUAL = { logs: { error: 'no user 17' } };
const NEW = { logs: { error: 'cannot write block 4711' } };
const settled = () => new Watched('NewLogPattern').run(90, USUAL);

describe('NewLogPattern', () => {
  it('names the template and the pod, and again when it comes back', () => {
    const web = settled().run(40, ({ ref }) => (ref.pod.uid === 'b' ? NEW : USUAL));
    expect(web.evidence?.summary).toContain('«cannot write block *»');
    expect(web.evidence?.subject.pod.uid).toBe('b');
    expect(web.run(60, USUAL).state).toBe('fine');
    expect(web.run(30, NEW).state).toBe('firing');
  });

  it('does not take the stray lines of a former fault for its return', () => {
    const web = settled().run(40, NEW).run(60, USUAL);
    const every = (seconds: number, times: number) => {
      for (let left = times; left > 0; left -= 1) web.run(5, NEW).run(seconds - 5, USUAL);
    };
    every(80, 8);
    every(50, 11);
    expect(web.state).toBe('fine');
    expect(web.run(240, USUAL).run(60, NEW).state).toBe('firing');
  });

  it('takes neither other values nor one burst for a fault', () => {
    const web = settled();
    expect(web.run(60, { logs: { error: 'no user 99' } }).hasFired).toBe(false);
    expect(web.run(60, (_, seconds) => (seconds < 15 ? NEW : USUAL)).hasFired).toBe(false);
  });

  it('knows nothing of a workload that sends no logs', () => {
    expect(new Watched('NewLogPattern').run(90).state).toBe('unknown');
  });
});
