// SPDX-License-Identifier: Apache-2.0
import type { Incident } from '../../src/api/incident.ts';
import { BAD_SETTING } from '../../test/rig/cascade/faults.ts';
import type { Shop } from '../../test/rig/cascade/shop.ts';
import { runHomeostat } from '../explore.ts';
import type { Narrator } from '../narrator.ts';
import { actionsOf, hasEnded, list, operatorWrites, wasVerified } from '../observed.ts';
import { examplePolicy } from '../policy.ts';
import type { Outcome, Scenario } from '../scenario.ts';
import {
  learnBaseline,
  NAMESPACE,
  POLICY,
  recovered,
  SHOP,
  SHORT_VERIFY,
  startShop,
  traffic,
} from '../shop.ts';
import { type Stage, setStage } from '../stage.ts';

const { root } = BAD_SETTING;

const policy = examplePolicy(
  'scenarios/bad-setting.yaml',
  { name: POLICY, namespace: NAMESPACE },
  { ...SHORT_VERIFY, actions: [{ name: 'undo', revert: { healthyFor: '20s' } }] },
);

const play = async (stage: Stage, shop: Shop, narrator: Narrator): Promise<Outcome> => {
  const { waitFor, audit } = stage.cluster;
  const watch = <Result>(work: Promise<Result>) =>
    narrator.progress('app', () => traffic(shop), work);
  const incidents = () => list<Incident>(stage, NAMESPACE, 'incidents');
  const actions = () => actionsOf(stage, NAMESPACE, POLICY);
  const settings = () => shop.kubectl('get', `configmap/${root}`, '-o=jsonpath={.data}');
  await learnBaseline(stage, shop, narrator);
  const [before, earlierAnswers] = [await settings(), shop.answers.length];
  narrator.say('demo', `edits the ConfigMap ${root}, and restarts its Deployment`);
  await BAD_SETTING.begin(shop);
  await shop.kubectl('rollout', 'restart', `deployment/${root}`);
  const { metadata, status } = await watch(
    waitFor('a revert awaits approval', async () =>
      (await actions()).find((each) => each.status?.phase === 'AwaitingApproval'),
    ),
  );
  narrator.say('homeostat', `offers a revert: ${status?.message}`);
  const [incident] = await incidents();
  const suspects = (incident?.status?.changes ?? []).flatMap(({ suspect, kind, name }) =>
    suspect ? `${kind} ${name}` : [],
  );
  const unapproved = operatorWrites(await audit.read(), NAMESPACE);
  narrator.say('demo', `runs homeostat approve ${metadata.name}`);
  narrator.list(
    (await runHomeostat(stage, ['approve', metadata.name, '-n', NAMESPACE])).split('\n'),
  );
  await watch(
    waitFor(
      'the Incident is closed',
      async () =>
        (await actions()).every(hasEnded) &&
        (await incidents()).every((each) => each.status?.closedAt),
    ),
  );
  const after = await settings();
  return {
    checks: [
      {
        claim: 'the Incident names the changed object',
        hasPassed: suspects.join() === `ConfigMap ${root}`,
        detail: suspects.join(', ') || 'none',
      },
      {
        claim: 'nothing was changed before the approval',
        hasPassed: unapproved.length === 0,
        detail: `audit log: ${unapproved.length} writes`,
      },
      { claim: 'the ConfigMap has its previous data', hasPassed: after === before, detail: after },
      recovered(shop.answers.slice(earlierAnswers)),
      wasVerified((await actions())[0]),
    ],
    query: ['explain', `incident/${incident?.metadata.name}`, '-n', NAMESPACE],
  };
};

/** An edit of a ConfigMap is named, and undone after one approval. */
export const config: Scenario = {
  title: 'A bad setting',
  introduction: `${SHOP} After an edit of its ConfigMap, ${root} fails four requests in ten. A rollback would not help, since the previous pods would read the same setting.`,
  namespace: NAMESPACE,
  policy,
  policyNote:
    'This is examples/scenarios/bad-setting.yaml in mode Auto, where a revert still asks. `healthyFor` and `verify` are shortened from minutes to seconds.',
  startCluster: (options) => setStage({ ...options, canRevert: true }),
  prepare: async (stage) => {
    const { shop, stop } = await startShop(stage, policy, { hasSettingsInEnv: true });
    return { play: (narrator) => play(stage, shop, narrator), stop };
  },
};
