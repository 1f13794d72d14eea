// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { TraceSpan } from '../../../../src/analysis/signals/held-spans.ts';
import type { KnownService } from '../../../../src/analysis/signals/services.ts';
import { tenantVisitsOf } from '../../../../src/analysis/signals/tenant-visits.ts';

const serviceOf = (name: string, namespace: string, tracesCalls = true) =>
  ({
    name,
    workload: { namespace },
    tenant: { name: namespace },
    speaksFor: [namespace],
    tracesCalls,
  }) as unknown as KnownService;
const [web, cart, bank] = [
  serviceOf('web', 'shop'),
  serviceOf('cart', 'shop'),
  serviceOf('bank', 'pay'),
];

const spanOf = (place: KnownService, role: TraceSpan['role'], id: number, parentId: number) =>
  ({ place, role, id, parentId, startMs: 0, durationMs: 5 }) as TraceSpan;
const CALL = [spanOf(web, 'takes', 1, 0), spanOf(web, 'calls', 2, 1)];

/** Each visit, with those who answered its calls. */
const visitsIn = (spans: readonly TraceSpan[], peer: Partial<KnownService> | null = null) =>
  Object.fromEntries(
    tenantVisitsOf(spans, () => peer as KnownService | null).map(({ entry, calls }) => [
      entry.place.name,
      calls.map(({ answer }) => answer?.place.name),
    ]),
  );

it.each([
  ['its child', spanOf(bank, 'takes', 3, 2)],
  ['a span with the same id', spanOf(bank, 'takes', 2, 1)],
  ['a child that is no server span', spanOf(bank, 'works', 3, 2)],
])('follows a call into another namespace to %s, unless it went elsewhere', (_, answer) => {
  const spans = [...CALL, answer];
  expect(visitsIn(spans)).toEqual({ web: ['bank'], bank: [] });
  expect(visitsIn(spans, { workload: null, standsFor: bank.workload! })['web']).toEqual(['bank']);
  for (const peer of [cart, { workload: null, isDatabase: true }])
    expect(visitsIn(spans, peer)['web']).toEqual([undefined]);
});

it('prefers the answer from its own namespace', () => {
  const spans = [...CALL, spanOf(bank, 'takes', 2, 1), spanOf(cart, 'takes', 3, 2)];
  expect(visitsIn(spans)).toEqual({ web: ['cart'], cart: [], bank: [] });
});

it('makes nobody a caller who sends the id of a span again', () => {
  const copy = spanOf(serviceOf('copy', 'lab', false), 'takes', 2, 1);
  expect(visitsIn([...CALL, spanOf(cart, 'takes', 3, 2), copy])['copy']).toEqual([]);
});

it('takes the child of a server span for a call only where calls have no spans', () => {
  const child = spanOf(bank, 'takes', 2, 1);
  expect(visitsIn([spanOf(web, 'takes', 1, 0), child])['web']).toEqual([]);
  const proxy = serviceOf('proxy', 'shop', false);
  expect(visitsIn([spanOf(proxy, 'takes', 1, 0), child])['proxy']).toEqual(['bank']);
});
