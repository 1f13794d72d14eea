// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  AddressBook,
  type AddressedPod,
  LINGER_MS,
  type ListedSenders,
  MAX_PROOF_AGE_MS,
  type Origin,
  STATUS_LAG_MS,
} from '../../../../../src/ingestion/otlp/trust/address-book.ts';

const ADDRESS = '10.0.0.1';
const unattributed = (address = ADDRESS) => ({ sender: { kind: 'address', address } });

const podOf = (namespace: string, change: Partial<AddressedPod> = {}): AddressedPod => ({
  uid: `uid-${namespace}`,
  namespace,
  name: 'web-1',
  serviceAccount: 'web',
  addresses: [ADDRESS],
  createdAtMs: 0,
  ...change,
});

const setUp = (listed: ListedSenders = {}, isSynced = true) => {
  const time = { nowMs: 1_000_000 };
  const asked: string[] = [];
  const dropped = { count: 0 };
  const book = new AddressBook({
    ...listed,
    clock: { monoMs: () => time.nowMs, wallMs: () => time.nowMs },
    onProofWanted: (namespace) => asked.push(namespace),
    onFull: () => {
      dropped.count += 1;
    },
  });
  book.update({ isSynced });
  const prove = (atMs: number | null = time.nowMs): void => {
    for (const namespace of asked.splice(0)) book.update({ proof: { namespace, atMs } });
  };
  /** Sends a request while the API server answers. */
  const send = (origin: Origin) => {
    book.isAwaited(origin);
    prove();
    return book.attribute(origin);
  };
  return { book, time, asked, dropped, prove, send };
};

describe('a connection from the address of a pod', () => {
  it.each([
    [ADDRESS, ADDRESS],
    [`::ffff:${ADDRESS}`, ADDRESS],
    ['FD00:0:0::1', 'fd00::1'],
  ])('speaks for its namespace: %s', (source, address) => {
    const { book, send } = setUp();
    book.update({ pods: [podOf('shop', { addresses: ['10.9.9.9', address] })] });
    expect(send(book.open(source))).toEqual({
      speaksFor: ['shop'],
      sender: { kind: 'pod', namespace: 'shop', serviceAccount: 'web', pod: 'web-1' },
    });
  });

  it('waits for a proof, which the next connection shares', () => {
    const { book, asked, prove } = setUp();
    book.update({ pods: [podOf('shop')] });
    const both = [book.open(ADDRESS), book.open(ADDRESS)];
    expect(both.map((each) => book.isAwaited(each))).toEqual([true, true]);
    expect(asked).toEqual(['shop']);
    prove();
    expect(book.isAwaited(book.open(ADDRESS))).toBe(false);
  });

  it('outlasts an outage of the API server, in which a new one is unattributed and does not wait', () => {
    const { book, time, asked, prove, send } = setUp();
    book.update({ pods: [podOf('shop')] });
    const old = book.open(ADDRESS);
    send(old);
    time.nowMs += STATUS_LAG_MS;
    prove();
    expect(asked).toEqual([]);
    time.nowMs += 3_600_000;
    const young = book.open(ADDRESS);
    book.isAwaited(young);
    prove(null);
    expect(book.isAwaited(young)).toBe(false);
    expect(book.attribute(old)?.speaksFor).toEqual(['shop']);
    expect(book.attribute(young)).toEqual(unattributed());
    prove();
    expect(book.attribute(young)?.speaksFor).toEqual(['shop']);
  });

  it('loses its identity if the watch breaks before it is confirmed', () => {
    const { book, time, send } = setUp();
    book.update({ pods: [podOf('shop')] });
    const origin = book.open(ADDRESS);
    expect(send(origin)?.speaksFor).toEqual(['shop']);
    time.nowMs += MAX_PROOF_AGE_MS + 1;
    expect(book.attribute(origin)).toEqual(unattributed());
  });

  it('is unattributed while two pods have the address, unless one is long overdue', () => {
    const { book, time, send } = setUp();
    book.update({ pods: [podOf('shop', { endsAtMs: time.nowMs }), podOf('bank')] });
    expect(send(book.open(ADDRESS))).toEqual(unattributed());
    time.nowMs += LINGER_MS;
    expect(send(book.open(ADDRESS))?.speaksFor).toEqual(['bank']);
  });

  it('must connect again when the address changes hands, or if it is older than the pod', () => {
    const { book, time, send } = setUp();
    book.update({ pods: [podOf('shop')] });
    const [old, early] = [book.open(ADDRESS), book.open('10.0.0.2')];
    time.nowMs += 1_000;
    const born = podOf('blog', { addresses: ['10.0.0.2'], createdAtMs: time.nowMs });
    book.update({ gone: ['uid-shop'], pods: [podOf('bank'), born] });
    expect([send(old), send(early)]).toEqual([null, null]);
    expect(send(book.open(ADDRESS))?.speaksFor).toEqual(['bank']);
  });

  it('does not become unattributed by deleting its pod', () => {
    const { book, time, send } = setUp();
    book.update({ pods: [podOf('shop')] });
    book.update({ gone: ['uid-shop'] });
    time.nowMs += LINGER_MS - 1;
    expect(send(book.open(ADDRESS))).toBeNull();
    time.nowMs += STATUS_LAG_MS;
    expect(send(book.open(ADDRESS))).toEqual(unattributed());
  });
});

