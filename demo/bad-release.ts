// SPDX-License-Identifier: Apache-2.0
// What the scenarios `rollout` and `cascade` share: the shop gets a bad release, which is to be rolled back.
import { isDeepStrictEqual } from 'node:util';
import type { Incident } from '../src/api/incident.ts';
import type { Fault } from '../test/rig/cascade/faults.ts';
import type { Shop } from '../test/rig/cascade/shop.ts';
import type { AuditEvent } from '../test/rig/control-plane/audit.ts';
import type { Check } from './check.ts';
import type { Narrator } from './narrator.ts';
import {
  actionsOf,
  hasEnded,
  list,
  type ObservedAction,
  onlyChanged,
  operatorWrites,
  read,
  sentAt,
  wasVerified,
} from './observed.ts';
import { examplePolicy } from './policy.ts';
import type { Outcome, Scenario } from './scenario.ts';
import {
  learnBaseline,
  NAMESPACE,
  POLICY,
  recovered,
  SHOP,
  SHORT_VERIFY,
  startShop,
  traffic,
} from './shop.ts';
import { type Stage, setStage } from './stage.ts';

/** One bad release. */
interface Release {
  readonly title: string;
  readonly story: string;
  /** Path of the policy in `examples/`. */
  readonly example: string;
  readonly fault: Fault;
  /** The services that fail because of it, nearest first. */
  readonly affected: readonly string[];
}

/** What was observed from the release on. */
export interface ReleaseFacts {
  readonly incidents: readonly Pick<Incident, 'status'>[];
  readonly actions: readonly ObservedAction[];
  /** Whether the pod template is what it was before the release. */
  readonly isTemplateRestored: boolean;
  /** The HTTP status of each request; 0: no answer. */
  readonly answers: readonly number[];
  readonly audit: readonly AuditEvent[];
}

/** Checks that the release of `root` was found and undone, and nothing else was touched. */
export const releaseChecks = (
  root: string,
  affected: readonly string[],
  { incidents, actions, isTemplateRestored, answers, audit }: ReleaseFacts,
): readonly Check[] => {
  const { cause, doubt, chain = [] } = incidents[0]?.status?.diagnosis ?? {};
  const names = chain.map(({ name }) => name);
  return [
    {
      claim: 'one Incident names the root cause',
      hasPassed:
        incidents.length === 1 &&
        cause?.name === root &&
        cause.kind === 'Rollout' &&
        doubt === undefined,
      detail: `Incidents: ${incidents.length}; cause: ${cause ? `${cause.name} (${cause.kind})` : 'none'}`,
    },
    {
      claim: 'it lists the affected services',
      hasPassed: isDeepStrictEqual(names, affected),
      detail: names.join(', ') || 'none',
    },
    {
      claim: `${root} was rolled back`,
      hasPassed: isTemplateRestored,
      detail: `its pod template ${isTemplateRestored ? 'equals' : 'differs from'} the one before the release`,
    },
    onlyChanged(operatorWrites(audit, NAMESPACE), `deployments/${root}`),
    recovered(answers),
    wasVerified(actions[0]),
  ];
};

const narrateIncident = ({ status }: Incident, narrator: Narrator): void => {
  const { cause, doubt, chain = [] } = status?.diagnosis ?? {};
  if (cause === undefined) return;
  if (doubt !== undefined) {
    narrator.sayOnce('homeostat', `suspects ${cause.name}, but is not sure enough to act`);
    return;
  }
  const what = cause.kind === 'Rollout' ? `the rollout of ${cause.name}` : cause.name;
  narrator.sayOnce('homeostat', `opens an Incident: the traces point to ${what} as the root cause`);
  if (chain.length > 0) {
    const names = chain.map(({ name }) => name).join(', ');
    narrator.sayOnce('homeostat', `takes no action on services that only suffer from it: ${names}`);
  }
};

const narrateAction = (action: ObservedAction, narrator: Narrator): void => {
  const { name } = action.spec.workload;
  if (sentAt(action, 0) === undefined) return;
  const what = 'rollback' in action.spec.action ? `rolls back ${name}` : `restarts ${name}`;
  narrator.sayOnce('homeostat', `${what}, and watches whether that helps`);
  if (action.status?.phase === 'Succeeded') {
    narrator.sayOnce('homeostat', `confirms that ${name} has recovered`);
  }
};

const play = async (
  stage: Stage,
  shop: Shop,
  { fault, affected }: Release,
  narrator: Narrator,
): Promise<Outcome> => {
  const { waitFor, audit } = stage.cluster;
  const template = async () =>
    (await read<{ spec: { template: object } }>(stage, NAMESPACE, 'deployments', fault.root)).spec
      .template;
  await learnBaseline(stage, shop, narrator);
  const [before, earlierWrites] = [await template(), (await audit.read()).length];
  const earlierAnswers = shop.answers.length;
  narrator.say('demo', `deploys the bad release of ${fault.root}`);
  await fault.begin(shop);
  const over = waitFor('the Incident is closed', async () => {
    const all = await list<Incident>(stage, NAMESPACE, 'incidents');
    const incidents = all.filter(({ spec }) => spec.policyRef.name === POLICY);
    const actions = await actionsOf(stage, NAMESPACE, POLICY);
    for (const incident of incidents) narrateIncident(incident, narrator);
    for (const action of actions) narrateAction(action, narrator);
    const isClosed = incidents.length > 0 && incidents.every(({ status }) => status?.closedAt);
    return isClosed && actions.every(hasEnded) && { incidents, actions };
  });
  const { incidents, actions } = await narrator.progress('app', () => traffic(shop), over);
  const checks = releaseChecks(fault.root, affected, {
    incidents,
    actions,
    answers: shop.answers.slice(earlierAnswers),
    isTemplateRestored: isDeepStrictEqual(await template(), before),
    audit: (await audit.read()).slice(earlierWrites),
  });
  return { checks, query: ['explain', `incident/${incidents[0]?.metadata.name}`, '-n', NAMESPACE] };
};

/** Makes the scenario of one bad release. */
export const badRelease = (release: Release): Scenario => {
  const policy = examplePolicy(
    release.example,
    { name: POLICY, namespace: NAMESPACE },
    SHORT_VERIFY,
  );
  return {
    title: release.title,
    introduction: `${SHOP} ${release.story}`,
    namespace: NAMESPACE,
    policy,
    policyNote: `This is examples/${release.example} in mode Auto. \`verify\` is added so that the fix is watched for 45 seconds, not ten minutes.`,
    startCluster: setStage,
    prepare: async (stage) => {
      const { shop, stop } = await startShop(stage, policy);
      return { play: (narrator) => play(stage, shop, release, narrator), stop };
    },
  };
};
