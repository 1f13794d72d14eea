// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Watched } from '../../watched.ts';

describe('CrashLoop', () => {
  const calm = () => new Watched('CrashLoop', { keepsSpan: () => false });

  it('fires at the third crash, without telemetry', () => {
    const web = calm().crash('b', 2);
    expect(web.state).toBe('suspect');
    expect(web.crash('b').evidence).toMatchObject({
      firing: true,
      subject: { pod: { uid: 'b' } },
      summary: 'web: container app of b has terminated 3 times, last with Error',
    });
  });

  it('does not add up crashes that are far apart', () => {
    expect(calm().crash('a', 3, 1_000).hasFired).toBe(false);
  });

  it.each([
    [1, 150],
    [2, 240],
    [1, 780],
  ])('dates a loop after %i earlier exits and %i healthy seconds', (exits, seconds) => {
    const web = calm().crash('a', exits).run(seconds);
    const onsetMs = web.nowMs;
    expect(web.crash('a', 3, 30).evidence).toMatchObject({
      firing: true,
      symptom: { sinceMs: onsetMs },
    });
  });

  it('does not add a later crash to the exits of an installation', () => {
    const web = calm();
    web.put('a', { podCreatedAtMs: web.nowMs });
    expect(web.crash('a', 2).run(240).crash('a').hasFired).toBe(false);
  });

  it('dates a slow loop from its first crash', () => {
    const web = calm();
    const onsetMs = web.nowMs;
    web.put('a', { podCreatedAtMs: onsetMs - 300_000 });
    expect(web.crash('a', 2, 300).crash('a').evidence).toMatchObject({
      firing: true,
      symptom: { sinceMs: onsetMs },
    });
  });

  it('is over only when a replacement has outlived what it replaced', () => {
    const web = calm().crash('a', 3, 60);
    expect(web.state).toBe('firing');
    expect(web.remove('a').put('c').run(100).state).toBe('unknown');
    expect(web.run(25).state).toBe('fine');
  });

  it.each([
    ['waits long for its restart', 'Error', 100_000, 'firing'],
    ['has just ended', 'Error', 0, 'suspect'],
    ['was on a node that was down', 'Unknown', 100_000, 'suspect'],
  ])('meets an old container with many restarts that %s', (_, reason, agoMs, state) => {
    const web = calm();
    const lastTermination = { reason, finishedAtMs: web.nowMs - agoMs };
    web.put('a', { restartCount: 9, startedAtMs: null, podReady: false, lastTermination });
    expect(web.run(5).state).toBe(state);
  });

  it('takes the end of a pod that is deleted for no crash', () => {
    expect(calm().crash('a', 2).put('a', { podLeaving: true }).crash('a').state).toBe('fine');
  });
});
