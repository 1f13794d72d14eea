// SPDX-License-Identifier: Apache-2.0
import { expect, it, vi } from 'vitest';
import { logWatchNote } from '../../../../../src/kubernetes/cache/watches/watch-log.ts';
import { silentLog } from '../../../../rig/silent-log.ts';

it('warns of a watch that fails, but not of the fallback to paged lists or of a recovery', () => {
  const log = { ...silentLog, warn: vi.fn() };
  logWatchNote(log, 'pods', { kind: 'fallback' });
  logWatchNote(log, 'pods', { kind: 'degraded', error: 'forbidden' });
  logWatchNote(log, 'pods', { kind: 'recovered' });
  expect(log.warn.mock.calls).toEqual([
    [expect.any(String), { entity: 'pods', reason: 'degraded', error: 'forbidden' }],
  ]);
});
