// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { ConcurrencyFinding } from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import { counted, latencyText } from '../../../base/domain/text/format.ts';
import { observedFor, TWO_EXPORTS_MS } from '../../symptoms/rechecks.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { ObservationStore } from '../observation/observation-store.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import { databaseSteps, interleavingOf } from '../request-order.ts';
import { NO_STATEMENTS, StatementReader } from '../statement-reader.ts';
import { decisive, type EarlyRead, EarlyReads, MARGIN_MS } from './early-reads.ts';
import { type Replica, ReplicaLags } from './replica-lags.ts';
import { type ReadTarget, Topology } from './topology.ts';

const MAX_LAG_SECONDS = 30;
/** A replica is ignored after three of its intervals without a sample, but not before this time. */
const FRESH_MS = 30_000;
/** A replica that keeps lagging is reported for this long after the last stale read. */
const REPORTED_MS = 900_000;
/** A replica has recovered when its lag stays below this share of the lag that caused the last stale read. */
const RECOVERED = { share: 0.25, forMs: 20_000 } as const;

interface Episode {
  readonly sinceMs: UnixMs;
  readonly lastMs: UnixMs;
  readonly reads: number;
  readonly example: EarlyRead;
}

/** What is wrong with one replica: stale reads, a broken bound, or both. */
interface Lagging {
  readonly replica: Replica;
  /** The address that the workload reads from. */
  readonly server: string;
  readonly lagMs: number;
  /** `null` if the lag is within the bound. */
  readonly brokenBoundMs: number | null;
  readonly reads: number;
  readonly example: EarlyRead | null;
}

const REMEDIES = [
  'Keep readers off the replica until it has caught up. A restart would only add to its lag.',
  'Find what delays replay: a long query on the replica, slow storage, or recovery_min_apply_delay.',
  'Read from the primary after a write, or commit such writes with synchronous_commit = remote_apply.',
];

/** @param podNames by uid */
const findingOf = (
  { replica, server, lagMs, brokenBoundMs, reads, example }: Lagging,
  isSampled: boolean,
  podNames: ReadonlyMap<string, string>,
): ConcurrencyFinding => {
  const name = replica.pod?.pod.name ?? replica.address;
  const bound =
    brokenBoundMs === null ? '' : `, more than the allowed ${latencyText(brokenBoundMs)}`;
  const lags = `replica ${name}, which is read at ${server}, lags by ${latencyText(lagMs)}${bound}`;
  const certainty = brokenBoundMs === null ? 'Suspected' : 'Proven';
  const finding = { kind: 'StaleRead', subject: name, certainty, remedies: REMEDIES } as const;
  if (example === null) return { ...finding, summary: lags };
  const { write, read, ageMs } = example;
  const table = read.step.form.tables[0];
  return {
    ...finding,
    summary: `${lags}; ${counted(reads, 'read')} came sooner after a write, such as one of ${table} after ${latencyText(ageMs)}`,
    caveat: `Spans carry no values, so stale reads are inferred from the lag.${isSampled ? ' Traces are sampled, so most are not seen.' : ''}`,
    interleaving: interleavingOf(
      [write.request, read.request],
      [
        { lane: 0, step: write.step },
        // The write came first, even if the clock of the reader is behind.
        { lane: 1, step: { ...read.step, startMs: write.at.timeMs + ageMs }, isConflict: true },
      ],
      podNames,
    ),
  };
};

const lagOf = ({ samples }: Replica): number => samples.at(-1)?.lagMs ?? 0;

const hasRecovered = ({ samples }: Replica, { lagMs }: EarlyRead): boolean => {
  const high = samples.findLast(
    (sample) => sample.lagMs > Math.max(MARGIN_MS, RECOVERED.share * lagMs),
  );
  return (samples.at(-1)?.timeMs ?? 0) - (high?.timeMs ?? 0) > RECOVERED.forMs;
};

const isFresh = ({ samples }: Replica, nowMs: UnixMs): boolean => {
  const newestMs = samples.at(-1)?.timeMs ?? 0;
  // The interval of a new series is not known yet; the receiver's default is a minute at most.
  const intervalMs = samples.length > 1 ? newestMs - (samples.at(-2)?.timeMs ?? 0) : 60_000;
  return nowMs - newestMs <= Math.max(FRESH_MS, 3 * intervalMs);
};

class StaleReadWatch implements Watch {
  readonly #reader = new StatementReader();
  readonly #topology = new Topology();
  readonly #reads = new EarlyReads();
  readonly #boundMs: number;
  #episodes = new Map<Replica, Episode>();
  #sinceMs: UnixMs | null = null;

  constructor(boundMs: number) {
    this.#boundMs = boundMs;
  }

