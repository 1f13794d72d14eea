// SPDX-License-Identifier: Apache-2.0
/**
 * What happens to a released policy or invariant, and what a user then sees. A result has no times and no messages. This file
 * also runs against released code, so it uses only what the models of those releases have.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { ModelApiServer, ModelObject } from '../../../../src/offline/simulate/api-server.ts';
import type { Checkout } from './checkout.ts';

/** The `spec` of a policy or an InvariantSpec without its targets, for which each model has its own; or whole objects. */
export type Input = ModelObject['spec'];
type Situation = (checkout: Checkout, input: Input) => Promise<string>;

const MIB = 2 ** 20;
/** In place of the short times of the models' own policies. */
const DEFAULTS = { mode: undefined, safety: undefined, verify: undefined };

const all = (server: ModelApiServer, resource: string) =>
  server.all({ group: 'homeostat.dev', resource });

const listed = (texts: readonly unknown[]): string => [...new Set(texts)].join(', ') || 'nothing';

/** Whether the first action has ended, or waits for a user. */
const isDecided = (server: ModelApiServer): boolean => {
  const status = all(server, 'healingactions')[0]?.status;
  return status?.finishedAt !== undefined || status?.phase === 'AwaitingApproval';
};

const decisionIn = (server: ModelApiServer): string => {
  const [[action], [incident]] = [all(server, 'healingactions'), all(server, 'incidents')];
  if (action !== undefined) return `${Object.keys(action.spec.action)} is ${action.status?.phase}`;
  return incident === undefined ? 'no Incident' : `no action: ${incident.status?.reason}`;
};

/** As a kubelet does that can resize pods. */
const grantLimits = (server: ModelApiServer, pods: readonly ModelObject[]): void => {
  for (const { metadata } of pods)
    server.update({ group: '', resource: 'pods' }, metadata, ({ spec, status }) => {
      for (const each of status.containerStatuses ?? [])
        each.resources = spec.containers[0].resources;
    });
};

const leak: Situation = async ({ LoopWorld }, spec) => {
  // A coarse resolution needs a slow leak.
  const stepMs = JSON.stringify(spec).includes('"resolution":"5m"') ? 60_000 : 10_000;
  // The model's clock starts on a Sunday, at noon.
  const policy = { ...DEFAULTS, ...JSON.parse(JSON.stringify(spec).replace('* 1-5', '* *')) };
  const world = new LoopWorld({ policy, sampleMs: Math.min(stepMs, 15_000), roundMs: stepMs });
  const { clock, server, web } = world;
  const { name } = web.pods()[0]!.metadata;
  const [usual, startMs] = [web.memoryBytes.bind(web), clock.monoMs()];
  const steps = () => (clock.monoMs() - startMs) / stepMs;
  web.memoryBytes = (pod) => usual(pod) + (pod.metadata.name === name ? 1.4 * MIB * steps() : 0);
  const isOver = () => steps() >= (all(server, 'healingactions').length > 0 ? 300 : 135);
  while (!isOver() && !isDecided(server)) {
    if (spec.actions.some(({ resize }: Input) => resize)) grantLimits(server, web.pods());
    await clock.advance(stepMs);
  }
  world.stop();
  const evicted = world
    .evicted()
    .map((each) => (each === name ? 'the leaking pod' : 'another pod'));
  return `${decisionIn(server)}; evicts ${listed(evicted)}`;
};

const badRelease: Situation = async ({ CauseWorld, CHAIN }, spec) => {
  const world = new CauseWorld({ ...DEFAULTS, ...spec });
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.pass(40);
  world.fail(...CHAIN);
  world.blame();
  await world.pass(45);
  return `${decisionIn(world.server)}; changes ${listed(world.writes())}`;
};

/** The repository is not listed. */
const underGit =
  (kind: 'Kustomization' | 'Application'): Situation =>
  async ({ GitOpsWorld, GOOD }, rollback) => {
    const world = new GitOpsWorld(kind, rollback);
    world.isListed = false;
    const after = async (seconds: number): Promise<string> => {
      await world.pass(seconds);
      const { reason } = all(world.server, 'incidents')[0]?.status ?? {};
      return `${world.tagOf() === GOOD ? 'good' : 'bad'} tag, ${world.isSuspended() ? `suspended, ${reason}` : 'not suspended'}`;
    };
    await world.release('stock');
    const first = await after(70);
    await world.clock.advance(4 * 3_600_000);
    const late = await after(12);
    world.commit({ stock: GOOD });
    const reverted = await after(12);
    world.operator.stop();
    return `${first}; after 4h: ${late}; after a revert: ${reverted}`;
  };

