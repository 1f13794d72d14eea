// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { ValueStore } from '../../../../../../../src/control/healing/actions/undo/revert/value-store.ts';
import { VirtualClock } from '../../../../../../../src/offline/simulate/virtual-clock.ts';

it('gives two reverts that find the Secret empty the same digest key', async () => {
  const cluster = { send: async () => ({ kind: 'ok', status: 200, body: { metadata: {} } }) };
  const ports = { cluster, clock: new VirtualClock(0) } as never;
  const options = { operatorNamespace: 'homeostat-system', revertSecret: 'values' };
  const keyNow = async () => {
    const store = await ValueStore.require(ports, options);
    return store.kind === 'known' ? store.value.key : expect.unreachable(store.missing);
  };
  expect(await keyNow()).toBe(await keyNow());
});
