// SPDX-License-Identifier: Apache-2.0
/**
 * Counts what happens in the course of a problem. Pure.
 *
 * The status stores how far each container is counted, in the same write as the totals. A count is the difference
 * between that and the API server's restart count, so a lost write, a restart or a new leader neither repeats nor
 * misses one.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../api/incident.ts';
import {
  type CountedContainer,
  OCCURRENCE_LIMITS as MAX,
  type Occurrences,
} from '../../api/incident-occurrences.ts';
import { restoresTemplate, traitsOf } from '../../base/domain/actions/action-traits.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { containerKey } from '../../base/domain/cluster/entity.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  isLeakRule,
  isOpen,
  phaseOf,
} from '../../kubernetes/objects/healing-action.ts';
import { placeOf } from './text/facts.ts';

type Place = NonNullable<IncidentStatus['current']>;
type Container = PodFacts['containers'][number];

/** One container of a pod that exists. */
export interface PodContainer {
  readonly pod: PodFacts;
  readonly container: Container;
}

/** Everything that the counts are computed from. */
export interface CountInput {
  readonly incident: Incident;
  /** The containers of the workload that the problem can concern. */
  readonly containers: readonly PodContainer[];
  /** Those in which it shows now, the most important first. */
  readonly showing: readonly PodContainer[];
  /** It shows now, though perhaps in no container. */
  readonly isShowing?: boolean;
  /** HealingActions on the workload, for whichever Incident. */
  readonly actions: readonly HealingAction[];
  readonly nowMs: UnixMs;
}

/** A rollout that Homeostat began may take this much longer than its HealingAction to remove the last pod. */
const ROLLOUT_LAG_MS = 900_000;
const TERMINATION_MS = 180_000;
/** Time between two writes of new counts, for each counted container: many crashing pods must not mean many writes. */
const WRITE_MS_PER_CONTAINER = 100;

/** Returns when an Incident was opened, also before it has a status. */
export const openedAtMs = ({ metadata, status }: Pick<Incident, 'metadata' | 'status'>): UnixMs =>
  Date.parse(status?.openedAt ?? metadata.creationTimestamp);

/** Returns when the newest occurrence of a problem was detected. */
export const occurredAtMs = (incident: Pick<Incident, 'metadata' | 'status'>): UnixMs =>
  Date.parse(incident.status?.occurrences?.lastOccurredAt ?? '') || openedAtMs(incident);

/** Returns whether a HealingAction has changed something that was not undone. */
export const hasActed = (record: HealingAction): boolean =>
  record.status?.actedAt !== undefined && !['Undoing', 'Undone'].includes(phaseOf(record));

/** Returns whether a HealingAction has rolled its workload back. */
export const hasRolledBack = (record: HealingAction): boolean =>
  restoresTemplate(actionIdOf(record)) && hasActed(record);

/** Returns whether a rollback may still be removing pods at a time. Its verification begins when the last one is terminating. */
const isRollingBack = (record: HealingAction, atMs: UnixMs): boolean => {
  const { verification, finishedAt = '' } = record.status ?? {};
  const endMs = verification
    ? Date.parse(verification.startedAt) + TERMINATION_MS
    : Date.parse(finishedAt) + ROLLOUT_LAG_MS;
  return hasRolledBack(record) && !(atMs > endMs);
};

const replacesPod = (record: HealingAction): boolean =>
  record.spec.mode !== 'DryRun' &&
  record.status?.trial?.stop?.putsBack !== true &&
  ['Replaced', 'Unknown'].includes(traitsOf(actionIdOf(record)).effect);

const isAboutPod = (record: HealingAction, uid: string): boolean =>
  record.spec.target.uid === uid ||
  (isLeakRule(record) && isOpen(record) && record.spec.peersBefore.includes(uid));

const keyOf = ({ pod, container }: PodContainer): string => containerKey(pod.uid, container.name);

const isAt = (found: PodContainer, { pod, container }: Place): boolean =>
  keyOf(found) === containerKey(pod.uid, container);

/** A container that waits for its restart has ended once more than it was restarted. A pod's shutdown is no crash. */
const endsOf = ({ pod, container }: PodContainer): number => {
  const { restartCount, startedAtMs, lastTermination } = container;
  const isShuttingDown = pod.deleting || pod.phase === 'Failed' || pod.phase === 'Succeeded';
  const isWaiting = startedAtMs === null && lastTermination !== null;
  return (
    restartCount + Number(isWaiting && (!isShuttingDown || lastTermination.reason === 'OOMKilled'))
  );
};

