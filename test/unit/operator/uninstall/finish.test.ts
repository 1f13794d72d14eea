// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { finish } from '../../../../src/operator/uninstall/finish.ts';
import { silentLog } from '../../../rig/silent-log.ts';

const denied = {
  kind: 'refused',
  status: 403,
  reason: '',
  message: '',
  retryAfterMs: null,
} as const;
const away = { kind: 'notSent', message: 'no connection' } as const;

it.each([
  ['denies everything', async () => denied],
  ['is not there', async () => away],
  [
    'does not answer',
    (_: unknown, signal?: AbortSignal) =>
      new Promise<ApiReply>((resolve) => {
        if (signal?.aborted) resolve(away);
        signal?.addEventListener('abort', () => resolve(away));
      }),
  ],
])('the end of an installation comes, also when the API server %s', async (_, send) => {
  const clock = new VirtualClock();
  let isOver = false;
  const ports = { cluster: { send }, clock, log: silentLog };
  void finish(ports, { namespace: 'a', name: 'b' }).then(() => {
    isOver = true;
  });
  // The Job has 100 s, and the program has to start.
  expect(await clock.until(() => isOver, 85_000)).toBe(true);
  expect(clock.sleeping).toBe(0);
});
