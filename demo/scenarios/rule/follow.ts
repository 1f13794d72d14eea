// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { runHomeostat } from '../../explore.ts';
import type { Narrator } from '../../narrator.ts';
import { list } from '../../observed.ts';
import type { Stage } from '../../stage.ts';
import { NAMESPACE } from './workloads.ts';

/** The default window is ten minutes. */
export const VERIFY = { initialDelay: '5s', window: '1m', interval: '5s' };

/** Narrates what the rule of a policy does, until its Incident has ended. */
export const followRule = (stage: Stage, policy: string, narrator: Narrator) => {
  const own = async <Item extends HealingAction | Incident>(
    plural: 'healingactions' | 'incidents',
  ) =>
    (await list<Item>(stage, NAMESPACE, plural)).filter(
      ({ spec }) => spec.policyRef?.name === policy,
    );
  let said = '';
  const until = (what: string, holds: (action: HealingAction, incident: Incident) => unknown) =>
    stage.cluster.waitFor(`${policy}: ${what}`, async () => {
      const incidents = await own<Incident>('incidents');
      const actions = await own<HealingAction>('healingactions');
      const [[incident], [action]] = [incidents, actions];
      const { state, reason = '', message } = incident?.status ?? {};
      if (reason !== said) narrator.sayOnce('homeostat', `${policy} is ${state}: ${message}`);
      said = reason;
      if (!action || !incident || !holds(action, incident))
        throw new Error(message ?? 'there is no Incident');
      return { action, actions, incident, incidents };
    });
  const asked = () =>
    until('an action awaits approval', ({ status }) => status?.phase === 'AwaitingApproval');
  return {
    asked,
    approve: async () => {
      const { name } = (await asked()).action.metadata;
      narrator.say('demo', `runs homeostat approve ${name}`);
      narrator.list((await runHomeostat(stage, ['approve', name, '-n', NAMESPACE])).split('\n'));
    },
    ended: async () => {
      await until('the action has begun', ({ status }) => status?.actedAt ?? status?.finishedAt);
      return until(
        'the Incident has ended',
        ({ status }, incident) =>
          status?.finishedAt && (status.phase !== 'Succeeded' || incident.status?.closedAt),
      );
    },
  };
};
