// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Watched } from '../../watched.ts';

const USUAL = { logs: { error: 'no user 17' } };
const NEW = { logs: { error: 'cannot write block 4711' } };
const settled = () => new Watched('NewLogPattern').run(90, USUAL);

describe('NewLogPattern', () => {
  it('names the template and the pod, and again when it comes back', () => {
    const web = settled().run(40, ({ ref }) => (ref.pod.uid === 'b' ? NEW : USUAL));
    expect(web.evidence?.summary).toContain('"cannot write block *"');
    expect(web.evidence?.subject.pod.uid).toBe('b');
    expect(web.run(60, USUAL).state).toBe('fine');
    expect(web.run(30, NEW).state).toBe('firing');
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
