// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import { LongLists } from '../../../../src/control/gather/long-lists.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const SERVICES = { group: '', version: 'v1', resource: 'services' };
const listOf = (length: number): ApiReply => {
  return { kind: 'ok', status: 200, body: { items: Array.from({ length }, () => ({})) } };
};

describe('LongLists', () => {
  it.each([
    ['shares a long list for five seconds', listOf(100), 5_000, 'shop', 1],
    ['reads it anew after them', listOf(100), 5_001, 'shop', 2],
    ['keeps namespaces apart', listOf(100), 0, 'bank', 2],
    ['reads a short list anew', listOf(99), 0, 'shop', 2],
    ['shares no failure', { kind: 'unknown', message: 'lost' }, 0, 'shop', 2],
  ] as const)('%s', async (_, reply, laterMs, namespace, expected) => {
    const clock = new VirtualClock();
    let requests = 0;
    const send = (): Promise<ApiReply> => {
      requests += 1;
      return Promise.resolve(reply);
    };
    const lists = new LongLists({ clock, cluster: { send } });
    await lists.read({ ...SERVICES, namespace: 'shop' });
    await clock.advance(laterMs);
    await lists.read({ ...SERVICES, namespace });
    expect(requests).toBe(expected);
  });
});

describe('a recent list', () => {
  it.each([
    ['is the last live one', 20, 2_000, 'readRecent', 1],
    ['is read again after two seconds', 20, 2_001, 'readRecent', 2],
    ['is read again if it is short', 19, 0, 'readRecent', 2],
    ['never stands in for a live one', 20, 0, 'readLive', 2],
  ] as const)('%s', async (_, length, laterMs, how, expected) => {
    const clock = new VirtualClock();
    let requests = 0;
    const send = async (): Promise<ApiReply> => {
      requests += 1;
      return listOf(length);
    };
    const lists = new LongLists({ clock, cluster: { send } });
    await lists.readLive(SERVICES);
    await clock.advance(laterMs);
    await lists[how](SERVICES);
    expect(requests).toBe(expected);
  });
});

describe('those who ask while a list is under way', () => {
  it.each([
    ['share the next one if it must be live', 'readLive', 100, 100, [101, 101]],
    ['do not wait for one that hangs', 'readLive', 100, 60_000, [101, 101]],
    ['take that one if it is long and may be old', 'read', 100, 100, [100, 100]],
    ['share the next one if it is short', 'read', 5, 100, [6, 6]],
  ] as const)('%s', async (_, how, first, firstTakesMs, expected) => {
    const clock = new VirtualClock();
    let next: number = first;
    const send = async (): Promise<ApiReply> => {
      const length = next++;
      await clock.sleep(length === first ? firstTakesMs : 100);
      return listOf(length);
    };
    const lists = new LongLists({ clock, cluster: { send } });
    const lengths: unknown[] = [];
    const ask = () =>
      lists[how](SERVICES).then((fact) => lengths.push(fact.kind === 'known' && fact.value.length));
    void Promise.all([lists[how](SERVICES), ask(), ask()]);
    await clock.advance(1_000);
    expect(lengths).toEqual(expected);
  });
});