/** Returns how many terminations of a container that has no entry yet came before the Incident. */
const earlierEnds = (found: PodContainer, incident: Incident): number => {
  const { since } = incident.spec;
  const [ends, openedMs] = [endsOf(found), openedAtMs(incident)];
  if ((found.container.lastTermination?.finishedAtMs ?? 0) < openedMs) return ends;
  // Once counting has begun, every container that has ever terminated has an entry.
  if (incident.status?.occurrences !== undefined || found.pod.createdAtMs >= openedMs) return 0;
  const first = placeOf({ spec: incident.spec });
  if (first === undefined || !isAt(found, first)) return Math.max(0, ends - 1);
  // The subject of a symptom may have been waiting for its restart.
  const atOpening = first.restartCount + Number(since !== undefined);
  return Math.max(0, Math.min(ends - 1, atOpening));
};

const firstEntries = (
  { incident, containers }: CountInput,
  first: Place | undefined,
): readonly CountedContainer[] => {
  if (first === undefined) return [];
  const { pod, container: name, restartCount: run } = first;
  const subject = containers.find((each) => isAt(each, first));
  return [{ podUid: pod.uid, name, run, ends: subject ? earlierEnds(subject, incident) : run }];
};

/** Adds up the changes of one pass. */
class Tally {
  readonly totals: Occurrences;
  readonly entries: Map<string, CountedContainer>;
  readonly #input: CountInput;

  constructor(input: CountInput) {
    const { incident, containers } = input;
    const first = placeOf({ spec: incident.spec });
    // A restart takes the hash off its pod, whose replacement has the same one.
    const hashed = containers.map((each) => each.pod).filter((each) => each.templateHash !== '');
    const own = hashed.find(({ uid }) => uid === first?.pod.uid) ?? hashed[0];
    const openedAt = timeText(openedAtMs(incident));
    const podNames = first === undefined ? [] : [first.pod.name];
    this.#input = input;
    this.totals = {
      ...(incident.status?.occurrences ?? {
        count: 1,
        pods: podNames.length,
        oomKills: 0,
        crashes: 0,
        replacements: 0,
        replacementsAfterKill: 0,
        lastSeenAt: openedAt,
        lastOccurredAt: openedAt,
        podNames,
        template: first === undefined ? '' : (own?.templateHash ?? ''),
      }),
    };
    // The only pod may have lost its hash before the first report.
    if (this.#isLeak && this.totals.template === '') this.totals.template = own?.templateHash ?? '';
    const stored = incident.status?.occurrences
      ? (this.totals.containers ?? [])
      : firstEntries(input, first);
    this.entries = new Map(stored.map((each) => [containerKey(each.podUid, each.name), each]));
  }

  get #isLeak(): boolean {
    return this.#input.incident.spec.since === undefined;
  }

  /** Returns the entry of a container; `null` if there is no room for it, so that it cannot be counted. */
  #entryOf(found: PodContainer): CountedContainer | null {
    const known = this.entries.get(keyOf(found));
    if (known !== undefined) return known;
    if (found.pod.deleting || this.entries.size >= MAX.containers) return null;
    const ends = earlierEnds(found, this.#input.incident);
    return { podUid: found.pod.uid, name: found.container.name, ends };
  }

