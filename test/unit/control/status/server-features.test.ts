// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingPolicy } from '../../../../src/api/healing-policy.ts';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import { ServerFeatures } from '../../../../src/control/status/server-features.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const policyWith = (...types: readonly string[]): HealingPolicy =>
  ({ spec: { actions: types.map((type) => ({ name: `my-${type}`, [type]: {} })) } }) as never;
const RESIZING = policyWith('restart', 'resize');

const serving = (...names: readonly string[]): ApiReply => ({
  kind: 'ok',
  status: 200,
  body: { resources: names.map((name) => ({ name })) },
});
const OLD = serving('pods', 'pods/eviction');
const NEW = serving('pods', 'pods/eviction', 'pods/resize');

/** A server that gives these replies in order; `replies` holds those not yet requested. */
const open = (...replies: ApiReply[]) => {
  const clock = new VirtualClock();
  const send = async (): Promise<ApiReply> => replies.shift() ?? expect.unreachable();
  return { clock, replies, features: new ServerFeatures({ send }, clock) };
};

describe('the condition ActionsSupported', () => {
  it('is absent, and costs no request, where every step runs on all versions', async () => {
    const { features } = open();
    expect(await features.conditionFor(policyWith('restart', 'rollback'))).toBeUndefined();
  });

  it('names the step that an old server cannot run, until the cluster is upgraded', async () => {
    const { clock, features } = open(OLD, NEW);
    expect(await features.conditionFor(RESIZING)).toMatchObject({
      holds: false,
      reason: 'KubernetesTooOld',
      message: expect.stringMatching(/my-resize.*pods\/resize.*1\.33/),
    });
    await clock.advance(60_000);
    expect(await features.conditionFor(RESIZING)).toMatchObject({
      holds: true,
      reason: 'Supported',
    });
  });

  it('is unknown while discovery fails', async () => {
    const { clock, features } = open({ kind: 'notSent', message: 'no connection' }, NEW);
    const failed = { holds: null, reason: 'DiscoveryFailed' };
    expect(await features.conditionFor(RESIZING)).toMatchObject(failed);
    await clock.advance(60_000);
    expect(await features.conditionFor(RESIZING)).toMatchObject({ holds: true });
  });

  it('costs one request a minute for all policies', async () => {
    const { clock, features, replies } = open(NEW, NEW);
    await Promise.all([
      features.conditionFor(RESIZING),
      features.conditionFor(policyWith('resize')),
    ]);
    await clock.advance(59_000);
    await features.conditionFor(RESIZING);
    expect(replies).toHaveLength(1);
  });
});
