// SPDX-License-Identifier: Apache-2.0
// docs/howto/share-the-console.md, with its own commands and values: the image and the chart on a real node, two replicas
// each of the console and the operator, a real OpenID provider, a pod that really leaks, and Chromium at 390 px.
import { readFile } from 'node:fs/promises';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFailed, onTestFinished } from 'vitest';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { expectUsable, logInAs, openPhone } from '../cluster/console/shared-stage.ts';
import { podsOf, podsReady } from '../rig/operator/objects.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { type ConsoleStage, startConsoleStage, startLeak } from './console-stage.ts';
import { NAMESPACE } from './helm.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const ALICE = 'oidc:alice@example.com';
const APPROVE = { name: /^Approve/ };

const stops: (() => unknown)[] = [];
let stage: ConsoleStage;

const logs = (): Promise<string> =>
  stage.shell(
    `kubectl logs -n ${NAMESPACE} -l app.kubernetes.io/instance=homeostat --tail=-1 --prefix`,
  );

const openAs = async (name: string, url = stage.origin): Promise<Page> => {
  const { page, problems } = await openPhone(stage.browser, url);
  onTestFinished(async () => {
    await page.context().close();
    expect(problems).toEqual([]);
  });
  await logInAs(page, name);
  return page;
};

/** Runs the page's `helm upgrade` with these values. */
const upgrade = async (values: string): Promise<void> => {
  await stage.write('console.yaml', values);
  await stage.shell(/^helm .*/m.exec(stage.block('helm upgrade'))![0]);
  await stage.rolledOut();
};

/** Creates a namespace in which the group of Alice approves and Bob reads, and a leak there. */
const prepare = async (namespace: string) => {
  const grant = stage.block('create rolebinding').replace('-n shop', `-n ${namespace}`);
  await stage.shell(`kubectl create namespace ${namespace}\n${grant}
    kubectl create rolebinding bob -n ${namespace} --clusterrole=${NAMESPACE}-homeostat-viewer --user=oidc:bob@example.com`);
  return startLeak(stage.cluster, namespace);
};

const message = (what: string, pattern: RegExp): Promise<string> =>
  stage.cluster.waitFor(`a message ${what}`, () => {
    const sent = stage.slack.received.map(({ body }) => JSON.stringify(body));
    // A zero-width space keeps Slack from making a mention of a name.
    return pattern.exec(sent.join('\n').replaceAll('\u200b', ''))?.[0] ?? false;
  });

/** Reads a view so often that every replica answers. */
const expectHealth = async (page: Page, namespace: string): Promise<void> => {
  for (let round = 0; round < 12; round++)
    expect(
      await page.evaluate(
        `fetch('/api/overview?namespace=${namespace}').then((reply) => reply.json())`,
      ),
    ).toMatchObject({ missing: [], workloads: { value: { rows: [{ name: 'web' }] } } });
};

/** From the link to a healed pod. Returns the audit event of the approval. */
const heal = async (namespace: string) => {
  const { cluster, origin } = stage;
  const approvals = async () =>
    (await cluster.audit.read()).filter(
      ({ verb, objectRef: of }) =>
        verb === 'create' && of?.resource === 'healingapprovals' && of.namespace === namespace,
    );
  const leaking = await prepare(namespace);
  const link = await message(
    'links to a request',
    new RegExp(`${origin}/#/incidents/${namespace}/[\\w-]+\\?request=[\\w-]+`),
  );
  const reader = await openAs('bob', link);
  await reader.locator('.no-permission').waitFor();
  expect(await reader.getByRole('button', APPROVE).count()).toBe(0);
  await reader.close();
  const page = await openAs('alice', link);
  await page.getByRole('button', APPROVE).waitFor();
  await page.locator('figure.plot canvas').first().waitFor();
  await expectUsable(page, `pods-${namespace}-request`);
  await expectHealth(page, namespace);
  expect(await approvals()).toEqual([]);
  await page.getByRole('button', APPROVE).click();
  await page.getByRole('button', { name: 'Confirm approval' }).click();
  await page.locator('[data-request-state=approved]', { hasText: ALICE }).waitFor();
  await cluster.waitFor('the leaking pod is replaced', async () =>
    (await podsOf(cluster, namespace)).every(({ metadata }) => metadata.uid !== leaking.uid),
  );
  await podsReady(cluster, [namespace], 2);
  await message(
    'says who decided',
    new RegExp(`${namespace}/web.*${ALICE}|${ALICE}.*${namespace}/web`),
  );
  await expectUsable(page, `pods-${namespace}-healed`);
  const [event, ...more] = await approvals();
  expect([event?.responseStatus?.code, more]).toEqual([201, []]);
  return event;
};