describe('a connection from an unknown address', () => {
  it('waits once, and becomes known whenever the pod shows up', () => {
    const { book, time, send } = setUp();
    const origin = book.open(ADDRESS);
    expect([book.isAwaited(origin), book.attribute(origin)]).toEqual([true, null]);
    time.nowMs += STATUS_LAG_MS;
    expect(book.attribute(origin)).toEqual(unattributed());
    book.close(origin);
    const next = book.open(ADDRESS);
    expect(book.isAwaited(next)).toBe(false);
    book.update({ pods: [podOf('shop')] });
    expect(send(next)?.speaksFor).toEqual(['shop']);
  });

  it.each(['127.0.0.1', '127.0.0.6', '::1', '192.0.2.1'])(
    'never waits on loopback or a node: %s',
    (address) => {
      const { book } = setUp({}, false);
      book.update({ nodes: ['192.0.2.1'], pods: [podOf('shop', { addresses: ['127.0.0.1'] })] });
      const origin = book.open(address);
      expect([book.isAwaited(origin), book.attribute(origin)]).toEqual([
        false,
        unattributed(address),
      ]);
    },
  );

  it('must send again until the first list of pods is in', () => {
    const { book, time } = setUp({}, false);
    const origin = book.open(ADDRESS);
    time.nowMs += 60_000;
    expect(book.attribute(origin)).toBeNull();
    book.update({ isSynced: true });
    expect(book.attribute(origin)).toEqual(unattributed());
  });
});

describe('listed senders', () => {
  it.each<[ListedSenders, unknown, unknown]>([
    [{ trustedSenders: ['shop/web'] }, '*', undefined],
    [{ trustedSenders: ['shop/other', 'bank/web'] }, ['shop'], undefined],
    [{ trustedSenders: [`::ffff:${ADDRESS}`] }, '*', undefined],
    [{ trustedSenders: ['10.0.0.0/8'] }, ['shop'], undefined],
    [{ relays: ['shop/web'] }, undefined, true],
    [{ trustedSenders: ['shop/web'], relays: ['shop/web'] }, undefined, true],
  ])('decide for a pod: %j', (listed, speaksFor, isRelay) => {
    const { book, send } = setUp(listed);
    book.update({ pods: [podOf('shop')] });
    const found = send(book.open(ADDRESS));
    expect([found?.speaksFor, found?.isRelay]).toEqual([speaksFor, isRelay]);
  });

  it('include an address in a range only once no pod has shown up with it', () => {
    const { book, time } = setUp({ trustedSenders: ['10.0.0.0/24', 'fd00::/64'] });
    const origins = [ADDRESS, 'fd00::5', '10.0.1.1'].map((each) => book.open(each));
    expect(origins.map((each) => book.attribute(each))).toEqual([null, null, null]);
    time.nowMs += STATUS_LAG_MS;
    expect(origins.map((each) => book.attribute(each)?.speaksFor)).toEqual(['*', '*', undefined]);
  });
});

