// SPDX-License-Identifier: Apache-2.0
import { emptyObservation, type QuorumObservation } from '../../analysis/quorum/observation.ts';
import { observeReplication } from '../../analysis/quorum/replication.ts';
import { fence, type QuorumTarget, SYSTEM_KINDS, stepOf } from '../../api/quorum.ts';
import { HEARTBEAT_MS } from '../../api/quorum-group.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { classifyReplication } from '../../theory/replication/classify.ts';
import type { ReplicationProbe } from '../../theory/replication/probe.ts';
import { NO_PROGRESS, type Progress, restored, track } from '../../theory/replication/progress.ts';
import { mapFact, type ReadPorts, readIfPermitted, readObject } from '../gather/reads.ts';
import type { ReplicatedGroup, ReplicationAdapter } from './adapters/replication.ts';
import type { GroupClaim } from './claims.ts';
import { PROBE_MS, within } from './deadline.ts';
import type { HostReader } from './hosts.ts';
import type { QuorumPorts } from './ports.ts';

const TEMPLATE_MS = 60_000;

type Place = Pick<WorkloadRef, 'namespace' | 'name'>;

/** Reads the pod template of a StatefulSet. */
export const readTemplate = async (
  ports: ReadPorts,
  { namespace, name }: Place,
): Promise<Fact<unknown>> =>
  mapFact(
    await readObject(ports, {
      group: 'apps',
      version: 'v1',
      resource: 'statefulsets',
      namespace,
      name,
    }),
    (set) => at(set, 'spec', 'template'),
  );

/** Describes a group for its adapter. The address of a terminated pod may already belong to another pod. */
export const describeGroup = (
  ports: ReadPorts,
  { namespace, name }: Place,
  known: { target: QuorumTarget; template: unknown; pods: readonly ObservedPod[] },
): ReplicatedGroup => ({
  ...known,
  namespace,
  name,
  nowMs: ports.clock.wallMs(),
  pods: known.pods
    .map(({ facts, ips: [host = null] }) => ({
      name: facts.name,
      host: facts.phase === 'Running' ? host : null,
      serverName: known.target.serverName?.replace('{pod}', facts.name) ?? '',
      labels: facts.labels,
      containers: facts.containers.map((container) => container.name),
    }))
    .toSorted((a, b) => a.name.localeCompare(b.name)),
  read: (resource, object) =>
    readIfPermitted(ports, { group: '', version: 'v1', resource, namespace, name: object }),
});

/** Probes one primary with its replicas, and remembers how they progress. */
export class ReplicationProber {
  /** The group at the newest probe. */
  group: ReplicatedGroup | null = null;
  readonly #ports: QuorumPorts;
  readonly #hosts: HostReader;
  #progress: Progress | undefined;
  #template: { readonly value: unknown; readonly readMs: number } | undefined;

  constructor(ports: QuorumPorts, hosts: HostReader) {
    this.#ports = ports;
    this.#hosts = hosts;
  }

  async probe(
    adapter: ReplicationAdapter,
    { workload, target, policy }: GroupClaim,
    pods: readonly ObservedPod[],
    signal: AbortSignal,
  ): Promise<QuorumObservation> {
    const { clock } = this.#ports;
    const unaddressed = pods.find(
      ({ facts, ips }) => facts.phase === 'Running' && ips.length === 0,
    );
    if (unaddressed !== undefined)
      return emptyObservation(
        `pod ${unaddressed.facts.name} has no address of its own, as with \`hostNetwork\``,
      );
    const missing = await this.#refreshTemplate(workload.ref);
    if (missing !== null) return emptyObservation(missing);
    const template = this.#template?.value;
    const group = {
      ...describeGroup(this.#ports, workload.ref, { target, template, pods }),
      disconnectsClients: stepOf(fence, policy.spec.actions)?.params.disconnectClients,
    };
    const answered = await within(clock, PROBE_MS, signal, (due) => adapter.observe(group, due));
    const probe = this.#withHosts(answered, pods);
    const progress = track(this.#progress ?? this.#stored(workload.ref), probe, clock.monoMs());
    [this.group, this.#progress] = [group, progress];
    const finding = classifyReplication(progress, workload.desiredReplicas);
    const conditions = new Map(progress.members.map(({ name, condition }) => [name, condition]));
    return observeReplication({
      kind: SYSTEM_KINDS[target.system],
      progress,
      finding,
      manualSteps: adapter.advise(group, { verdict: finding.verdict, probe, conditions }),
    });
  }

  /** Only the first read is waited for, so that a slow API server delays no later probe. @returns why there is none */
  async #refreshTemplate(ref: WorkloadRef): Promise<string | null> {
    const [known, readMs] = [this.#template, this.#ports.clock.monoMs()];
    if (known !== undefined && readMs - known.readMs < TEMPLATE_MS) return null;
    this.#template = known && { ...known, readMs };
    const reading = readTemplate(this.#ports, ref).then((read) => {
      if (read.kind === 'unknown') return read.missing;
      this.#template = { value: read.value, readMs };
      return null;
    });
    return known === undefined ? await reading : null;
  }

  /** Adds what Kubernetes knows of the members that do not answer. Only it can tell that all have ended. */
  #withHosts(probe: ReplicationProbe, pods: readonly ObservedPod[]): ReplicationProbe {
    const found = probe.members.map((report) => {
      const pod = pods.find(({ facts }) => facts.name === report.name)?.facts;
      const isMissing = report.answer === 'silent' || report.answer === 'closed';
      if (pod === undefined || !isMissing) return { report, isEnded: false };
      if (pod.phase !== 'Running') return { report, isEnded: true };
      const { says = [], isEnded = false } = this.#hosts.of(pod) ?? {};
      const note = [report.note ?? [], says].flat().join('; ');
      return { report: { ...report, note, answer: isEnded ? 'closed' : report.answer }, isEnded };
    });
    return {
      ...probe,
      members: found.map(({ report }) => report),
      ...(found.every(({ isEnded }) => isEnded) && { authority: { kind: 'vacant' } }),
    };
  }

  /** A minute into a partition it looks like any lost connection, so a new leader takes over what the last one saw. */
  #stored({ namespace, uid }: WorkloadRef): Progress {
    const { state, clock } = this.#ports;
    const status = state.groups(namespace).find(({ spec }) => spec.workload.uid === uid)?.status;
    const isRecent = clock.wallMs() - Date.parse(status?.observedAt ?? '') < 3 * HEARTBEAT_MS;
    if (status?.leader === undefined || !isRecent) return NO_PROGRESS;
    const interruptions = status.members.flatMap(({ name, replication }) => {
      const { state: kind, synchronous = false } = replication ?? {};
      return kind === 'Cut' || kind === 'Stuck'
        ? [[name, { kind, sinceMs: clock.monoMs(), wasSynchronous: synchronous }] as const]
        : [];
    });
    return restored(status.leader, new Map(interruptions));
  }
}
