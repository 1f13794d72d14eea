// SPDX-License-Identifier: Apache-2.0

import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { KINDS } from '../../../src/cli/kinds.ts';
import { ModelledCluster } from '../../../src/offline/demo/modelled-cluster.ts';
import { IS_LONG } from '../../length.ts';
import { say as decide } from '../../model/people.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);

const useTemporaryFolder = (path: string): void => {
  vi.stubEnv('TMPDIR', path);
  onTestFinished(() => void vi.unstubAllEnvs());
};

const play = async (...args: readonly string[]) => {
  const { code, out } = await say(nobody, ['demo', ...args, '-o', 'json']);
  expect(code).toBe(0);
  return JSON.parse(out);
};

const acts = (name: string, action: string, target: RegExp) => ({
  name,
  result: { actions: [{ action, target: expect.stringMatching(target) }] },
});

describe('demo', () => {
  it('restarts the pod that leaks, whatever the namespace, and leaves no file', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'homeostat-demo-test-'));
    onTestFinished(() => rm(folder, { recursive: true }));
    useTemporaryFolder(folder);
    expect(await play('leak', '-n', 'other')).toMatchObject({
      replay: true,
      scenes: [acts('leak', 'restart', /^shop\/pod\/web/)],
    });
    expect(await readdir(folder)).toEqual([]);
  });

  it('is too slow for less of a surge than the HPA alone', async () => {
    const [own, hpa] = (await play('surge')).scenes[0].result.contestants;
    expect(own.score.violatedSeconds).toBeLessThan(hpa.score.violatedSeconds);
  });

  it.runIf(IS_LONG)('plays all scenes without a name, and finds each root cause', async () => {
    expect((await play()).scenes).toMatchObject([
      { name: 'leak' },
      acts('rollout', 'rollback', /deployment\/checkout$/),
      acts('cascade', 'rollback', /deployment\/inventory$/),
      { name: 'surge' },
    ]);
  });

  it('plays one scene by its name, labelled as a replay', async () => {
    const { out } = await say(nobody, ['demo', 'leak']);
    expect(out).toMatch(/^This is a replay/);
    expect(out.match(/^== /gm)).toHaveLength(1);
  });

  it('lists the scenes when the name is none', async () => {
    const { code, complaint } = await say(nobody, ['demo', 'flood']);
    expect([code, complaint]).toEqual([
      2,
      expect.stringContaining('leak, rollout, cascade, surge'),
    ]);
  });

  it('says what to do without a folder for temporary files', async () => {
    useTemporaryFolder(import.meta.filename);
    const { code, complaint } = await say(nobody, ['demo', 'leak']);
    expect([code, complaint]).toEqual([2, expect.stringContaining('TMPDIR')]);
  });
});

it('asks to undo the bad deploy of the modelled cluster, and heals it after the approval', async () => {
  const onError = vi.fn();
  const cluster = await ModelledCluster.afterBadDeploy(Date.parse('2026-03-01T00:03:21Z'), onError);
  const actions = cluster.server.all(KINDS.actions);
  expect(actions).toMatchObject([{ status: { phase: 'AwaitingApproval' } }]);
  decide(cluster.server, actions[0]!);
  await cluster.pass(12 * 60_000);
  expect(cluster.server.all(KINDS.incidents)).toMatchObject([{ status: { outcome: 'Healed' } }]);
  expect(onError).not.toHaveBeenCalled();
});
