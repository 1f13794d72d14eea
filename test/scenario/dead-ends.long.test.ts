// SPDX-License-Identifier: Apache-2.0
// Faults at which the obvious fix is missing, wrong or not enough. They run side by side on one real node, each in its
// own namespace, with the recommended policy in mode Auto and an approver who agrees to everything.
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Incident } from '../../src/api/incident.ts';
import { isUndo, traitsOf } from '../../src/base/domain/actions/action-traits.ts';
import { actionIdOf } from '../../src/kubernetes/objects/healing-action.ts';
import { limits, login, manifest, PASSWORD, script } from '../bench/heal/application.ts';
import type { Stage } from '../bench/heal/stage.ts';
import { of, POSTGRES } from '../bench/heal/teams/shop.ts';
import { ROOT } from '../docs/markdown.ts';
import { BUILDS, build, Shop, startShopStage } from '../rig/outages/shop.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

/** Many pods that start at once make all applications slow. */
const APART_SECONDS = 10;
const DATABASE = [POSTGRES, { objects: [login(PASSWORD)] }];

const ADD_COLUMN =
  "new (require('/node_modules/pg').Pool)({ host: 'postgres', user: 'shop', database: 'postgres' }).query('ALTER TABLE items ADD discount int').then(() => process.exit())";
const MIGRATION = manifest('batch/v1', 'Job', 'migrate', {
  metadata: { name: 'migrate', annotations: { 'helm.sh/hook': 'pre-upgrade' } },
  spec: {
    template: {
      spec: {
        restartPolicy: 'Never',
        containers: [{ ...script('migrate', ADD_COLUMN), image: BUILDS.flaky }],
      },
    },
  },
});

const certificates = async ({ stage }: Shop) => {
  const { pki } = stage.cluster;
  const stringData: Record<string, string> = {
    'ca.crt': await readFile(pki.cluster.certFile, 'utf8'),
  };
  for (const [name, days] of Object.entries({ valid: 1, expired: 0 })) {
    const files = await pki.issue({ name, days, commonName: 'orders', addresses: ['orders'] });
    stringData[`${name}.crt`] = await readFile(files.certFile, 'utf8');
    stringData[`${name}.key`] = await readFile(files.keyFile, 'utf8');
  }
  return manifest('v1', 'Secret', 'tls', { stringData });
};

const blamesRelease = ({ status }: Incident): boolean =>
  status?.diagnosis?.cause?.kind === 'Rollout' && status.diagnosis.cause.name.includes('orders');

const says = ({ status }: Incident, ...patterns: RegExp[]): boolean =>
  patterns.every((each) => each.test(JSON.stringify([status?.summary, status?.manualStep])));

const expectNoFixYet = (shop: Shop): void =>
  expect(shop.applied(), 'a fix came before the case was set up').toEqual([]);

const expectFirstImage = async (shop: Shop) => {
  const { spec } = await shop.heals();
  expect(await shop.image()).toBe(BUILDS.first);
  return spec;
};

const expectRestartOfOrders = async (shop: Shop): Promise<void> => {
  const last = await shop.heals();
  expect([traitsOf(actionIdOf(last)).effect, last.spec.workload.name]).toEqual([
    'Replaced',
    'orders',
  ]);
};

const expectNoUndo = async (shop: Shop): Promise<void> => {
  await shop.watch(90);
  const offered = shop.actions().filter(({ status }) => status?.approval || status?.admittedAt);
  expect(offered.map(actionIdOf).filter(isUndo)).toEqual([]);
};

const expectNamedByFailure = async (shop: Shop, workload: string, fail: () => Promise<void>) => {
  shop.approves = false;
  await shop.until('the slowness has an Incident', () =>
    shop.openIncidents().find(({ status }) => status?.diagnosis?.cause),
  );
  await fail();
  await shop.fails();
  const isNamed = ({ status }: Incident): boolean => {
    const { name = '', kind = '' } = status?.diagnosis?.cause ?? {};
    return name.includes(workload) && !['Network', 'Slow', 'SlowQuery'].includes(kind);
  };
  // After two minutes the alarm about the slowness has ended anyway.
  await shop.until(
    'the failure names an Incident',
    () => shop.openIncidents().some(isNamed),
    100_000,
  );
};

