// SPDX-License-Identifier: Apache-2.0
/** A sender whose answer got lost sends its log records again: they count once. */
import { describe, expect, it } from 'vitest';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../fixtures/otlp/oracle.ts';
import { logsRequest, nano } from '../../../../fixtures/otlp/samples.ts';

const record = (change: Message = {}): Message => ({
  timeUnixNano: nano(NOW),
  severityNumber: 9,
  body: { stringValue: 'ready' },
  ...change,
});
const UNTIMED = record({ timeUnixNano: '0' });

/** Feeds requests to one normaliser; gives how many records counted of each, and how many did not. */
const count = (...requests: readonly Message[]): readonly [number[], number] => {
  const normaliser = new Normaliser();
  const counted = requests.map((request) => countedOf(normaliser, request));
  return [counted, normaliser.counters.duplicates];
};

const countedOf = (normaliser: Normaliser, request: Message, speaksFor?: readonly string[]) =>
  (feed(normaliser, 'logs', request, NOW, speaksFor).metrics ?? [])
    .filter(({ series }) => series.quantity === 'log.records')
    .reduce((sum, point) => sum + (point.kind === 'increment' ? point.value : 0), 0);

/** What a Collector makes of requests that it sends together. */
const together = (...requests: readonly Message[]): Message => ({
  resourceLogs: requests.flatMap(({ resourceLogs }) => resourceLogs),
});

describe('log records that are sent again', () => {
  it('count once, also when other records come with them the second time', () => {
    const first = logsRequest([record(), record({ severityNumber: 17 })]);
    const other = logsRequest([record({ timeUnixNano: nano(NOW + 1) })]);
    expect(count(first, first, together(other, first), other)).toEqual([[2, 0, 1, 0], 5]);
  });

  it('count when anything in them is different', () => {
    const changes = [{}, { body: { stringValue: 'done' } }, { observedTimeUnixNano: nano(NOW) }];
    expect(count(...changes.map((change) => logsRequest([record(change)])))).toEqual([
      [1, 1, 1],
      0,
    ]);
    const elsewhere = { 'k8s.pod.uid': 'another' };
    expect(count(logsRequest([record()]), logsRequest([record()], elsewhere))[0]).toEqual([1, 1]);
  });

  it('count each within one request: equal lines of a loop are no copies', () => {
    const block = logsRequest([record(), record()]);
    expect(count(together(block, block))).toEqual([[4], 0]);
  });

  it('count always without any time: nothing tells a copy from the next one', () => {
    const untimed = logsRequest([UNTIMED]);
    const observed = logsRequest([{ ...UNTIMED, observedTimeUnixNano: nano(NOW) }]);
    expect(count(untimed, untimed, observed, observed)).toEqual([[1, 1, 1, 0], 1]);
  });

  it('count when the first request was not accepted', () => {
    const normaliser = new Normaliser();
    const request = logsRequest([record()]);
    countedOf(normaliser, request);
    normaliser.rollback();
    expect(countedOf(normaliser, request)).toBe(1);
    expect(countedOf(normaliser, request)).toBe(0);
  });

  it('count for their true sender, whatever one with other rights said before', () => {
    const normaliser = new Normaliser();
    const request = logsRequest([record()]);
    const counts = [['shop'], undefined, ['shop'], undefined].map((speaksFor) =>
      countedOf(normaliser, request, speaksFor),
    );
    expect(counts).toEqual([1, 1, 0, 0]);
  });
});
