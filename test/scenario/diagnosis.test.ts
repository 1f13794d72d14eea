// SPDX-License-Identifier: Apache-2.0
// Three faults of a shop, each under its example policy. Their recordings are played by `backtest`. At full length they
// and a fourth happen on a real node: all at once, in shops with the same names under one operator.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import type { Report } from '../../src/offline/backtest/backtest.ts';
import { IS_LONG, ofLength } from '../length.ts';
import { BAD_SETTING, type Fault, SCENARIOS, SERIES } from '../rig/cascade/faults.ts';
import { RECORDINGS, readTruth } from '../rig/cascade/recordings.ts';
import { Shop, startShopNode } from '../rig/cascade/shop.ts';
import { NoticeReceiver } from '../rig/notice-receiver.ts';
import { asking } from '../rig/operator/asking.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../rig/operator/objects.ts';
import { startOperatorProcess } from '../rig/operator/operator-process.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const CALLERS = ['orders < inventory', 'checkout < orders', 'frontend < checkout'];
const CASES = [
  {
    name: 'cascade',
    cause: { name: 'inventory', kind: 'Rollout' },
    chain: CALLERS,
    sign: /at_supplier|pool/,
    rolledBack: ['inventory'],
  },
  {
    name: 'slow-query',
    cause: { name: 'postgres', kind: 'SlowQuery' },
    chain: ['inventory < postgres', ...CALLERS],
    sign: /FROM stock WHERE sku/,
    rolledBack: [],
  },
  {
    name: 'bad-rollout',
    cause: { name: 'checkout', kind: 'Rollout' },
    chain: CALLERS.slice(2),
    sign: /fail/,
    rolledBack: ['checkout'],
  },
] as const;
const LIVE = [
  ...CASES.map((each) => ({ ...each, policy: each.name, fault: SCENARIOS[each.name] as Fault })),
  {
    name: 'bad-setting',
    policy: 'cascade',
    fault: BAD_SETTING,
    cause: { name: 'orders', kind: 'Configuration' },
    chain: CALLERS.slice(1),
    sign: /kubectl-patch changed ConfigMap orders/,
    rolledBack: [],
  },
];
type Case = (typeof LIVE)[number];

const policyOf = (name: string): string =>
  join(import.meta.dirname, `../../examples/scenarios/${name}.yaml`);