it('counts the pods for which it has no room', () => {
  const { book, dropped } = setUp();
  book.update({
    pods: Array.from({ length: 40_001 }, (_, index) => podOf(`n${index}`, { addresses: [] })),
  });
  expect(dropped.count).toBe(1);
});

const step = fc.record({
  kind: fc.constantFrom(
    'start',
    'end',
    'connect',
    'connect',
    'deliver',
    'prove',
    'prove',
    'fail',
    'wait',
  ),
  slot: fc.nat(1),
  ms: fc.constantFrom(1, 1_000, 5_000, 40_000),
});

/** Pods come and go on two addresses. Each has a namespace and a watch of its own, which lags at will. */
const play = (
  steps: readonly (typeof step extends fc.Arbitrary<infer Step> ? Step : never)[],
): number => {
  const { book, time, asked, prove } = setUp();
  const running: (AddressedPod | undefined)[] = [];
  const undelivered = new Map<string, (() => void)[]>();
  const endedAtMs = new Map<string, number>();
  const connections: { origin: Origin; namespace: string }[] = [];
  const deliver = (namespace: string): void => {
    for (const event of undelivered.get(namespace)?.splice(0) ?? []) event();
  };
  const does: Record<string, (slot: number, ms: number) => void> = {
    start: (slot) => {
      if (running[slot] !== undefined) return;
      const pod = podOf(`n${undelivered.size}`, {
        addresses: [`10.0.0.${slot}`],
        createdAtMs: time.nowMs,
      });
      running[slot] = pod;
      undelivered.set(pod.namespace, [() => book.update({ pods: [pod] })]);
    },
    end: (slot) => {
      const pod = running[slot];
      running[slot] = undefined;
      if (pod === undefined) return;
      endedAtMs.set(pod.namespace, time.nowMs);
      undelivered.get(pod.namespace)?.push(() => book.update({ gone: [pod.uid] }));
    },
    connect: (slot) => {
      const pod = running[slot];
      if (pod) connections.push({ origin: book.open(`10.0.0.${slot}`), namespace: pod.namespace });
    },
    deliver: (slot) => deliver(running[slot]?.namespace ?? ''),
    prove: () => {
      asked.forEach(deliver);
      prove();
    },
    fail: () => prove(null),
    wait: (_, ms) => {
      time.nowMs += ms;
    },
  };
  let attributed = 0;
  for (const { kind, slot, ms } of steps) {
    time.nowMs += 1;
    does[kind]?.(slot, ms);
    for (const { origin, namespace } of connections) {
      const [said] = book.attribute(origin)?.speaksFor ?? [];
      if (said === namespace) attributed += 1;
      // No watch can tell of an end that is more recent than its last proof.
      else if (said !== undefined) {
        expect(undelivered.get(said)).toHaveLength(1);
        expect(time.nowMs - (endedAtMs.get(said) ?? 0)).toBeLessThanOrEqual(MAX_PROOF_AGE_MS);
      }
    }
  }
  return attributed;
};

it('attributes no connection to another pod, unless that ended unseen within the age of a proof', async () => {
  let attributed = 0;
  await fc.assert(
    fc.property(fc.array(step, { minLength: 30, maxLength: 120 }), (steps) => {
      attributed += play(steps);
    }),
    { numRuns: 500 },
  );
  expect(attributed).toBeGreaterThan(500);
});
