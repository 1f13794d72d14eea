// SPDX-License-Identifier: Apache-2.0
// A revert in the shared console with impersonation: who sees its values, and who may approve it.
import { expect, it, onTestFinished } from 'vitest';
import { IS_LONG } from '../../length.ts';
import { apply, fastPolicy, webDeployment } from '../../rig/operator/objects.ts';
import { BANK, expectUsable, logInAs, startSharedStage } from './shared-stage.ts';

const settings = (password: string, app: string) => {
  const common = { apiVersion: 'v1', metadata: { namespace: BANK, name: 'web' } };
  return [
    {
      ...common,
      kind: 'ConfigMap',
      data: { 'app.yaml': `user: <b>web</b>\npassword: ${password}\n` },
    },
    { ...common, kind: 'Service', spec: { selector: { app }, ports: [{ port: 80 }] } },
  ];
};

it("lets only a user whose group may edit the objects see a revert's values and approve it", async () => {
  const stops: (() => unknown)[] = [];
  onTestFinished(async () => {
    for (const stop of stops.toReversed()) await stop();
  });
  const stage = await startSharedStage('impersonation', stops, true);
  const { cluster } = stage;
  const kubectl = async (command: string) =>
    (await cluster.kubectl([...command.split(' '), '-n', BANK])).stdout;
  const web = webDeployment(BANK);
  Object.assign(web.spec.template.spec.containers[0]!, {
    envFrom: [{ configMapRef: { name: 'web' } }],
  });
  const policy = fastPolicy(BANK, {
    triggers: [{ name: 'down', unavailable: { after: '10s' } }],
    actions: [{ name: 'undo', revert: { healthyFor: '6s' } }],
  });
  await apply(cluster, [...settings('hunter2', 'web'), web, policy]);
  await kubectl(
    'create role edit --verb=get,list,watch,create,patch --resource=configmaps,services,incidents,healingactions,healingapprovals,replicaholds,quorumgroups',
  );
  await kubectl('create rolebinding edit --role=edit --group=on-call');
  await cluster.waitFor(
    'the healthy versions of these and of the ledger were read',
    () =>
      stage.operator.log().filter(({ message }) => message === 'a healthy version was read')
        .length >= 4,
  );
  await apply(cluster, settings('hunter3', 'wbe'));

  const [alice, eve] = [await stage.visitor('alice'), await stage.visitor('eve')];
  const rowOf = (visitor: typeof eve) =>
    cluster.waitFor('the revert is pending', async () => {
      const row = (await visitor.view('approvals', { namespace: BANK })).pending.value?.rows[0];
      return row?.difference?.value ? row : false;
    });
  const { request, difference } = await rowOf(alice);
  expect(difference?.value?.flatMap(({ lines }) => lines)).toEqual(
    expect.arrayContaining(['-    password: hunter3', '+    password: hunter2', '+    app: web']),
  );
  expect(JSON.stringify(await rowOf(eve))).not.toContain('hunter');
  if (IS_LONG) {
    const { page, problems } = await stage.phone(`${stage.origin}/#/approvals?namespace=${BANK}`);
    await logInAs(page, 'alice');
    await page.getByText('Show the values').click();
    await page.locator('.difference').getByText('<b>web</b>').waitFor();
    await expectUsable(page, 'revert');
    expect(problems).toEqual([]);
  }
  const approve = async (visitor: typeof eve) =>
    JSON.parse((await visitor.post('/api/decide', { request, decision: 'Approve' })).body);
  expect(await approve(eve)).toMatchObject({
    outcome: 'refused',
    message: expect.stringContaining('may not patch'),
  });
  await approve(alice);
  await cluster.waitFor('the ConfigMap is restored', async () =>
    (await kubectl('get cm/web -o=jsonpath={.data}')).includes('hunter2'),
  );
});
