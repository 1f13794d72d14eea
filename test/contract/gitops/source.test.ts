// SPDX-License-Identifier: Apache-2.0
// What an Incident says about a release from Git, without access to a Git host, and where that is shown.
import { describe, expect, it } from 'vitest';
import { sourceView } from '../../../src/console/views/incident.ts';
import { slack } from '../../../src/control/notifications/formats/slack.ts';
import type { Notification } from '../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { GitHistory } from '../../model/git-history.ts';
import { GitOpsWorld } from '../../model/gitops-world.ts';
import { SourceWorld } from '../../model/source-world.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';

const SECRET = 'hunter2';

/** The administrator has listed the repository for another namespace only. */
const begin = (rollback: object = {}) => {
  const entry = { url: 'http://127.0.0.1/shop/deploy', provider: 'Gitea', token: 'never-sent' };
  const world = new SourceWorld(new GitHistory().asRepository(entry), {
    actions: [{ name: 'back', rollback }],
  });
  world.list({ namespaces: ['other'] });
  const previous = { namespace: 'shop', name: 'stock-5d9c7b' };
  world.server.update({ group: 'apps', resource: 'replicasets' }, previous, ({ spec }) => {
    spec.template.spec.containers[0].env = [{ name: 'PASSWORD', value: SECRET }];
  });
  const sent: Notification[] = [];
  world.notifier = {
    receivers: async () =>
      parseReceivers('receivers: [{name: a, webhook: {url: "http://127.0.0.1"}}]'),
    post: async ({ body }) => {
      sent.push(body as Notification);
      return { kind: 'taken', body: '' };
    },
  };
  world.restart();
  return { world, sent };
};

const fix = ({ incident, server }: SourceWorld, ...more: readonly string[]) =>
  say(
    new CannedTransport([
      { in: 'incidents', object: { ...incident } },
      ...server
        .all({ group: 'apps', resource: 'replicasets' })
        .map((each) => ({ in: 'replicasets', object: { ...each } })),
    ]),
    ['fix', `incident/${incident.metadata.name}`, '-n', 'shop', ...more],
  );

describe('the source of a bad release', () => {
  it('is in the Incident, the notification, the console and `fix`', async () => {
    const { world, sent } = begin();
    const { good, bad } = await world.release();
    await world.run(40);
    const revert = `git diff-tree -p --binary ${bad} ${good} -- 'apps/shop' | git apply --3way && git commit -m 'Revert the release ${bad.slice(0, 12)}'`;
    const application = { kind: 'Kustomization', namespace: 'flux-system', name: 'shop' };
    const expected = { application, branch: 'main', goodRevision: good, badRevision: bad, revert };
    expect(world.incident.status).toMatchObject({ reason: 'OwnedByGit', source: expected });
    expect(sent).toMatchObject([{ source: expected, text: expect.stringContaining(revert) }]);
    expect(JSON.stringify(sent)).not.toContain(SECRET);
    expect(slack.post(sent[0]!, { url: '' }, '', 0).body).toMatchObject({
      text: expect.stringContaining(`\`${revert.replaceAll('&', '&amp;')}\``),
    });
    expect(sourceView(world.source!).command).toBe(revert);
    expect((await fix(world)).out.split('\n')).toContain(`  ${revert}`);
    expect(JSON.parse((await fix(world, '-o', 'json')).out)).toEqual({
      ...world.source,
      patch: expect.stringContaining(SECRET),
    });
    expect(JSON.stringify(world.incident)).not.toContain(SECRET);
    // Nothing is read again while nothing changes.
    const reads = () =>
      world.server.audit.filter(({ request }) => request.group.includes('fluxcd'));
    expect(reads()).toHaveLength(2);
  });

  it('is the patch if the application does not list the workload, and reveals nothing of it', async () => {
    const { world, sent } = begin({ pullRequest: true });
    await world.release();
    world.editKustomization(({ status }) => {
      status.inventory.entries = [{ id: 'other_stock_apps_Deployment' }];
    });
    await world.run(40);
    expect(Object.keys(world.source!).sort()).toEqual([
      'changes',
      'goodTemplateHash',
      'missing',
      'pullRequest',
      'templateHash',
    ]);
    expect(world.source?.pullRequest).toMatchObject({
      state: 'NotOpened',
      message: world.source?.missing,
    });
    const { patch } = JSON.parse((await fix(world, '-o', 'json')).out);
    expect(JSON.parse(patch)).toContainEqual({
      op: 'replace',
      path: '/spec/template/spec/containers/0/image',
      value: 'shop:5d9c7b',
    });
    expect((await fix(world)).out).toContain(`--type json -p '${patch}'`);
    expect(JSON.stringify(sent)).toContain('from shop:77aa01 to shop:5d9c7b');
    expect(JSON.stringify(sent)).not.toContain(SECRET);
  });

  it('is the patch, with the reason, if the application deploys to other namespaces too', async () => {
    const { world, sent } = begin();
    world.editKustomization(({ status }) =>
      status.inventory.entries.push({ id: 'billing_ledger_apps_Deployment' }),
    );
    const { bad } = await world.release();
    await world.run(40);
    expect([world.source?.badRevision, world.source?.revert]).toEqual([bad, undefined]);
    const [advice = 'none'] = sourceView(world.source!).advice;
    for (const text of [JSON.stringify(sent), (await fix(world)).out.replaceAll('\n', ' ')])
      expect(text).toContain(advice);
    expect(JSON.stringify(world.source)).not.toContain('billing');
  });

  it('is completed when the application lists the workload later', async () => {
    const { world } = begin({ pullRequest: true });
    const { bad } = await world.release();
    const rename = (id: string) =>
      world.editKustomization(({ status }) => Object.assign(status.inventory.entries[0], { id }));
    rename('other');
    await world.run(12);
    rename('shop_stock_apps_Deployment');
    await world.run(8);
    expect(world.source).toMatchObject({ badRevision: bad, pullRequest: { state: 'Pending' } });
    expect(world.events).toHaveLength(1);
  });

  it('gets its pull request from the control loop', async () => {
    const world = new GitOpsWorld('Application', { git: 'Advise', pullRequest: true });
    await world.release('stock');
    await world.until(() => world.state.incidents()[0]?.status?.source?.pullRequest !== undefined);
    expect(world.state.incidents()[0]?.status?.source).toMatchObject({
      application: { kind: 'Application' },
      patch: expect.stringContaining('shop:5d9c7b'),
      pullRequest: { state: 'Pending' },
    });
  });

  it('is found after the rollback too', async () => {
    const { world } = begin({ git: 'Override' });
    const { good, bad } = await world.release();
    await world.pass(10);
    await world.run(1);
    expect(world.source).toMatchObject({
      goodRevision: good,
      badRevision: bad,
      templateHash: '77aa01',
    });
  });

  it('is absent for a workload that Git does not deploy', async () => {
    const { world } = begin({ within: '1s' });
    world.editStock(({ metadata }) => Object.assign(metadata, { managedFields: [], labels: {} }));
    await world.release();
    await world.run(6);
    expect([world.source, (await fix(world)).code]).toEqual([undefined, 1]);
  });
});
