// SPDX-License-Identifier: Apache-2.0
// Text stays in its namespace: from OTLP through the real diagnosis to everything that the operator writes.
import { describe, expect, it, onTestFinished } from 'vitest';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { bodyOf, type Item, line, span } from '../../bench/rca/stage.ts';
import { calmWorld } from '../../model/quorum-world.ts';
import { ModelWorkload } from '../../model/workload.ts';

/** Every text that a namespace sends has its word in it. */
/** Words that a quote keeps. */
const WORDS = { shop: 'voucher', payroll: 'invoice' } as const;
type Namespace = keyof typeof WORDS;

const POLICY = healingPolicySpecSchema.parse({
  mode: 'DryRun',
  targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
  triggers: [
    { name: 'errors', errorRate: {} },
    { name: 'logs', newLogPattern: {} },
  ],
  actions: [{ name: 'restart', restart: {} }],
});

/** shop/web calls payroll/ledger, which begins to fail. Both log why. @returns what was written in each namespace */
const play = async (withPolicy: readonly Namespace[], withQuota?: Namespace) => {
  const world = await calmWorld();
  onTestFinished(() => world.operator.stop());
  const { server, clock } = world;
  world.faults = ({ request: { verb, resource, namespace } }) =>
    verb === 'create' && resource === 'incidents' && namespace === withQuota
      ? { kind: 'refuse', status: 403 }
      : null;
  const sender = (namespace: Namespace, service: string) => {
    server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
    const workload = new ModelWorkload(server, clock, {
      namespace,
      name: service,
      kind: 'Deployment',
      replicas: 1,
    });
    return { service, pod: workload.pods()[0]?.metadata.name ?? '' };
  };
  const [web, ledger] = [sender('shop', 'web'), sender('payroll', 'ledger')];
  for (const namespace of withPolicy)
    server.put(
      { group: 'homeostat.dev', resource: 'healingpolicies' },
      { metadata: { namespace, name: 'all' }, spec: POLICY },
    );
  const written = { shop: '', payroll: '' };
  server.onChange(({ group, object }) => {
    if (group === 'homeostat.dev')
      written[object.metadata.namespace as Namespace] += JSON.stringify(object);
  });
  const ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: world.operator.sink,
    limitBytes: 2 ** 20,
  });
  const send = async (namespace: Namespace, items: readonly Item[]) => {
    for (const [signal, own] of Map.groupBy(items, (each) => each.signal)) {
      const body = bodyOf(signal, own, namespace);
      await ingest.accept({
        signal,
        body,
        receivedAtMs: clock.wallMs(),
        encoding: '',
        contentType: 'json',
        speaksFor: '*',
      });
    }
  };
  const request = (endMs: number, isFailed: boolean): readonly Item[] => {
    const traceId = `${endMs}`.padStart(32, '0');
    const step = (depth: number, name: string, kind: number) => ({
      traceId,
      isFailed,
      name,
      kind,
      startMs: endMs - 10 + depth,
      endMs: endMs - depth,
      spanId: `${depth}`.repeat(16),
      parentSpanId: depth === 1 ? '' : `${depth - 1}`.repeat(16),
    });
    const [level, verb] = isFailed ? ['ERROR', 'cannot be booked today'] : ['INFO', 'ok'];
    return [
      span(web, step(1, `GET /${WORDS.shop}`, SPAN_KIND.server)),
      span(web, step(2, `POST ${WORDS.shop}`, SPAN_KIND.client)),
      span(ledger, step(3, `POST /${WORDS.payroll}`, SPAN_KIND.server)),
      line(web, endMs, level, `${WORDS.shop} ${verb}`),
      line(ledger, endMs, level, `${WORDS.payroll} ${verb}`),
    ];
  };
  for (let second = 0; second < (withQuota === undefined ? 190 : 220); second += 2) {
    const items = [0, 250, 500, 750, 1000, 1250, 1500, 1750].flatMap((ms) =>
      request(clock.wallMs() - ms, second >= 130),
    );
    await send(
      'shop',
      items.filter(({ service }) => service === 'web'),
    );
    await send(
      'payroll',
      items.filter(({ service }) => service === 'ledger'),
    );
    await world.run(2);
  }
  const incidents = server.peek({ group: 'homeostat.dev', resource: 'incidents' });
  const causes = incidents.map(
    (each) => `${each.metadata.namespace} ${at(each, 'status', 'diagnosis', 'cause', 'name')}`,
  );
  return { written, causes };
};

describe('a fault that crosses namespaces', () => {
  it.each([
    [['shop'], undefined, 'shop'],
    [['shop', 'payroll'], undefined, 'payroll'],
    [['shop', 'payroll'], 'payroll', 'shop'],
  ] as const)(
    'with policies in %j and a quota in %s is named in %s, and each sees only its own text',
    async (withPolicy, withQuota, place) => {
      const { written, causes } = await play(withPolicy, withQuota);
      expect(causes).toContain(`${place} ledger`);
      expect(written[place]).toContain(WORDS[place]);
      expect(written.shop).not.toContain(WORDS.payroll);
      expect(written.payroll).not.toContain(WORDS.shop);
    },
  );
});