  /** Counts the runs of a container from `first` to `last` as having the problem, unless they are counted already. */
  #withRuns(
    entry: CountedContainer,
    { pod }: { pod: { name: string } },
    first: number,
    last: number,
  ) {
    const { totals } = this;
    const added = last - Math.max(first - 1, entry.run ?? -1);
    if (added <= 0 || (!this.#isLeak && entry.run !== undefined)) return entry;
    if (entry.run === undefined) {
      totals.pods += 1;
      const others = (totals.podNames ?? []).filter((name) => name !== pod.name);
      totals.podNames = [...others, pod.name].slice(-MAX.podNames);
    }
    if (this.#isLeak) {
      totals.count += added;
      totals.lastOccurredAt = timeText(this.#input.nowMs);
    }
    return { ...entry, run: last };
  }

  /** Kubernetes keeps only the last termination, whose reason stands for those that no leader has seen. */
  countEnds(found: PodContainer): void {
    const { totals } = this;
    const ends = endsOf(found);
    const entry = ends === 0 ? null : this.#entryOf(found);
    if (entry === null) return;
    const added = Math.max(0, ends - entry.ends);
    const { reason, finishedAtMs = this.#input.nowMs } = found.container.lastTermination ?? {};
    let next = { ...entry, ends: entry.ends + added };
    if (added > 0 && reason === 'OOMKilled') {
      totals.oomKills += added;
      const lastMs = Date.parse(totals.lastKilledAt ?? '') || 0;
      totals.lastKilledAt = timeText(Math.max(lastMs, finishedAtMs));
      // A run of the same program can fill its memory before the detector has a verdict.
      if (this.#isLeak && found.pod.templateHash === totals.template)
        next = this.#withRuns(next, found, entry.ends, ends - 1);
      next = { ...next, wasKilled: true };
    } else totals.crashes += added;
    this.entries.set(keyOf(found), next);
  }

  countShowing(found: PodContainer): void {
    const entry = this.#entryOf(found);
    if (entry === null) return;
    const { restartCount } = found.container;
    this.entries.set(keyOf(found), this.#withRuns(entry, found, restartCount, restartCount));
  }

  /** Counts the run for which a pod is being replaced, which may have left before any report saw it leak. */
  countTarget({ spec: { target, cause } }: HealingAction): void {
    const key = containerKey(target.uid, target.container);
    const run = Number(cause.measures['restartCount'] ?? 0);
    const entry = this.entries.get(key) ?? {
      podUid: target.uid,
      name: target.container,
      ends: run,
    };
    if (entry.run === undefined && this.entries.size < MAX.containers)
      this.entries.set(key, this.#withRuns(entry, { pod: target }, run, run));
  }

  /** Counts the replacement of a pod that has left, and drops its entry when no HealingAction is at work on it. */
  countDeparture(key: string, entry: CountedContainer): void {
    const { totals } = this;
    const { actions, nowMs } = this.#input;
    const onPod = actions.filter((each) => replacesPod(each) && isAboutPod(each, entry.podUid));
    const isOurs = onPod.some(hasActed);
    const isCounted = onPod.some(
      (each) => hasActed(each) && each.spec.target.container === entry.name,
    );
    if (isCounted && entry.isReplaced !== true) {
      totals.replacements += 1;
      totals.replacementsAfterKill += Number(entry.wasKilled === true);
    }
    const isRolledBack = actions.some((each) => isRollingBack(each, nowMs));
    const isInDoubt = !isOurs && onPod.some((each) => phaseOf(each) === 'Executing');
    if (entry.run !== undefined && entry.isReplaced !== true && !isInDoubt)
      totals.removedBy = isOurs || isRolledBack ? 'Homeostat' : 'Other';
    if (!isInDoubt && !(isOurs && onPod.some(isOpen))) this.entries.delete(key);
    else if (isCounted) this.entries.set(key, { ...entry, isReplaced: true });
  }
}

const tallyOf = (input: CountInput): Tally => {
  const { incident, containers, showing, actions } = input;
  const tally = new Tally(input);
  const present = new Map(containers.map((each) => [keyOf(each), each]));
  const replacing = actions.filter(
    (each) =>
      each.spec.incidentRef.name === incident.metadata.name && isOpen(each) && replacesPod(each),
  );
  for (const each of replacing)
    if (!each.spec.cause.since && hasActed(each)) tally.countTarget(each);
  for (const [key, entry] of tally.entries) {
    const found = present.get(key);
    if (found !== undefined) tally.countEnds(found);
    if (found === undefined || found.pod.deleting)
      tally.countDeparture(key, tally.entries.get(key) ?? entry);
  }
  // The diagnosis may blame another pod than the one with the strongest symptom.
  const blamed = replacing
    .filter(({ spec }) => spec.cause.since)
    .flatMap(
      ({ spec: { target } }) => present.get(containerKey(target.uid, target.container)) ?? [],
    );
  for (const found of [...showing, ...blamed]) tally.countShowing(found);
  for (const found of containers.filter(({ pod }) => !pod.deleting)) tally.countEnds(found);
  return tally;
};

const currentOf = ({ incident, containers, showing }: CountInput) => {
  const before = placeOf(incident);
  const shown = showing[0] ?? (before && containers.find((each) => isAt(each, before)));
  if (shown === undefined) return before;
  return {
    pod: { name: shown.pod.name, uid: shown.pod.uid },
    container: shown.container.name,
    restartCount: shown.container.restartCount,
  };
};

/** Counts what has happened since the stored status, and finds where the problem shows now. */
export const countOccurrences = (
  input: CountInput,
): { readonly current: IncidentStatus['current']; readonly occurrences: Occurrences } => {
  const { incident, showing, nowMs } = input;
  const { totals, entries } = tallyOf(input);
  const { oomKills = 0, crashes = 0 } = incident.status?.occurrences ?? {};
  const hasEnded = totals.oomKills + totals.crashes > oomKills + crashes;
  const isLeak = incident.spec.since === undefined;
  // During a rollout the problem shows in two templates, and stays with the first.
  const [template, ...others] = new Set(showing.flatMap(({ pod }) => pod.templateHash || []));
  return {
    occurrences: {
      ...totals,
      ...(isLeak && template !== undefined && others.length === 0 && { template }),
      ...((showing.length > 0 || input.isShowing === true || hasEnded) && {
        lastSeenAt: timeText(nowMs),
      }),
      containers: [...entries.values()],
    },
    current: currentOf(input),
  };
};

/** Returns whether new counts are worth a write of their own. */
export const areCountsDue = (
  before: Occurrences | undefined,
  now: Occurrences,
  nowMs: UnixMs,
): boolean => {
  if (before === undefined) return true;
  const waitMs = WRITE_MS_PER_CONTAINER * (before.containers?.length ?? 0);
  return (
    !isSameStatus(before, { ...now, lastSeenAt: before.lastSeenAt }) &&
    Math.abs(nowMs - Date.parse(before.lastSeenAt)) >= waitMs
  );
};