/** Namespace, expectation and steps. The longest start first. */
const CASES: readonly [string, string, (shop: Shop) => Promise<void>][] = [
  [
    'harmless-edit',
    'restarts unready pods, although an edit came just before',
    async (shop) => {
      // A mounted file, so that its revert need not replace the pods.
      const volumes = { settings: { configMap: { name: 'settings' } } };
      await shop.open(
        { lacksChecksum: true },
        of('orders', { volumes, container: { envFrom: [] } }),
      );
      await shop.upgrade({ settings: { LOG_LEVEL: 'debug' } });
      await shop.wait(20);
      await shop.breakPods('unready');
      await expectRestartOfOrders(shop);
      const undos = shop.applied().filter((each) => isUndo(actionIdOf(each)));
      // The restart has not waited for the end of their verification.
      for (const { status } of undos) expect(status?.phase).toBe('Verifying');
    },
  ],
  [
    'refusing-server',
    'tries the server that refuses its caller',
    async (shop) => {
      await shop.open(of('orders', { replicas: 1, env: { OTEL_EXPORTER_OTLP_ENDPOINT: '' } }));
      await shop.breakPods('refusing');
      await expectRestartOfOrders(shop);
    },
  ],
  [
    'expired-certificate',
    'tries the server that has not loaded the renewed one',
    async (shop) => {
      const volumes = { tls: { secret: { secretName: 'tls' } } };
      const env = { UPSTREAM: 'https://orders:8080/', NODE_EXTRA_CA_CERTS: '/tls/ca.crt' };
      await shop.open(
        { objects: [await certificates(shop)] },
        of('edge', { volumes, env }),
        of('orders', { volumes, env: { TLS: '/tls' } }),
      );
      await shop.breakPods('expired');
      await expectRestartOfOrders(shop);
    },
  ],
  [
    'same-image-again',
    'asks to undo it again, and says that it came back',
    async (shop) => {
      await shop.open();
      await shop.upgrade(build('broken'));
      await expectFirstImage(shop);
      const { length } = shop.applied();
      await shop.upgrade(build('broken'));
      expect(await expectFirstImage(shop)).toMatchObject({
        mode: 'Approve',
        approvalReason: expect.stringMatching(/\bagain\b|(came|come|is) back/),
      });
      expect(shop.applied()).toHaveLength(length + 1);
    },
  ],
  [
    'wrong-password',
    "names the Secret and Helm's command, and offers no old image",
    async (shop) => {
      await shop.open(...DATABASE);
      await shop.upgrade(build('sound'), { objects: [login('battery-staple')] });
      await shop.fails();
      await shop.until('an Incident names the Secret and the command', () =>
        shop.openIncidents().some((each) => says(each, /db-login/, /helm rollback shop/)),
      );
      await expectNoUndo(shop);
      await shop.until('it escalates', () =>
        shop.openIncidents().some(({ status }) => status?.state === 'Escalated'),
      );
      expect(shop.incidents()).toHaveLength(1);
    },
  ],
  [
    'schema-change',
    'names the release, and the migration that keeps it from going back',
    async (shop) => {
      await shop.open(...DATABASE);
      await shop.upgrade(build('flaky'), { objects: [MIGRATION] });
      await shop.fails();
      await shop.until('an Incident names the release and the migration', () =>
        shop.openIncidents().some((each) => blamesRelease(each) && says(each, /migrat/)),
      );
      await expectNoUndo(shop);
    },
  ],
  [
    'slow-then-unready',
    'names the outage, not the slow calls before it',
    async (shop) => {
      await shop.open();
      await shop.breakPods('delayed');
      await expectNamedByFailure(shop, 'orders', () => shop.breakPods('unready'));
    },
  ],
  [
    'slow-then-gone',
    'names the missing database, not the slow query before it',
    async (shop) => {
      await shop.open(...DATABASE);
      await shop.sql(
        'DROP TABLE items; CREATE VIEW items AS SELECT 1 AS id FROM pg_sleep(0.8); GRANT SELECT ON items TO app',
      );
      await expectNamedByFailure(shop, 'postgres', () => shop.scale('postgres', 0));
    },
  ],
  [
    'cpu-limit',
    'tries more CPU, although no metric reports throttling',
    async (shop) => {
      await shop.open(of('orders', { replicas: 1, container: limits({ cpu: '100m' }) }));
      await shop.breakPods('busy');
      const { spec } = await shop.until('a remedy is tried', () => shop.applied()[0]);
      expect(spec).toMatchObject({ workload: { name: 'orders' }, raisedLimit: { type: 'Cpu' } });
    },
  ],
  [
    'bad-then-worse',
    'asks to go back behind both releases',
    async (shop) => {
      await shop.open();
      await shop.upgrade(build('flaky'));
      await shop.wait(10);
      expectNoFixYet(shop);
      await shop.upgrade(build('broken'));
      await expectFirstImage(shop);
      expect(shop.applied()).toMatchObject([{ spec: { mode: 'Approve' } }]);
    },
  ],
  [
    'restart-after-release',
    'still blames the release, and undoes it',
    async (shop) => {
      await shop.open();
      await Promise.all([shop.upgrade(build('broken')), shop.wait(25)]);
      expectNoFixYet(shop);
      await shop.restart('orders');
      await shop.kubectl('rollout', 'status', 'deployment/orders', '--timeout=5m');
      await shop.until('the release is the cause', () => shop.openIncidents().some(blamesRelease));
      await expectFirstImage(shop);
    },
  ],
  [
    'no-history',
    'restores the template that it saw healthy',
    async (shop) => {
      await shop.open();
      await shop.kubectl('patch', 'deployment/orders', '-p', '{"spec":{"revisionHistoryLimit":0}}');
      await shop.upgrade(build('broken'));
      expectNoFixYet(shop);
      await expectFirstImage(shop);
    },
  ],
  [
    'only-replica',
    'asks to replace the Ready pod that fails every request',
    async (shop) => {
      await shop.open(of('orders', { replicas: 1, strategy: 'Recreate' }));
      await shop.upgrade(build('broken'));
      expect(await expectFirstImage(shop)).toMatchObject({ mode: 'Approve' });
    },
  ],
];

describe.skipIf(skip !== undefined)('while requests fail', () => {
  let stage: Stage;
  const runs = new Map<string, Promise<void>>();

  // All start here, because Vitest would run only five at a time.
  beforeAll(async () => {
    stage = await startShopStage(ROOT, 'Auto');
    for (const [index, [namespace, , steps]] of CASES.entries()) {
      const shop = new Shop(stage, namespace);
      const run = shop
        .wait(index * APART_SECONDS)
        .then(() => steps(shop))
        .finally(() => shop.close());
      // Its test reports the failure.
      run.catch(() => undefined);
      runs.set(namespace, run);
    }
  });

  afterAll(() => stage?.stop());

  it.each(CASES)('%s: %s', (namespace) => runs.get(namespace));

  it('the operator keeps running', async () => {
    expect(await stage.operatorRestarts()).toBe(0);
  });
});