const deadlock: Situation = async ({ DeadlockWorld }, spec) => {
  const world = await DeadlockWorld.start({ ...DEFAULTS, ...spec });
  const [stuck] = world.lock('Threads', world.pods('stock').slice(0, 1));
  await world.pass(45);
  world.operator.stop();
  const evicted = world.evicted().map((each) => (each === stuck ? 'the stuck pod' : 'another pod'));
  return `${decisionIn(world.server)}; evicts ${listed(evicted)}`;
};

const surge: Situation = async ({ ScalingWorld }, { owner, ...spec }) => {
  const world = new ScalingWorld({ owner, policy: { ...DEFAULTS, ...spec } });
  await world.run(60, 20);
  await world.run(90, 200);
  world.operator.stop();
  const changed = listed(world.writes().map(({ request }) => request.resource));
  // A pod serves 40 requests a second.
  return `${world.status.phase}; changes ${changed}; ${world.replicas > 5 ? 'enough' : world.replicas} replicas`;
};

const partition: Situation = async ({ QuorumWorld }, spec) => {
  const world = new QuorumWorld(3, { ...DEFAULTS, ...spec });
  await world.run(12);
  world.etcd.cut([0], [1]);
  await world.run(30);
  world.operator.stop();
  return `${world.status.verdict}; the leader is member ${world.etcd.leader}`;
};

const lostMember: Situation = async ({ RepairWorld }, spec) => {
  const world = new RepairWorld(3, { ...DEFAULTS, ...spec });
  await world.run(12);
  world.etcd.dead = [2];
  world.setReady(2, false);
  await world.run(660);
  const unasked = listed(world.changes);
  await world.approved();
  world.operator.stop();
  return `changes ${unasked}; once approved: ${listed(world.changes)}`;
};

const twoPrimaries: Situation = async ({ healthyDatabase }, { system, ...spec }) => {
  const world = await healthyDatabase(system, { ...DEFAULTS, ...spec });
  const calls: string[] = [];
  world.database.onCall = (call) => calls.push(call);
  world.database.split(1);
  await world.run(40);
  world.operator.stop();
  const serving = world.workload
    .pods()
    .filter(({ metadata }) => metadata.labels?.['homeostat.dev/serving'] === 'true');
  return `calls ${listed(calls)}; clients reach ${listed(serving.map(({ metadata }) => metadata.name))}`;
};

const invariant =
  (options: { readonly replicas: number; readonly failing: number }): Situation =>
  async ({ LoopWorld }, spec) => {
    const world = new LoopWorld({ ...options, sampleMs: 10_000, roundMs: 15_000 });
    const target = { kind: 'Deployment', resourceName: 'web' };
    world.server.put(
      { group: 'homeostat.dev', resource: 'invariantspecs' },
      { metadata: { namespace: 'shop', name: 'rule' }, spec: { ...spec, target } },
    );
    await world.clock.advance(360_000);
    world.stop();
    const { conditions } = all(world.server, 'invariantspecs')[0]!.status;
    const { status, reason } = conditions.find(({ type }: { type: string }) => type === 'Holds');
    return `Holds is ${status} (${reason}); Incidents: ${all(world.server, 'incidents').length}`;
  };

const verify: Situation = async ({ say, CannedTransport }, { objects, flags }) => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-released-'));
  try {
    await writeFile(
      join(folder, 'all.yaml'),
      objects.map((each: object) => stringify(each, { version: '1.1' })).join('---\n'),
    );
    const { code } = await say(new CannedTransport([]), ['verify', folder, ...flags]);
    return `exits with ${code}`;
  } finally {
    await rm(folder, { recursive: true });
  }
};

export const SITUATIONS = {
  leak,
  badRelease,
  underFlux: underGit('Kustomization'),
  underArgoCd: underGit('Application'),
  deadlock,
  surge,
  partition,
  lostMember,
  twoPrimaries,
  healthy: invariant({ replicas: 3, failing: 0 }),
  degraded: invariant({ replicas: 1, failing: 5 }),
  verify,
};

/** One line of a release's `behaviour.jsonl`. */
export interface Replay {
  /** The first file of the release that has this input. */
  readonly source: string;
  readonly situation: keyof typeof SITUATIONS;
  readonly result: string;
  readonly input: Input;
}
