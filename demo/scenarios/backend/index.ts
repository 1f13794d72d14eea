// SPDX-License-Identifier: Apache-2.0
import pg from 'pg';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { apply } from '../../../test/rig/operator/objects.ts';
import { runHomeostat } from '../../explore.ts';
import type { Narrator } from '../../narrator.ts';
import {
  actionsOf,
  conditionOf,
  list,
  onlyChanged,
  operatorWrites,
  serviceAddress,
  type WithConditions,
  wasVerified,
} from '../../observed.ts';
import { examplePolicy } from '../../policy.ts';
import type { Outcome, Scenario } from '../../scenario.ts';
import { SHORT_VERIFY } from '../../shop.ts';
import type { Stage } from '../../stage.ts';
import { LOGIN, NAMESPACE, setBackendStage } from './stage.ts';

const POLICY = 'forge';
/** A process that started just before a fault is a suspect itself, and has no log to compare with. */
export const CALM_MS = 80_000;
const OTHERS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
  WHERE usename = current_user AND application_name <> 'report'`;

const policy = examplePolicy(
  'scenarios/stuck-database.yaml',
  { name: POLICY, namespace: NAMESPACE },
  SHORT_VERIFY,
);

/** Only a restart of the database, or of this process, frees them. */
export const takeAllConnections = async (stage: Stage, sessions: pg.Client[]): Promise<void> => {
  const connection = {
    host: await serviceAddress(stage, NAMESPACE, 'postgres'),
    user: LOGIN.DB_USER,
    password: LOGIN.PASSWORD,
    database: LOGIN.DB_NAME,
    application_name: 'report',
  };
  await stage.cluster.waitFor('the report has all connections', async () => {
    try {
      for (;;) {
        const session = new pg.Client(connection);
        await session.on('error', () => undefined).connect();
        sessions.push(session);
      }
    } catch {
      return (await sessions[0]?.query(OTHERS))?.rowCount === 0;
    }
  });
};

const play = async (stage: Stage, sessions: pg.Client[], narrator: Narrator): Promise<Outcome> => {
  const { waitFor, audit } = stage.cluster;
  const url = `http://${await serviceAddress(stage, NAMESPACE, 'gitea')}:8080/owner`;
  const until = <Result>(what: string, check: () => Promise<Result | undefined | false>) =>
    narrator.progress('demo', () => `waits until ${what}`, waitFor(what, check));
  const incidents = () => list<Incident>(stage, NAMESPACE, 'incidents');
  const action = (what: string, isIt: (status: HealingAction['status']) => unknown) =>
    until(what, async () => {
      const [first] = await list<HealingAction>(stage, NAMESPACE, 'healingactions');
      if (first && isIt(first.status)) return first;
      const [{ status } = {}] = await incidents();
      throw new Error(JSON.stringify([status?.message, status?.diagnosis]));
    });
  await until('Gitea has run for a while', async () => {
    const [pod = {}] = await list<WithConditions>(stage, NAMESPACE, 'pods', 'gitea');
    const { status, lastTransitionTime } = Object(conditionOf(pod, 'Ready'));
    return status === 'True' && Date.now() - Date.parse(lastTransitionTime) > CALM_MS;
  });
  narrator.say('demo', 'starts a report that takes all connections of PostgreSQL, and frees none');
  await takeAllConnections(stage, sessions);
  const { metadata, spec, status } = await action(
    'a request awaits approval',
    (each) => each?.phase === 'AwaitingApproval',
  );
  const { cause, check } = (await incidents())[0]?.status?.diagnosis ?? {};
  narrator.say('homeostat', `offers a restart: ${status?.message}`);
  const unapproved = operatorWrites(await audit.read(), NAMESPACE);
  narrator.say('demo', `runs homeostat approve ${metadata.name}`);
  narrator.list(
    (await runHomeostat(stage, ['approve', metadata.name, '-n', NAMESPACE])).split('\n'),
  );
  const compared = await action(
    'the restart has a result',
    (each) => each?.trial?.verdict ?? each?.finishedAt,
  );
  narrator.say('homeostat', compared.status?.trial?.summary ?? compared.status?.message ?? '');
  await action('the recovery is verified', (each) => each?.finishedAt);
  const page = await fetch(url).catch(() => undefined);
  return {
    checks: [
      {
        claim: 'Homeostat named the database and its error',
        hasPassed: cause?.name === 'postgres' && cause.errorClass === 'TooManyConnections',
        detail: `${cause?.name}: ${cause?.errorClass}, by the check ${check}`,
      },
      {
        claim: 'nothing was changed before the approval',
        hasPassed: unapproved.length === 0,
        detail: `audit log: ${unapproved.length} writes`,
      },
      onlyChanged(operatorWrites(await audit.read(), NAMESPACE), 'pods/postgres-0'),
      {
        claim: 'Gitea serves again, and has its data',
        hasPassed: page?.status === 200,
        detail: `the page of its user has the status ${page?.status}`,
      },
      wasVerified((await actionsOf(stage, NAMESPACE, POLICY))[0]),
    ],
    query: ['explain', `incident/${spec.incidentRef.name}`, '-n', NAMESPACE],
  };
};

/** The symptom is in one workload, and the fix in another. */
export const backend: Scenario = {
  title: 'A stuck database',
  introduction:
    'Gitea keeps its data in PostgreSQL, whose address is in a Secret. Neither sends traces or metrics. When a report leaks connections, PostgreSQL stays Ready, and Gitea goes down.',
  namespace: NAMESPACE,
  policy,
  policyNote:
    'This is examples/scenarios/stuck-database.yaml in mode Auto, where the restart of a backend still asks. `verify` is shortened from minutes to seconds.',
  startCluster: setBackendStage,
  prepare: async (stage) => {
    await apply(stage.cluster, [policy]);
    const sessions: pg.Client[] = [];
    return {
      play: (narrator) => play(stage, sessions, narrator),
      stop: () => {
        for (const each of sessions) void each.end().catch(() => undefined);
      },
    };
  },
};