const expectOneAtTheCause = (
  incidents: readonly Pick<Incident, 'status'>[],
  wanted: Pick<Case, 'cause' | 'chain' | 'sign'>,
): void => {
  expect(incidents.map(({ status }) => status?.diagnosis?.cause)).toMatchObject([wanted.cause]);
  const { doubt, chain = [], evidence = [] } = incidents[0]?.status?.diagnosis ?? {};
  expect(doubt).toBeUndefined();
  expect(chain.map(({ name, through }) => `${name} < ${through}`)).toEqual(wanted.chain);
  expect(evidence.map(({ text }) => text).join('\n')).toMatch(wanted.sign);
  expect(new Set(evidence.map(({ text }) => text.replace(/\.$/, ''))).size).toBe(evidence.length);
  const statements = evidence.flatMap(({ text }) => /`.*/.exec(text)?.[0] ?? []);
  expect(new Set(statements).size).toBe(statements.length);
  expect(evidence.flatMap(({ traceIds }) => traceIds)).not.toEqual([]);
};

const played = async (name: string, policy: string, objects = 'objects'): Promise<Report> => {
  const said = await asking(
    '--output=json',
    '-n',
    name,
  )([
    'backtest',
    '--policy',
    policy,
    '--objects',
    join(RECORDINGS, name, objects),
    '--otlp',
    join(RECORDINGS, name, 'otlp.jsonl.zst'),
  ]);
  // Lines of progress come first.
  return JSON.parse(said.slice(said.indexOf('{')));
};

describe.each(CASES)('the recording of $name', (wanted) => {
  const { name, rolledBack } = wanted;
  const objects = rolledBack.length === 0 ? ['objects'] : ['objects', 'objects/end.yaml.zst'];

  it.each(objects)(
    'with %s has its cause within a minute, and no action elsewhere',
    async (path) => {
      const { incidents, actions } = await played(name, policyOf(name), path);
      expectOneAtTheCause(incidents, wanted);
      expect(actions).toMatchObject(
        rolledBack.map((each) => ({ action: 'rollback', target: `${name}/deployment/${each}` })),
      );
      // The list at the end has no managed fields.
      for (const { notJudged } of actions)
        expect('ownership' in notJudged).toBe(path !== 'objects');
      const onsetMs = Date.parse((await readTruth(name)).faults[0]?.from ?? '');
      for (const { time } of [...incidents, ...actions]) {
        expect(Date.parse(time) - onsetMs).toBeGreaterThan(0);
        expect(Date.parse(time) - onsetMs).toBeLessThan(60_000);
      }
    },
  );
});

it.each(CASES.slice(0, ofLength(1, 3)))(
  'the recommended policy finds the cause of $name, and shows the diagnosis that it acted on',
  async (wanted) => {
    const policy = join(import.meta.dirname, '../../examples/policies/recommended.yaml');
    expect(parse(readFileSync(policy, 'utf8')).spec.mode).toBe('DryRun');
    const { incidents, actions, notes } = await played(wanted.name, policy);
    expectOneAtTheCause(incidents, wanted);
    expect(actions).toMatchObject(
      wanted.rolledBack.map(() => ({ action: 'rollback', diagnosis: { cause: wanted.cause } })),
    );
    for (const { diagnosis } of actions) expect(diagnosis).toEqual(incidents[0]?.status?.diagnosis);
    // Most of its services call no database.
    expect(notes.filter((note) => note.includes('trigger queries'))).toEqual([]);
  },
);

it.each(ofLength(['faults-3'], Object.keys(SERIES)))(
  'each of the %s that a trigger feels is one Incident, and only its root is acted on',
  async (name) => {
    const { faults } = await readTruth(name);
    const { incidents, actions, blocked } = await played(name, policyOf('cascade'));
    const faultAt = ({ time }: { time: string }) => faults.findLast(({ from }) => from < time);
    // Four more calls of `orders` take less than the 50 ms from which `latency` fires.
    const felt = faults.filter(({ kind, root }) => kind !== 'repeatedCall' || root !== 'orders');
    expect(incidents.map(faultAt)).toEqual(felt);
    // The only release of faults-1 slows 3 % of its requests, too few for a rollback without approval.
    expect(name === 'faults-1' ? blocked : actions).not.toEqual([]);
    for (const each of [...actions, ...blocked]) {
      expect(each.target).toContain(`/${faultAt(each)?.root}`);
    }
    for (const each of actions) {
      expect(each.action).toBe(faultAt(each)?.isOfRollout ? 'rollback' : 'restart');
    }
  },
);

it('a backtest shows the restarts that only an approval permits', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'backtest-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const policy = join(folder, 'policy.yaml');
  const text = readFileSync(policyOf('cascade'), 'utf8');
  writeFileSync(policy, text.replace('mode: DryRun', 'mode: Approve'));
  const { actions, blocked } = await played('faults-3', policy);
  expect(actions).toContainEqual(
    expect.objectContaining({ action: 'restart', needsApproval: true }),
  );
  expect(blocked.map(({ reason }) => reason)).not.toContain('NotCorroborated');
});

const HOME = 'homeostat-system';
/** Requests before the fault: some 100 s. */
const USUAL = 1_000;
const DEADLINE_MS = 300_000;
const VERIFY = { initialDelay: '15s', window: '30s', interval: '5s' };

let cluster: RealNodeCluster;
let receiver: NoticeReceiver;
let shops: readonly Shop[] = [];

const openShops = async (): Promise<void> => {
  [cluster, receiver] = await Promise.all([startShopNode('diagnosis'), NoticeReceiver.start()]);
  receiver.write({ receivers: [{ name: 'people', webhook: { url: receiver.url } }] });
  const [main] = await Promise.all([bundleOperator(cluster), installKinds(cluster)]);
  for (const { name, policy: example } of LIVE) {
    const policy = parse(await readFile(policyOf(example), 'utf8'));
    await apply(cluster, [
      ...[HOME, name].map(namespaceObject),
      ...operatorObjects({ namespace: HOME, watches: name, rollback: true, configMaps: true }),
      {
        ...policy,
        metadata: { ...policy.metadata, namespace: name },
        spec: { ...policy.spec, mode: 'Auto', verify: VERIFY },
      },
    ]);
  }
  const { ports } = await startOperatorProcess({
    main,
    namespace: HOME,
    watchdog: cluster.watchdog,
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: HOME, name: OPERATOR },
    }),
    logFile: join(cluster.dir, 'operator.log'),
    args: [
      `--watch-namespaces=${LIVE.map(({ name }) => name)}`,
      `--otlp-http-address=${cluster.hostIp}:0`,
      `--notices=${receiver.path}`,
    ],
  });
  shops = LIVE.map(({ name }) => new Shop(cluster, name, `http://${cluster.hostIp}:${ports.http}`));
  await Promise.all(shops.map((shop) => shop.build()));
  for (const [index, shop] of shops.entries()) void shop.serve(index + 1);
};

const listed = async <T>(namespace: string, plural: string): Promise<readonly T[]> => {
  const path = `/apis/homeostat.dev/v1alpha1/namespaces/${namespace}/${plural}`;
  return (await cluster.request<{ items: T[] }>('GET', path)).body.items;
};

/** What the operator has changed there, besides its own objects. */
const writtenIn = async (namespace: string): Promise<readonly string[]> =>
  (await cluster.audit.read())
    .filter(({ user }) => user.username === `system:serviceaccount:${HOME}:${OPERATOR}`)
    .filter(
      ({ requestURI, responseStatus }) =>
        !requestURI.includes('dryRun') && (responseStatus?.code ?? 0) < 300,
    )
    .flatMap(({ objectRef }) => (objectRef?.namespace === namespace ? objectRef : []))
    .filter(({ apiGroup, resource }) => apiGroup !== 'homeostat.dev' && resource !== 'events')
    .map(({ resource, name }) => `${resource}/${name}`);

const playLive = async (wanted: Case): Promise<void> => {
  const { name, rolledBack } = wanted;
  const shop = shops.find(({ namespace }) => namespace === name) as Shop;
  const incidents = () => listed<Incident>(name, 'incidents');
  const notices = () =>
    receiver.received.map(({ body }) => body).filter((each) => each.namespace === name);
  const served = (more: number, before = shop.answers.length) =>
    cluster.waitFor('customers have come', () => shop.answers.length >= before + more, DEADLINE_MS);
  await served(USUAL);
  expect(await incidents()).toEqual([]);

  const onsetMs = Date.now();
  await wanted.fault.begin(shop);
  await cluster.waitFor('a person is told', () => notices().length > 0, DEADLINE_MS);
  if (rolledBack.length === 0) await served(USUAL / 4).then(() => wanted.fault.end?.(shop));
  const isOver = async () => (await incidents()).every(({ status }) => status?.closedAt);
  await cluster.waitFor('the Incident is closed', isOver, DEADLINE_MS);
  await served(100);

  const [all, actions] = [await incidents(), await listed<HealingAction>(name, 'healingactions')];
  const after = (time = '') => `${Math.round((Date.parse(time) - onsetMs) / 1_000)} s`;
  for (const { metadata, status } of all) {
    const ask = asking(`--kubeconfig=${cluster.kubeconfigPath}`, '-n', name);
    const page = await ask(['explain', `incident/${metadata.name}`]);
    const acted = actions.map((each) => `, acted after ${after(each.status?.actedAt)}`).join('');
    console.log(
      `${name}: opened after ${after(status?.openedAt)}${acted}, closed after ${after(status?.closedAt)}\n${page}\n${notices()[0].text}`,
    );
  }
  expectOneAtTheCause(all, wanted);
  expect(all[0]?.status?.state).toBe('Resolved');
  expect(actions.map(({ status }) => status?.phase)).toEqual(rolledBack.map(() => 'Succeeded'));
  const writes = ['revert', 'handBack'];
  for (const { spec } of actions) expect(spec.intents.map(({ verb }) => verb)).toEqual(writes);
  expect(await writtenIn(name)).toEqual(
    rolledBack.flatMap((each) => writes.map(() => `deployments/${each}`)),
  );
  const news = notices().map((each) => each.news);
  expect(news.filter((each) => each !== 'Worsened' && each !== 'Recovered')).toEqual(['Found']);
  // A page does not wait for the diagnosis.
  expect(notices().map(({ diagnosis }) => diagnosis?.cause?.name)).toContain(wanted.cause.name);
  expect(new Set(shop.answers.slice(-100))).toEqual(new Set([200]));
};

if (IS_LONG) {
  const skip = await reasonToSkipRealNode();
  if (skip !== undefined) console.warn(skip);
  describe.skipIf(skip !== undefined)('on a real node', () => {
    beforeAll(openShops);
    afterAll(async () => {
      for (const shop of shops) shop.close();
      await cluster?.stop();
      await receiver?.close();
    });

    it.concurrent.each(LIVE)(
      '$name is one Incident and one notice, and only its cause is touched',
      playLive,
    );
  });
}