describe.skipIf(skip !== undefined)('the shared console in pods', () => {
  beforeAll(async () => {
    stage = await startConsoleStage(stops);
  }, 25 * 60_000);

  afterAll(async () => {
    for (const stop of stops.toReversed()) await stop();
  });

  const step = (name: string, run: () => Promise<void>): void =>
    it(name, async () => {
      onTestFailed(async () => console.log(await logs()));
      await run();
    });

  step('is installed as the page says, in a namespace that enforces restricted', async () => {
    // This cluster has no Gateway API.
    const ingress = stage.block('className').replace(/^.*?console:\n/s, '');
    await stage.write('console.yaml', stage.block('clientID').replace(/ {2}httpRoute.*/, ingress));
    await stage.shell(stage.block('helm upgrade'));
    await stage.rolledOut();
    const ready = `kubectl get deployments -n ${NAMESPACE} -o jsonpath='{..readyReplicas}'`;
    expect(await stage.shell(ready)).toBe('2 2');
  });

  step("does not trust the provider's own CA until it is given", async () => {
    const { page } = await openPhone(stage.browser, stage.origin);
    await page.locator('[data-reason=ProviderUnavailable]').waitFor();
    await expectUsable(page, 'pods-unknown-ca');
    await page.context().close();
    await stage.write('ca.crt', await readFile(stage.provider.caFile, 'utf8'));
    await stage.shell(stage.block('caSecret'));
    await stage.rolledOut();
  });

  step('says so while the API server does not trust the provider', async () => {
    const page = await openAs('alice');
    await page.locator('[data-reason=NotAccepted]').waitFor();
    await expectUsable(page, 'pods-not-trusted');
  });

  step("heals a pod with the user's own token", async () => {
    await stage.trustProvider();
    const event = await heal('shop');
    expect(event?.user.username).toBe(ALICE);
    expect(event).not.toHaveProperty('impersonatedUser');
  });

  step('shows nothing to a user without a role', async () => {
    const page = await openAs('eve', await message('has a link', /https:[^"|>]*request=[\w-]+/));
    await page.getByText('Permission denied').first().waitFor();
    expect(await page.locator('body').textContent()).not.toContain('Memory leak');
  });

  step(
    'keeps a session, and the trust in the operator, when an upgrade replaces all pods',
    async () => {
      const page = await openAs('alice');
      await page.getByRole('heading', { name: 'Overview', level: 1 }).waitFor();
      await upgrade('logLevel: debug');
      await stage.cluster.waitFor('the health is back', () =>
        expectHealth(page, 'shop').then(
          () => true,
          () => false,
        ),
      );
      expect(page.url()).toContain(stage.origin);
    },
  );

  step('heals a pod with impersonation, and with the Secrets that Argo CD needs', async () => {
    const { pki, caFile } = stage.cluster;
    // As cert-manager would issue it.
    const tls = await pki.issue({
      name: 'queries',
      commonName: 'queries',
      addresses: [`*.${NAMESPACE}.svc`],
    });
    await stage.shell(`kubectl delete namespace shop --wait=false
      ${stage.block('homeostat-cookie')}
      kubectl create secret generic queries -n ${NAMESPACE} --from-file=ca.crt=${caFile} \
        --from-file=tls.crt=${tls.certFile} --from-file=tls.key=${tls.keyFile}`);
    await upgrade(`${stage.block('impersonation:')}
  cookie: { existingSecret: homeostat-cookie }
  queryTLS: { existingSecret: queries }`);
    const event = await heal('store');
    expect([event?.user.username, textAt(event, 'impersonatedUser', 'username')]).toEqual([
      `system:serviceaccount:${NAMESPACE}:homeostat-console`,
      ALICE,
    ]);
  });

  step('refuses a user who is not listed, and has logged no error and no token', async () => {
    await (await openAs('mallory')).locator('[data-reason=NotAccepted]').waitFor();
    const log = await logs();
    expect(log).not.toContain('"level":"error"');
    expect(stage.provider.grants.filter(({ idToken }) => log.includes(`${idToken}`))).toEqual([]);
  });
});
