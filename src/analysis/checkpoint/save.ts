// SPDX-License-Identifier: Apache-2.0
/** Writes what the engine has learned, line by line and the most important first. */
import type { UnixMs } from '../../domain/clock.ts';
import type { ContainerFacts } from '../../domain/entity.ts';
import type { KnownParty } from '../signals/parties.ts';
import { saveFlows } from '../signals/saved-signals.ts';
import type { FlowKnowledge } from '../signals/signal-store.ts';
import type { Shard, Shards } from '../triggers/detector-instances.ts';
import { type ContainerWindow, lifeStartMs } from '../windows/container-window.ts';
import { LiveView } from '../windows/live-view.ts';
import { LEAST_SAVED_RESOLUTION_MS, REQUESTS, saveBuckets } from '../windows/restored-buckets.ts';
import type { KnowledgeStore } from '../windows/window-store.ts';
import { lineOf } from './entry.ts';

/** Where the engine keeps what it learns. */
export interface Learners {
  readonly store: KnowledgeStore;
  readonly flows: FlowKnowledge;
  readonly shards: Pick<Shards<unknown>, 'all' | 'of' | 'onOpen'>;
}

/** A line that is written when its turn comes; empty: there is nothing to say. */
interface Due {
  readonly namespace: string;
  readonly line: () => string;
}

interface Workload {
  readonly uid: string;
  readonly namespace: string;
  readonly shards: readonly Shard<unknown>[];
  readonly party?: KnownParty;
}

const workloadsOf = ({ flows, shards }: Learners): readonly Workload[] => {
  const watched = Map.groupBy(shards.all(), ({ workload }) => workload.uid);
  const heard = [...flows.parties.all()].map((party) => {
    const { uid = '', namespace = party.saidBy ?? '' } = party.workload ?? {};
    const own = watched.get(uid) ?? [];
    watched.delete(uid);
    return { uid, namespace, shards: own, party };
  });
  const unheard = [...watched].map(([uid, own]) => ({
    uid,
    namespace: own[0]?.workload.namespace ?? '',
    shards: own,
  }));
  return [...heard, ...unheard];
};

const hasFault = ({ flows }: Learners, { shards, party }: Workload): boolean =>
  shards.some(({ detector }) => detector.hasFault === true) ||
  [...(party === undefined ? [] : flows.signals.of(party).values())].some(({ signals }) =>
    signals.some(({ watch }) => watch.save().onsetMs !== undefined),
  );

const workloadLine = (learners: Learners, workload: Workload): string => {
  const { store, flows } = learners;
  const { uid, shards, party } = workload;
  const detectors = shards.flatMap(({ question, detector }) => {
    const saved = detector.save?.();
    return saved === undefined ? [] : [[question, saved]];
  });
  if (party === undefined && detectors.length === 0) return '';
  // A rollout must not be blamed for a fault that begins later, by a process that has not seen its good start.
  const templates = hasFault(learners, workload) ? store.workloads.saveTemplates(uid) : undefined;
  const ofFlows = party && saveFlows(flows, party);
  return lineOf({ kind: 'workload', uid, templates, flows: ofFlows, detectors });
};

const containerLine = (facts: ContainerFacts, window: ContainerWindow, nowMs: UnixMs): string => {
  if (nowMs > (window.earlier?.untilMs ?? nowMs)) window.earlier = null;
  const windows = [...window.specs].flatMap(([resolutionMs, windowBuckets]) => {
    if (resolutionMs < LEAST_SAVED_RESOLUTION_MS) return [];
    const [view] = new LiveView(
      [{ resolutionMs, windowBuckets }],
      [{ facts, window }],
    ).containers();
    const gauges = [...window.gauges().keys()].map(
      (each) => [each, view?.gauge(each)?.buckets] as const,
    );
    return [...gauges, [REQUESTS, view?.requests()] as const].flatMap(([quantity, series]) =>
      series && series.count.length > 1 ? saveBuckets(quantity, series) : [],
    );
  });
  if (windows.length === 0) return '';
  const { pod, container } = facts.ref;
  return lineOf({
    kind: 'container',
    podUid: pod.uid,
    container,
    startedMs: lifeStartMs(facts),
    windows,
  });
};

/** The namespace that has taken the least room goes next, so none can crowd the others out. */
function* inTurns(all: readonly Due[]): Generator<string> {
  const queues = [...Map.groupBy(all, ({ namespace }) => namespace).values()].map((due) => ({
    due: due.reverse(),
    taken: 0,
  }));
  while (queues.length > 0) {
    const next = queues.reduce((least, each) => (each.taken < least.taken ? each : least));
    const line = next.due.pop()?.line() ?? '';
    next.taken += line.length;
    if (next.due.length === 0) queues.splice(queues.indexOf(next), 1);
    yield line;
  }
}

/** Workloads with a fault, then the others, then the memory of containers. The engine may work between two lines. */
export function* savedLines(learners: Learners, nowMs: UnixMs): Generator<string> {
  const byFault = Map.groupBy(workloadsOf(learners), (each) => hasFault(learners, each));
  for (const workloads of [byFault.get(true) ?? [], byFault.get(false) ?? []]) {
    yield* inTurns(
      workloads.map((each) => ({
        namespace: each.namespace,
        line: () => workloadLine(learners, each),
      })),
    );
  }
  const { store } = learners;
  yield* inTurns(
    [...store.windows].flatMap(([key, window]) => {
      const [podUid = '', container = ''] = key.split('/');
      const line = (): string => {
        const facts = store.facts(podUid, container);
        return facts === null ? '' : containerLine(facts, window, nowMs);
      };
      return { namespace: store.facts(podUid, container)?.ref.pod.namespace ?? '', line };
    }),
  );
}
