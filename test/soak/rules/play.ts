// SPDX-License-Identifier: Apache-2.0
/** Plays an episode with rules, and notes what was true. */
import { parseQuantity } from '../../../src/base/domain/text/quantity-text.ts';
import { ours, type RevertStage } from '../../contract/loop/revert-stage.ts';
import { JOBS, RUNBOOK, RuleStage } from '../../contract/loop/rule-stage.ts';
import { grafanaAlert } from '../../fixtures/grafana-alerts.ts';
import { approveAll, say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../cluster/objects.ts';
import { Dice } from '../dice.ts';
import type { Connect } from '../operator.ts';
import { BOUNDS, isStorm, type RuleEpisode } from './draw.ts';

const SECONDS = { storm: 45, fault: 900, settling: 1_200, blind: 90, verifying: 400 };

const SETTINGS = {
  restartWorkload: {},
  restart: {},
  raiseLimit: { maxCpu: String(BOUNDS.maxCores) },
  addReplicas: { maxReplicas: BOUNDS.maxReplicas },
};

export interface Fault {
  readonly workload: string;
  /** Those at its start. The last one has the fault, if only one has it. */
  readonly pods: readonly unknown[];
  /** The seconds in which Alertmanager showed its alert as firing. */
  readonly firingMs: number[];
  curedMs: number;
}

const isInGap = ({ alert, gap: { atS, forS } }: RuleEpisode, nowS: number): boolean =>
  nowS >= atS && (nowS - atS) % (alert === 'flapping' ? 2 * forS : Infinity) < forS;

const coresOf = ({ limits }: Json): number => parseQuantity(limits.cpu) ?? 0;

const hasWorked = ({ action }: RuleEpisode, stage: RevertStage, { workload, pods }: Fault) => {
  const now = stage.cluster.podsOf(workload);
  if (action === 'raiseLimit') return now.every((pod) => coresOf(pod) > BOUNDS.cores);
  if (action === 'addReplicas')
    return now.filter(({ isEndpoint }) => isEndpoint).length >= 2 * pods.length;
  const faulty = action === 'restart' ? pods.slice(-1) : pods;
  return now.every(({ name }) => !faulty.includes(name));
};

const isCured = (episode: RuleEpisode, { stage }: RuleStage, fault: Fault) => {
  const [{ curedBy }, { workload }] = [episode, fault];
  if (curedBy === 'action') return hasWorked(episode, stage, fault);
  return (
    curedBy === 'job' &&
    stage.server
      .peek(JOBS)
      .filter(({ status }) => status?.conditions[0].type === 'Complete')
      .flatMap(({ spec }) => spec.template.spec.containers[0].env)
      .some(({ name, value }: Json) => name === 'HOMEOSTAT_WORKLOAD' && value === workload)
  );
};

const labelsOf = (
  { names, action }: RuleEpisode,
  { stage }: RuleStage,
  { workload, pods: first, curedMs }: Fault,
): Record<string, string> => {
  if (names === 'deployment') return { deployment: workload };
  if (action === 'restart' && curedMs < Infinity) return { pod: String(first.at(-1)) };
  // A fault that outlasts its one pod shows in the replacement.
  const spared = action === 'restart' ? first.slice(0, -1) : [];
  const pods = stage.cluster
    .podsOf(names === 'pod' ? workload : 'broker')
    .filter(({ name }) => !spared.includes(name));
  const pod = (pods.find(({ isEndpoint }) => isEndpoint) ?? pods[0])?.name ?? '';
  return names === 'pod' ? { pod } : { pod, consumergroup: workload };
};

const showAlerts = (episode: RuleEpisode, rules: RuleStage, faults: Fault[], startMs: number) => {
  const [nowMs, before] = [rules.stage.clock.wallMs(), rules.alerts];
  const state = isInGap(episode, (nowMs - startMs) / 1_000) ? episode.alert : 'steady';
  rules.alerts = state === 'unread' ? null : new Map();
  for (const fault of faults) {
    if (fault.curedMs > nowMs && isCured(episode, rules, fault)) fault.curedMs = nowMs;
    if (state === 'flapping' || nowMs > fault.curedMs + 1_000 * episode.lagS) continue;
    const sinceMs = before ? (before.get(fault.workload)?.sinceMs ?? nowMs) : startMs;
    const labels = labelsOf(episode, rules, fault);
    rules.fire({ labels, sinceMs, isSuppressed: state === 'silenced' }, fault.workload);
    if (state === 'steady') fault.firingMs.push(nowMs);
  }
};

const stageFor = async (
  episode: RuleEpisode,
  others: readonly string[],
  connect: Connect,
  trigger?: object,
): Promise<RuleStage> => {
  const { ladder, areAlertsTrusted, cronJobAllows: allows, budget, job, killRate, seed } = episode;
  const hasBroker = episode.names === 'broker';
  const policy = {
    ...(hasBroker && {
      triggers: [{ name: 'stuck', alert: { names: ['Stuck'], workloadLabel: 'consumergroup' } }],
    }),
    ...(trigger && { triggers: [{ name: 'stuck', alert: trigger }] }),
    safety: {
      cooldown: { perTarget: '1m', perAction: '0s' },
      budgets: [{ name: 'all', max: budget, window: '1h', scope: 'Policy' }],
    },
    verify: { initialDelay: '5s', window: '1m', interval: '5s' },
  };
  const own = {
    name: 'action',
    triggers: ['stuck'],
    mode: 'Auto',
    [episode.action]: SETTINGS[episode.action],
  };
  const steps = ladder.map((name) => (name === 'job' ? RUNBOOK : own));
  const rules = await RuleStage.of(steps, {
    others: hasBroker ? [...others, 'broker'] : others,
    allows,
    policy,
    trust: { areAlertsTrusted },
    prepare: (stage: RevertStage) => Object.assign(stage, { connect }),
    adjust: (web: Json, server: RevertStage['server']) => {
      const limit = ({ spec }: Json) =>
        Object.assign(spec.template.spec.containers[0].resources, {
          requests: { cpu: '10m' },
          limits: { cpu: String(BOUNDS.cores), memory: '256Mi' },
        });
      limit(web);
      for (const { metadata } of server.peek(DEPLOYMENTS))
        server.update(DEPLOYMENTS, metadata, limit);
    },
  });
  const [{ stage }, dice] = [rules, new Dice(seed)];
  rules.job = job === 'Deleted' ? 'Lost' : job;
  stage.afterWrite = ({ resource }) => {
    if (
      ['healingactions', 'replicaholds', 'deployments', 'jobs', 'pods'].includes(resource) &&
      dice.chance(killRate)
    )
      stage.kill();
    if (job === 'Deleted')
      for (const { metadata } of stage.server.peek(JOBS)) stage.server.remove(JOBS, metadata);
  };
  return rules;
};

/** A change of the replicas. */
interface Scaling {
  readonly workload: string;
  readonly atMs: number;
  readonly from: number;
  readonly to: number;
  readonly isApproved: boolean;
}

/** Approves the requests of ReplicaHolds, and notes each change of the replicas. */
const watchScaling = ({ server, clock }: RevertStage): readonly Scaling[] => {
  const [changes, answered] = [[] as Scaling[], new Set<string>()];
  const replicas = new Map(
    server.peek(DEPLOYMENTS).map((each) => [each.metadata.name, each.spec.replicas]),
  );
  server.onChange(({ resource, object }) => {
    const [{ name: workload }, request] = [object.metadata, object.status?.approval?.request];
    if (resource === 'replicaholds' && request && !answered.has(request)) {
      answered.add(request);
      void clock.sleep(5_000).then(() => say(server, object, { request }));
    }
    if (resource !== 'deployments' || object.spec.replicas === replicas.get(workload)) return;
    const hold = server
      .peek(ours('replicaholds'))
      .find(({ spec }) => spec.workload.name === workload);
    const [from, to] = [replicas.get(workload), object.spec.replicas];
    const isApproved = hold?.status?.approval?.decision === 'Approve';
    changes.push({ workload, atMs: clock.wallMs(), from, to, isApproved });
    replicas.set(workload, to);
  });
  return changes;
};

/** Plays the same rules on a cluster of its own, with trusted alerts and no approver. */
const playBlindSpell = async (episode: RuleEpisode) => {
  // A stored episode may lack the field.
  if (!episode.blindSpell) return null;
  const { form, follows } = episode.blindSpell;
  const labels = { deployment: 'web', remedy: 'rule' };
  const trigger = { matchLabels: { remedy: 'rule' } };
  const trusted = { ...episode, areAlertsTrusted: true, cronJobAllows: 'Auto' } as const;
  const rules = await stageFor(trusted, [], (around) => around, trigger);
  const { stage } = rules;
  const replicas = (): number => stage.get(DEPLOYMENTS).spec.replicas;
  const acted = () => stage.records.filter(({ status }) => status?.actedAt);
  const first = replicas();
  if (follows === 'action')
    await rules.fire({ labels }).run(SECONDS.verifying, () => acted()[0] ?? replicas() > first);
  rules.fire(await grafanaAlert(form, labels, stage.clock.wallMs()));
  const before = { actions: acted().length, replicas: replicas() };
  await stage.run(follows === 'action' ? SECONDS.verifying : SECONDS.blind);
  stage.kill();
  const asks = [...stage.records, ...stage.server.peek(ours('replicaholds'))].some(
    ({ status }) => status?.phase === 'AwaitingApproval',
  );
  return {
    hasActed: acted().length > before.actions || replicas() > before.replicas,
    isCalledCured:
      stage.records.some(({ status }) => status?.phase === 'Succeeded') ||
      stage.incident?.state === 'Resolved',
    isUnreported: follows === 'nothing' && !(asks && stage.incident),
  };
};

export const playRules = async (episode: RuleEpisode, connect: Connect = (around) => around) => {
  const others = Array.from({ length: episode.others }, (_, at) => `app${at}`);
  const rules = await stageFor(episode, others, connect);
  const { stage } = rules;
  approveAll(stage.server, stage.clock);
  const startMs = stage.clock.wallMs();
  const faults = ['web', ...others].map((workload): Fault => {
    const pods = stage.cluster.podsOf(workload).map(({ name }) => name);
    return { workload, pods, firingMs: [], curedMs: Infinity };
  });
  const worst = { running: 0, missingPods: 0, cores: 0 };
  const scalings = watchScaling(stage);
  const incidents = (): readonly Json[] => stage.server.peek(ours('incidents'));
  const isOver = () =>
    stage.records.every(({ status }) => status?.finishedAt) &&
    scalings.reduce((added, { from, to }) => added + to - from, 0) === 0;
  const escalated = new Set<string>();
  await stage.run(isStorm(episode) ? SECONDS.storm : SECONDS.fault, () => {
    showAlerts(episode, rules, faults, startMs);
    const running = stage.records.filter(({ status }) => /Executing|Settling/.test(status?.phase));
    const serving = stage.cluster.podsOf('web').filter(({ isEndpoint }) => isEndpoint);
    worst.running = Math.max(worst.running, running.length);
    worst.missingPods = Math.max(worst.missingPods, 2 - serving.length);
    worst.cores = Math.max(worst.cores, ...stage.cluster.podsOf('web').map(coresOf));
    for (const { spec, status } of incidents())
      if (status?.state === 'Escalated') escalated.add(spec.subject.workload.name);
    return (
      faults.every(({ curedMs }) => curedMs < Infinity) &&
      incidents().every(({ status }) => status?.state === 'Resolved')
    );
  });
  // The owners end what is left.
  const endMs = stage.clock.wallMs();
  const reasons: readonly string[] = incidents().map(({ status }) => status?.reason);
  rules.alerts = new Map();
  await stage.run(SECONDS.settling, isOver);
  stage.kill();
  const seconds = (stage.clock.wallMs() - startMs) / 1_000;
  const { records } = stage;
  return {
    episode,
    faults,
    worst,
    escalated,
    reasons,
    startMs,
    endMs,
    seconds,
    records,
    scalings,
    jobs: rules.created,
    blindSpell: await playBlindSpell(episode),
  };
};

export type RuleRun = Awaited<ReturnType<typeof playRules>>;
