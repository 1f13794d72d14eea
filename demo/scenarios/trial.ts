// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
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

const CLIENT = 'orders';

const policy = examplePolicy(
  'scenarios/rotated-password.yaml',
  { name: POLICY, namespace: NAMESPACE },
  SHORT_VERIFY,
);

const play = async (stage: Stage, shop: Shop, narrator: Narrator): Promise<Outcome> => {
  const { waitFor, audit } = stage.cluster;
  const watch = <Result>(work: Promise<Result>) =>
    narrator.progress('app', () => traffic(shop), work);
  const incidents = () => list<Incident>(stage, NAMESPACE, 'incidents');
  const actions = () => list<HealingAction>(stage, NAMESPACE, 'healingactions');
  const first = (what: string, isIt: (status: HealingAction['status']) => unknown) =>
    watch(waitFor(what, async () => (await actions()).find(({ status }) => isIt(status))));
  await learnBaseline(stage, shop, narrator);
  const earlierAnswers = shop.answers.length;
  narrator.say(
    'demo',
    `rotates the password of inventory and updates the Secret, but restarts no pod of ${CLIENT}`,
  );
  await shop.rotatePassword('second');
  const { metadata, spec, status } = await first(
    'a trial awaits approval',
    (each) => each?.phase === 'AwaitingApproval',
  );
  narrator.say('homeostat', `offers a trial: ${status?.message}`);
  const unapproved = operatorWrites(await audit.read(), NAMESPACE);
  narrator.say('demo', `runs homeostat approve ${metadata.name}`);
  narrator.list(
    (await runHomeostat(stage, ['approve', metadata.name, '-n', NAMESPACE])).split('\n'),
  );
  const compared = await first(
    'the trial has a verdict',
    (each) => each?.trial?.verdict ?? each?.finishedAt,
  );
  const { verdict, summary = compared.status?.message ?? '' } = compared.status?.trial ?? {};
  narrator.say('homeostat', summary);
  await watch(
    waitFor(
      'the Incident is closed',
      async () =>
        (await actionsOf(stage, NAMESPACE, POLICY)).every(hasEnded) &&
        (verdict !== 'Better' || (await incidents()).every((each) => each.status?.closedAt)),
    ),
  );
  const all = await actions();
  const replaced = all[0]?.status?.trial?.completed;
  return {
    checks: [
      {
        claim: 'nothing was changed before the approval',
        hasPassed: unapproved.length === 0,
        detail: `audit log: ${unapproved.length} writes`,
      },
      {
        claim: `one new pod of ${CLIENT} did better`,
        hasPassed: verdict === 'Better' && spec.workload.name === CLIENT,
        detail: summary,
      },
      {
        claim: 'one approval replaced both pods',
        hasPassed: all.length === 1 && replaced === 2,
        detail: `requests: ${all.length}, pods: ${replaced}`,
      },
      recovered(shop.answers.slice(earlierAnswers)),
      wasVerified((await actionsOf(stage, NAMESPACE, POLICY))[0]),
    ],
    query: ['explain', `incident/${spec.incidentRef.name}`, '-n', NAMESPACE],
  };
};

/** Nothing was deployed, so a restart is tried on one pod, and kept because it helps. */
export const trial: Scenario = {
  title: 'A rotated password',
  introduction: `${SHOP} The two pods of ${CLIENT} read the password for inventory when they start. After it is rotated, both fail, and there is no release to roll back.`,
  namespace: NAMESPACE,
  policy,
  policyNote:
    'This is examples/scenarios/rotated-password.yaml in mode Auto, where a trial still asks. `verify` is shortened from minutes to seconds.',
  startCluster: setStage,
  prepare: async (stage) => {
    const { shop, stop } = await startShop(stage, policy, { hasLogin: true });
    return { play: (narrator) => play(stage, shop, narrator), stop };
  },
};
