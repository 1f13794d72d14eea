// SPDX-License-Identifier: Apache-2.0
import { apply } from '../../../test/rig/operator/objects.ts';
import type { Narrator } from '../../narrator.ts';
import { actionsOf, operatorWrites, podsOf, wasVerified } from '../../observed.ts';
import { examplePolicy } from '../../policy.ts';
import type { Outcome, Scenario } from '../../scenario.ts';
import { followRule, VERIFY } from './follow.ts';
import { BACKLOG, RUNBOOK_URL } from './monitoring.ts';
import { type RuleStage, setRuleStage } from './stage.ts';
import { NAMESPACE, named } from './workloads.ts';

const POLICY = 'stuck-consumer';

const policy = examplePolicy(`rules/${POLICY}.yaml`, named(POLICY), {
  mode: 'Approve',
  verify: VERIFY,
});

const play = async (stage: RuleStage, narrator: Narrator): Promise<Outcome> => {
  const { sql } = stage.database;
  const backlog = async (): Promise<number> => (await sql(BACKLOG))[0].messages;
  const pods = async () => (await podsOf(stage, NAMESPACE, 'consumer')).map(({ name }) => name);
  const old = await pods();
  const { asked, approve, ended } = followRule(stage, POLICY, narrator);
  narrator.say('demo', 'ends the connections of both consumers, as a failover would');
  await sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'consumer'");
  await narrator.progress('demo', () => 'waits for the alert', asked());
  const before = await backlog();
  const unapproved = operatorWrites(await stage.cluster.audit.read(), NAMESPACE).filter(
    ({ objectRef }) => objectRef?.resource !== 'jobs',
  );
  await approve();
  const waiting = () => 'waits until the alert has been over for 90 s';
  const { actions, incident } = await narrator.progress('demo', waiting, ended());
  const [after, now] = [await backlog(), await pods()];
  return {
    checks: [
      {
        claim: 'no pod was changed before the approval',
        hasPassed: unapproved.length === 0,
        detail: `audit log: ${unapproved.length} writes`,
      },
      {
        claim: 'one approval replaced both pods',
        hasPassed:
          actions.length === 1 && now.length === 2 && !now.some((name) => old.includes(name)),
        detail: `requests: ${actions.length}, pods: ${now.join(', ')}`,
      },
      {
        claim: 'the queue is consumed again',
        hasPassed: after < before,
        detail: `${before} messages waited, now ${after}`,
      },
      {
        claim: "the Incident links the alert's runbook",
        hasPassed: incident.status?.runbookUrl === RUNBOOK_URL,
        detail: incident.status?.runbookUrl ?? 'no link',
      },
      wasVerified((await actionsOf(stage, NAMESPACE, POLICY))[0]),
    ],
    query: ['explain', `incident/${incident.metadata.name}`, '-n', NAMESPACE],
  };
};

/** Only the team's own alert shows the fault, and its own rule names the remedy. */
export const rule: Scenario<RuleStage> = {
  title: 'A rule of your own',
  introduction:
    'Two pods consume a queue in PostgreSQL. When they lose their connections, they stay Ready and do nothing. Prometheus sees the queue grow, and sends the alert ConsumerStuck to Alertmanager.',
  namespace: NAMESPACE,
  policy,
  policyNote: `This is examples/rules/${POLICY}.yaml, with \`verify\` shortened from ten minutes to one.`,
  startCluster: setRuleStage,
  prepare: async (stage) => {
    await apply(stage.cluster, [policy]);
    return { play: (narrator) => play(stage, narrator), stop: () => undefined };
  },
};
