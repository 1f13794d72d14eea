// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, vi } from 'vitest';
import type { TraceSpan } from '../../../../src/analysis/signals/held-spans.ts';
import { Levels } from '../../../../src/analysis/signals/levels.ts';
import { observeVisit } from '../../../../src/analysis/signals/observe-visit.ts';
import type { KnownService } from '../../../../src/analysis/signals/services.ts';
import { Operation } from '../../../../src/analysis/signals/signals.ts';
import { visitsOf } from '../../../../src/theory/flow/path.ts';

const spanOf = (id: number, namespace: string, service: string, name: string): TraceSpan => ({
  id,
  parentId: id - 1,
  name,
  role: 'takes',
  kind: 'work',
  startMs: 0,
  durationMs: 5,
  podUid: null,
  isFailed: false,
  isAbandoned: false,
  peer: 0,
  place: { name: service, workload: { namespace } } as KnownService,
});

it.each([
  ['shop', ['POST /severance to ledger', 'own line', 'line of the callee']],
  ['payroll', ['a call to ledger', 'own line']],
])('learns the steps of shop/web from a callee in %s as %j', (namespace, expected) => {
  // Without a client span the callee's own span is the step, and its lines may carry the caller's span id.
  const visits = visitsOf([
    spanOf(1, 'shop', 'web', 'GET /'),
    spanOf(2, namespace, 'ledger', 'POST /severance'),
  ]);
  const lines = [
    { spanId: 1, name: 'own line', namespace: 'shop' },
    { spanId: 1, name: 'line of the callee', namespace },
  ];
  const operation = new Operation(() => true);
  const compare = vi.spyOn(operation.form, 'compare');
  const witness = { timeMs: 0, podUid: null, traceId: null };
  observeVisit(visits[0]!, {
    operation,
    witness,
    levels: new Levels(),
    lines: new Map([[1, lines]]),
    peerOf: () => null,
  });
  expect([...compare.mock.calls[0]![0].keys()]).toEqual(expected);
});

it('quotes a status code once if two spans of a request have it', () => {
  const entry = { ...spanOf(1, 'shop', 'web', 'GET /'), isFailed: true, detail: 'HTTP 500' };
  const inner = {
    ...entry,
    id: 2,
    parentId: 1,
    role: 'works',
    detail: 'HTTP 500, KeyError',
  } as const;
  const operation = new Operation(() => true);
  const observe = vi.spyOn(operation, 'observe');
  const witness = { timeMs: 0, podUid: null, traceId: null };
  observeVisit(visitsOf<TraceSpan>([entry, inner])[0]!, {
    operation,
    witness,
    levels: new Levels(),
    lines: new Map(),
    peerOf: () => null,
  });
  expect(observe.mock.calls[0]?.[2].detail).toBe('HTTP 500, KeyError');
});

describe('a request that fails', () => {
  const [web, cache, database] = ['web', 'cache', 'database'].map(
    (name) => ({ name, workload: { namespace: 'shop' } }) as KnownService,
  );
  const entry = { ...spanOf(1, 'shop', 'web', 'GET /'), place: web!, durationMs: 900 };
  const callTo = (peer: number): TraceSpan => ({
    ...entry,
    id: 1 + peer,
    parentId: 1,
    role: 'calls',
    kind: 'none',
    durationMs: 1,
    peer,
  });

  /** The signals that it raises, after requests that called the cache and then the database. */
  const raisedBy = (spans: readonly TraceSpan[]): string[] => {
    const operation = new Operation(() => true);
    const scene = {
      operation,
      witness: { timeMs: 0, podUid: null, traceId: null },
      levels: new Levels(),
      lines: new Map(),
      peerOf: ({ peer }: TraceSpan) => [null, cache!, database!][peer]!,
    };
    for (let left = 2; left > 0; left -= 1)
      observeVisit(visitsOf([entry, callTo(1), callTo(2)])[0]!, scene);
    const observe = vi.spyOn(operation, 'observe');
    observeVisit(visitsOf(spans)[0]!, scene);
    return observe.mock.calls
      .filter(([{ measure }, value]) => value === true || measure === 'self')
      .map(([{ measure, callee }]) => `${measure} ${callee?.name ?? ''}`.trim());
  };
  const failed = (detail: string): TraceSpan => ({ ...entry, isFailed: true, detail });

  it('by itself has an error of its own', () => {
    expect(raisedBy([failed('HTTP 500, KeyError'), callTo(1)])).toEqual([
      'errors',
      'ownErrors',
      'self',
    ]);
  });

  it('after a failed call has no time of its own, however long it pauses', () => {
    expect(raisedBy([failed('HTTP 500'), { ...callTo(1), isFailed: true }]).sort()).toEqual([
      'errors',
      'failedCalls cache',
      'unanswered cache',
    ]);
  });

  it.each([
    'OperationalError: connection refused',
    'Error: connect ECONNREFUSED *',
    'UnknownHostException',
  ])('with %j and no failed span has no error of its own', (error) => {
    expect(raisedBy([failed(error), callTo(1)]).sort()).toEqual(['errors', 'unanswered']);
  });
});