  recheck({ classification }: RecordedFault): Recheck {
    return observedFor(classification === 'stale-read' ? REPORTED_MS : TWO_EXPORTS_MS);
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const observation = view.use(ObservationStore).read(view.workload, nowMs);
    const replicas = view
      .use(ReplicaLags)
      .read(view.workload.namespace, nowMs)
      .filter((each) => isFresh(each, nowMs));
    const namespace = view.containers[0]?.ref.pod.namespace ?? '';
    const targets = this.#take(this.#reader.next(observation, nowMs), replicas, namespace, nowMs);
    this.#follow(
      this.#reads.decide(
        targets,
        (a, b) => view.use(ObservationStore).clocks.skewMs(a, b, nowMs),
        nowMs,
      ),
      nowMs,
    );
    const seen = this.#reader.seen(nowMs);
    if (seen === null) return NO_STATEMENTS;
    const lagging = this.#lagging(targets);
    const podNames = new Map(view.containers.map(({ ref }) => [ref.pod.uid, ref.pod.name]));
    const concurrency = lagging.map((each) => findingOf(each, observation.isSampled, podNames));
    const [[worst], [finding]] = [lagging, concurrency];
    if (worst === undefined || finding === undefined) {
      this.#sinceMs = null;
      const blind = targets.find((target) => target.replicas.length === 0);
      if (blind === undefined)
        return { state: 'fine', summary: 'no PostgreSQL replica that it reads from lags', seen };
      const summary = `it reads from ${blind.server} and writes elsewhere, but the lag is not received: enable \`postgresql.wal.delay\` in the Collector's postgresql receiver for the primary`;
      return { state: 'unknown', summary, seen };
    }
    this.#sinceMs ??= this.#episodes.get(worst.replica)?.sinceMs ?? nowMs;
    return {
      state: 'firing',
      classification: worst.example === null ? 'replication-lag' : 'stale-read',
      summary: finding.summary,
      seen,
      sinceMs: this.#sinceMs,
      traceIds: [...new Set(finding.interleaving?.lanes.map(({ traceId }) => traceId))],
      measures: {
        lagMs: worst.lagMs,
        staleReads: lagging.reduce((sum, { reads }) => sum + reads, 0),
      },
      concurrency,
    };
  }

  #take(
    requests: readonly ObservedRequest[],
    replicas: readonly Replica[],
    namespace: string,
    nowMs: UnixMs,
  ): readonly ReadTarget[] {
    const accesses = requests.flatMap((request) => {
      const steps = databaseSteps(request);
      return steps
        .filter(({ system, server, failed }) => system === 'postgresql' && server !== '' && !failed)
        .filter(
          ({ form }) =>
            form.effect === 'write' || (form.effect === 'read' && form.tables.length > 0),
        )
        .map((step) => ({ request, steps, step }));
    });
    for (const { step } of accesses) this.#topology.take(step, nowMs);
    const targets = this.#topology.targets(replicas, namespace, nowMs);
    if (replicas.length === 0) return targets;
    for (const { request, steps, step } of accesses) {
      if (step.form.effect === 'write') this.#reads.wrote(request, steps, step);
      else if (targets.some(({ server }) => server === step.server))
        this.#reads.read(request, step);
    }
    return targets;
  }

  #follow(early: readonly EarlyRead[], nowMs: UnixMs): void {
    for (const example of early) {
      const { sinceMs = Math.min(nowMs, Math.round(example.read.at.timeMs)), reads = 0 } =
        this.#episodes.get(example.replica) ?? {};
      this.#episodes.set(example.replica, { sinceMs, lastMs: nowMs, reads: reads + 1, example });
    }
    const lasts = ([replica, { lastMs, example }]: readonly [Replica, Episode]): boolean =>
      nowMs - lastMs < REPORTED_MS && !hasRecovered(replica, example);
    this.#episodes = new Map([...this.#episodes].filter(lasts));
  }

  /** The replicas with a finding, the one that lags most first. */
  #lagging(targets: readonly ReadTarget[]): readonly Lagging[] {
    const found = new Map<Replica, Lagging>();
    for (const target of targets) {
      const worst = decisive(target, lagOf);
      for (const replica of target.replicas) {
        const { reads = 0, example = null } = this.#episodes.get(replica) ?? {};
        const isBroken =
          (target.isIdentified || replica === worst) && lagOf(replica) > this.#boundMs;
        if (example === null && !isBroken) continue;
        const lagMs = Math.max(lagOf(replica), example?.lagMs ?? 0);
        found.set(replica, {
          replica,
          server: target.server,
          lagMs,
          brokenBoundMs: isBroken ? this.#boundMs : null,
          reads,
          example,
        });
      }
    }
    return [...found.values()].sort((a, b) => b.lagMs - a.lagMs);
  }
}

/** Finds replicas that answer reads with rows from before a write. */
export const staleRead = defineSymptom({
  id: 'StaleRead',
  title: 'A workload reads from a PostgreSQL replica that lags behind its writes',
  needs: ['traces', 'metrics'],
  wantedAttributes: CONCURRENCY_ATTRIBUTES,
  quantity: 'postgresql.wal.delay',
  params: z
    .object({
      maxLagSeconds: z
        .int()
        .min(1)
        .max(86_400)
        .optional()
        .describe(
          `The lag that a replica may have even if no stale read is seen. Defaults to ${MAX_LAG_SECONDS}.`,
        ),
    })
    .describe('Watches for reads from a PostgreSQL replica that lags. No action follows.'),
  reference:
    'Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", PDIS 1994 (read your writes)',
  watch: ({ maxLagSeconds = MAX_LAG_SECONDS }) => new StaleReadWatch(1_000 * maxLagSeconds),
});
