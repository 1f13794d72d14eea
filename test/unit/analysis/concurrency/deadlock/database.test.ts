// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { DatabaseDeadlocks } from '../../../../../src/analysis/concurrency/deadlock/database.ts';
import { NOW_MS } from '../../../../fixtures/traces/span-rows.ts';
import { play, podOf, request, step } from '../livelock/observed.ts';

/** Two transactions that take their locks at once. The first is aborted after a second. */
const deadlock = (
  second: number,
  routes: readonly [string, string],
  [one, other]: readonly string[],
) => {
  const atMs = 1_000 * second;
  const side = (route: string, tables: readonly unknown[], lateMs: number, end: object) =>
    request(atMs, atMs + 1_100, {
      route,
      podUid: lateMs === 0 ? 'a' : 'b',
      steps: [
        step(`UPDATE ${tables[0]}`, atMs + lateMs),
        step(`UPDATE ${tables[1]}`, atMs + lateMs + 60, {
          endMs: NOW_MS + atMs + lateMs + 1_060,
          ...end,
        }),
      ],
    });
  return [
    side(routes[0], [one, other], 0, { failed: true, conflict: 'deadlock' }),
    side(routes[1], [other, one], 5, {}),
  ] as const;
};

const ROUTES = ['POST /order', 'POST /restock'] as const;
const TABLES = ['orders', 'stock'];
const healthy = request(0, 10, { steps: [step('SELECT orders', 0)] });
const watch = (requests: Parameters<typeof play>[1], seconds = 130, setting = {}) =>
  play(new DatabaseDeadlocks(), [healthy, ...requests], seconds, setting);
const last = (requests: Parameters<typeof play>[1]) => watch(requests).at(-1)?.finding;

describe('a deadlock that PostgreSQL broke', () => {
  it('is proven with both routes and their order of tables, and has no blocker', () => {
    const pair = deadlock(100, ROUTES, TABLES);
    const found = last([...pair, ...deadlock(110, [ROUTES[1], ROUTES[0]], TABLES.toReversed())]);
    expect(found).toMatchObject({
      state: 'firing',
      deadlock: { kind: 'Database', blockers: [] },
      traceIds: pair.map(({ traceId }) => traceId),
      measures: { databaseDeadlocks: 2, quietBeforeMs: 95_060 },
      concurrency: [{ subject: 'POST /order and POST /restock', certainty: 'Proven' }],
    });
    expect(found?.concurrency?.[0]?.interleaving?.steps).toEqual([
      { lane: 0, offsetMs: 0, text: 'UPDATE orders' },
      { lane: 1, offsetMs: 5, text: 'UPDATE stock' },
      { lane: 0, offsetMs: 60, text: 'UPDATE stock', isConflict: true },
      { lane: 1, offsetMs: 65, text: 'UPDATE orders' },
    ]);
  });

  it('names two rows of one table', () => {
    const found = last(deadlock(100, ['POST /pay', 'POST /pay'], ['accounts', 'accounts']));
    expect(found?.concurrency?.[0]?.subject).toBe('POST /pay');
    const tables = found?.concurrency?.[0]?.waitFor?.nodes.filter(({ type }) => type === 'Table');
    expect(tables?.map(({ name }) => name)).toEqual(['accounts, row A', 'accounts, row B']);
  });

  it('waits for the other transaction, and takes no bystander for it', () => {
    const [victim, partner] = deadlock(100, ROUTES, TABLES);
    const bystanders = [
      deadlock(100, ['', 'POST /same-order'], TABLES.toReversed())[1],
      deadlock(97, ['', 'POST /earlier'], TABLES)[1],
    ];
    const late = { ...partner, arrivedMs: partner.arrivedMs + 6_000 };
    expect(last([victim, ...bystanders, late])?.concurrency).toMatchObject([
      { subject: 'POST /order and POST /restock' },
    ]);
    expect(last([victim, ...bystanders])?.concurrency).toMatchObject([
      { subject: 'POST /order', certainty: 'Proven', caveat: expect.any(String) },
    ]);
  });

  it('is not seen in opposite orders alone, or in other errors', () => {
    const [victim, partner] = deadlock(100, ROUTES, TABLES);
    const steps = victim.steps.map((each) => ({ ...each, conflict: 'lock-timeout' as const }));
    expect(watch([{ ...victim, steps }, partner]).filter(({ finding }) => finding)).toEqual([]);
  });

  it.each([
    ['five quiet minutes', 'v1', 405],
    ['a rollback', 'v0', 115],
  ])('ends after %s, and not with its pod', (_, template, untilSecond) => {
    const podsAt = (second: number) => (second < 120 ? [podOf('a')] : [podOf('c', template)]);
    const all = watch(deadlock(100, ROUTES, TABLES), 500, { podsAt });
    expect(all.findLast(({ finding }) => finding !== null)?.second).toBe(untilSecond);
  });

  it('claims no quiet time for a workload that has had them before', () => {
    const requests = [100, 900].flatMap((second) => deadlock(second, ROUTES, TABLES));
    expect(watch(requests, 910).at(-1)?.finding?.measures?.['quietBeforeMs']).toBe(0);
  });
});
