// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { PodDirectory } from '../../../../src/analysis/core/pod-directory.ts';
import { Changes } from '../../../../src/analysis/signals/changes.ts';
import { classifyRun, LogPatterns } from '../../../../src/analysis/signals/logs/log-patterns.ts';
import { commonQuote } from '../../../../src/analysis/signals/logs/template.ts';
import { OpenTraces, type Trace } from '../../../../src/analysis/signals/open-traces.ts';
import { IDLE_MS, type KnownService, Services } from '../../../../src/analysis/signals/services.ts';
import { Signals } from '../../../../src/analysis/signals/signals.ts';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';

const WITNESS = { timeMs: 0, podUid: null, traceId: null };
const store = new PodDirectory();
for (const namespace of ['prod', 'test'])
  store.apply(podDelta({ uid: namespace, namespace, workload: 'web' }));
const anyone = (serviceName = 'web') => new Services(store).ofClaim({ serviceName }, 0)!.service;

describe('the knowledge of flows', () => {
  it('follows a part of too many traces, each whole, and all again later', () => {
    const capacity = 8_192;
    const open = new OpenTraces(1, capacity);
    for (const spanId of [1, 2, 3]) {
      for (let id = 0; id < capacity; id += 1) {
        const ids = { id: 1, traceWord: (at: number) => (at === 3 ? id : 0) };
        const trace = open.admit(ids, open.samplers.of('', 0), 0);
        if (trace)
          open.addLine(trace, { spanId, name: '', service: {} as KnownService, timeMs: 0 });
      }
    }
    const closed: Trace[] = [];
    open.close(10_000, (trace) => closed.push(trace));
    expect(open.samplers.share).toBe(1 / 16);
    expect(closed.length / capacity).toBeCloseTo(1 / 16, 2);
    expect(closed.every(({ lines }) => lines.length === 3)).toBe(true);
    for (const nowMs of [20_000, 40_000, 60_000]) open.close(nowMs, () => {});
    expect(open.samplers.share).toBe(1);
  });

  it('leaves room for others when one has endless operations, and gets it back', () => {
    const [signals, party] = [new Signals(), anyone()];
    for (let name = 0; name < 40_000; name += 1) signals.operation(party, `${name}`, 0);
    expect(signals.overflows).toBe(40_000 - 2_048);
    expect(signals.operation(anyone('other'), 'GET', 0)).not.toBeNull();
    signals.expire(IDLE_MS);
    expect(signals.operation(party, 'GET', IDLE_MS)).not.toBeNull();
  });

  it('keeps services of one name in two namespaces apart, also when their pod is gone', () => {
    const parties = new Services(store);
    const of = (podUid: string, namespace: string) =>
      parties.ofClaim({ podUid, namespace, serviceName: 'web' }, 0)?.service;
    expect(of('prod', 'prod')).not.toBe(of('test', 'test'));
    expect(of('gone', 'test')).toBe(of('test', 'test'));
  });

  it('takes a pod for one of a workload only if this cluster has had it', () => {
    const own = new PodDirectory();
    for (const uid of ['a', 'b']) own.apply(podDelta({ uid, workload: 'web' }));
    own.apply({ kind: 'delete', podUid: 'b' });
    const parties = new Services(own);
    const workloads = ['web-a', 'web-b', 'web-c'].map(
      (podName) =>
        parties.ofClaim({ podName, namespace: 'prod', serviceName: 'web' }, 0)?.service.workload
          ?.name,
    );
    expect(workloads).toEqual(['web', 'web', undefined]);
  });

  it('watches the calls to namesakes in two namespaces apart', () => {
    const [parties, operation] = [
      new Services(store),
      new Signals().operation(anyone(), 'GET', 0)!,
    ];
    for (const podUid of ['prod', 'test'])
      operation.observe(
        { measure: 'failedCalls', callee: parties.ofClaim({ podUid }, 0)!.service },
        true,
        WITNESS,
      );
    expect(operation.signals.map(({ topic }) => topic.callee?.workload?.namespace)).toEqual([
      'prod',
      'test',
    ]);
  });

  it.each([{}, { podUid: 'unseen' }])(
    'does not take a sender without a namespace for its namesake: %o',
    (claim) => {
      const parties = new Services(store);
      parties.ofClaim({ podUid: 'prod', serviceName: 'web' }, 0);
      expect(parties.ofClaim({ ...claim, serviceName: 'web' }, 0)?.service.workload).toBeNull();
    },
  );

  it('lets a restricted sender cast no suspicion on the workloads of others', () => {
    const parties = new Services(store);
    const node = { kind: 'workload', namespace: 'prod', name: 'web', system: '' } as const;
    const tenant = parties.ofClaim({ podUid: 'test', speaksFor: ['test'] }, 0)!.service;
    expect(parties.ofNode(node, tenant, 0)?.workload).toBeNull();
    expect(parties.ofNode(node, anyone(), 0)?.workload?.namespace).toBe('prod');
  });

  it('keeps a sender restricted that Prometheus has reported on first', () => {
    const parties = new Services(store);
    parties.ofClaim({ podUid: 'test', polled: 'cAdvisor' }, 0);
    const tenant = parties.ofClaim({ podUid: 'test', speaksFor: ['test'] }, 0)!.service;
    const node = { kind: 'workload', namespace: 'prod', name: 'web', system: '' } as const;
    expect(parties.ofNode(node, tenant, 0)).toMatchObject({
      name: 'web',
      workload: null,
      standsFor: { namespace: 'prod' },
    });
  });

  it('finds a callee by its service name, also if another namespace takes that name', () => {
    const parties = new Services(store);
    const [own] = ['prod', 'test'].map(
      (podUid) => parties.ofClaim({ podUid, serviceName: 'cart', speaksFor: [podUid] }, 0)!.service,
    );
    const node = { kind: 'service', namespace: '', name: 'cart', system: '' } as const;
    expect(parties.ofNode(node, own!, 0)).toBe(own);
    const outside = parties.ofNode({ ...node, name: 'tax' }, own!, 0);
    parties.ofClaim({ podUid: 'test', serviceName: 'tax', speaksFor: ['test'] }, 0);
    expect(parties.ofNode({ ...node, name: 'tax', saidBy: 'test' }, own!, 0)).toBe(outside);
  });

  it('does not take a sender of no namespace for the outside service that it names', () => {
    const parties = new Services(store);
    const caller = parties.ofClaim({ podUid: 'prod', speaksFor: ['prod'] }, 0)!.service;
    const node = { kind: 'service', namespace: '', name: 'tax', system: '' } as const;
    const outside = parties.ofNode(node, caller, 0);
    parties.ofClaim({ serviceName: 'tax', isUnattributed: true }, 0);
    expect(parties.ofNode(node, caller, 0)).toBe(outside);
  });

  it('finds what it saved before its senders were known', () => {
    const database = { kind: 'database', namespace: '', name: 'orders', system: 'mysql' } as const;
    const [before, after] = [new Services(store), new Services(store)];
    const service = before.ofClaim({ podUid: 'prod', serviceName: 'web' }, 0)!.service;
    const saved = [service, before.ofNode(database, service, 0)!].map((each) => before.save(each));
    const restored = saved.map((each) => after.restore(each, saved[0]!));
    const known = after.ofClaim({ podUid: 'prod', speaksFor: ['prod'] }, 0)!.service;
    expect(known).toBe(restored[0]);
    expect(after.ofNode(database, known, 0)).toBe(restored[1]);
  });

  it('takes only a new variant of a known flag for a change', () => {
    const [changes, party] = [new Changes(), anyone()];
    for (const [atMs, variant] of ['off', 'off', 'on', 'off', 'on'].entries())
      changes.noteEvent(party, { flag: 'cart', variant }, atMs);
    expect(changes.of(party)).toMatchObject([
      { kind: 'Configuration', atMs: 2, flag: { key: 'cart', from: 'off' } },
    ]);
  });

  it.each([
    (error: string) => `level=error msg="no cart" err="${error}"`,
    (error: string) => `{"msg":"no cart","error":"${error}"}`,
  ])('tells the errors of one message apart: form %#', (form) => {
    const [logs, party] = [new LogPatterns(), anyone()];
    for (const text of ['no space left', 'dial tcp db:5432: connection refused'].map(form))
      classifyRun(logs.add(party, 'error', text, WITNESS)!, { text: () => text });
    expect(logs.books.get(party)?.patterns.map(({ run }) => run.error?.fields)).toEqual([
      { errors: ['NoSpace'] },
      { errors: ['Unreachable'], hosts: ['db'] },
    ]);
  });

  it('finds no new template in a line that an earlier release knew', () => {
    const [logs, party] = [new LogPatterns(), anyone()];
    const known = logs.add(party, 'error', 'level * msg * err *', WITNESS);
    expect(logs.add(party, 'error', 'level=error msg="no cart" err=gone', WITNESS)).toBe(known);
  });

  it('classifies the exception of a record, and no access line', () => {
    const classesOf = (text: string, more = {}) => {
      const pattern = new LogPatterns().add(anyone(), 'error', text, WITNESS)!;
      classifyRun(pattern, { text: () => text, ...more });
      return pattern.run.error?.fields.errors;
    };
    expect(classesOf('no cart', { exception: () => 'OSError: disk full' })).toEqual(['NoSpace']);
    expect(classesOf('"GET /a HTTP/1.1" 401 Unauthorized')).toBeUndefined();
  });

  it('keeps templates of log lines without their values', () => {
    const [logs, party] = [new LogPatterns(), anyone()];
    for (const line of [
      'no cart of user ann in 12 ms',
      'no cart of user bob in 7 ms\n  at main',
      '{"level":"error","msg":"mail to ann@example.com bounced"}',
      'login with password=secret as "ann" refused',
    ])
      logs.add(party, 'error', line, WITNESS);
    expect(logs.books.get(party)?.patterns.map(({ words }) => words.join(' '))).toEqual([
      'no cart of user * in * ms',
      'mail to * bounced',
      'login with password * as * refused',
    ]);
  });

  it.each([
    ['login refused, password: hunter for ann', 'login refused password *'],
    ['bad header Authorization: Bearer abcDEF', 'bad header Authorization *'],
    ['refused {apiKey: abcDEF, mode: fast}', 'refused *'],
    ['cannot parse "cut off sec', 'cannot parse *'],
    ['the token has expired', 'the token has expired'],
  ])('keeps no secret of the line %j', (line, template) => {
    expect(new LogPatterns().add(anyone(), 'error', line, WITNESS)?.name).toBe(template);
  });

  it('saves no word of data, and still knows the template after a restore', () => {
    const [before, after, party] = [new LogPatterns(), new LogPatterns(), anyone()];
    before.add(party, 'error', 'Benutzer lindqvist nicht gefunden', WITNESS);
    const saved = before.save(party);
    expect(JSON.stringify(saved)).not.toContain('lindqvist');
    if (saved) after.restore(party, saved);
    const [restored] = after.books.get(party)?.patterns ?? [];
    expect(after.add(party, 'error', 'Festplatte ist leider voll', WITNESS)).not.toBe(restored);
    expect(after.add(party, 'error', 'Benutzer lindqvist nicht gefunden', WITNESS)).toBe(restored);
  });

  it('quotes only the words that the lines of a template share', () => {
    expect(commonQuote('no seat in first class', 'no seat in business class')).toBe(
      'no seat in * class',
    );
  });
});
