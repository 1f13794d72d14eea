// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { volumeAt, Watched } from '../watched.ts';

const watched = () => new Watched('VolumeFilling');

describe('VolumeFilling', () => {
  it('leaves out a workload without volume metrics if it only reports', () => {
    const web = new Watched('VolumeFilling', { params: { reportOnly: true } });
    expect([web.run(60).evidence, watched().run(60).evidence?.classification]).toEqual([
      null,
      'unknown',
    ]);
    expect(web.run(60, volumeAt(0.97)).state).toBe('firing');
  });

  it.each([
    [90, 1e-3],
    [7_200, 1e-5],
  ])('says after %d s which volume will be full when', (seconds, perSecond) => {
    // The kubelet measures once a minute, however often it is asked.
    const everySeconds = seconds > 600 ? 60 : 5;
    const { evidence } = watched().run(seconds, ({ ref }, s) =>
      volumeAt(ref.pod.uid === 'b' ? 0.4 + perSecond * (s - (s % everySeconds)) : 0.8),
    );
    expect(evidence).toMatchObject({
      firing: true,
      classification: 'filling',
      subject: { pod: { uid: 'b' } },
    });
    expect(evidence!.measures['fullInMs']! / (1_000 * (0.6 / perSecond - seconds))).toBeCloseTo(
      1,
      1,
    );
  });

  it('keeps firing on the stairs that figures of once a minute make', () => {
    const stairs = (from: number) => (_: unknown, s: number) =>
      volumeAt(from + 0.02 * Math.floor(s / 60));
    const web = watched().run(900, stairs(0.1)).run(900, stairs(0.4));
    expect(web.sent.filter(({ firing }) => !firing).length).toBe(0);
  });

  it('takes one large file for no growth', () => {
    expect(watched().run(3_600, (_, s) => volumeAt(s < 1_800 ? 0.2 : 0.6)).hasFired).toBe(false);
  });

  it('bears what is cleaned up again and again, once it has seen that', () => {
    const rotated = (_: unknown, s: number) => volumeAt(0.3 + (s % 300) / 1_000);
    expect(watched().run(600, rotated).run(1_800, rotated).hasFired).toBe(false);
  });

  it('finds inodes that are used up', () => {
    const levels = {
      ...volumeAt(0.1).levels,
      'k8s.pod.volume.inode.count': 1e4,
      'k8s.pod.volume.inode.free': 100,
    };
    expect(watched().run(30, { ...volumeAt(0.1), levels }).evidence).toMatchObject({
      classification: 'full',
      summary: 'web: 99 % of the inodes of volume data used',
    });
  });

  it('follows a claim to its next pod, and passes over what nobody writes to', () => {
    const claim = volumeAt(0.99, { 'k8s.persistentvolumeclaim.name': 'data-0' });
    expect(watched().run(30, claim).remove('a', 'b').put('c').run(5, claim).state).toBe('firing');
    expect(watched().run(30, volumeAt(0.99, { 'k8s.volume.type': 'configMap' })).state).toBe(
      'unknown',
    );
  });

  it('takes an enlargement for no clean-up', () => {
    const doubled = (_: unknown, s: number) => ({
      ...volumeAt(0),
      levels: { 'k8s.pod.volume.capacity': 2e9, 'k8s.pod.volume.available': 1.04e9 - 1e6 * s },
    });
    const web = watched().run(90, volumeAt(0.96));
    expect(web.run(30, doubled(null, 0)).state).toBe('fine');
    expect(web.run(300, doubled).evidence).toMatchObject({ classification: 'filling' });
  });

  it('expects a clean-up at the same bytes after an enlargement', () => {
    const doubled = (usedBytes: number) => ({
      ...volumeAt(0),
      levels: { 'k8s.pod.volume.capacity': 2e9, 'k8s.pod.volume.available': 2e9 - usedBytes },
    });
    const web = watched().run(30, volumeAt(0.8)).run(30, volumeAt(0.2));
    expect(web.run(300, (_, s) => doubled(2e8 + 2e6 * s)).hasFired).toBe(false);
    expect(web.run(200, (_, s) => doubled(8e8 + 2e6 * s)).state).toBe('firing');
  });
});
