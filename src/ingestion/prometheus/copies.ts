// SPDX-License-Identifier: Apache-2.0
/** Picks one of several targets that count the same things. Copies at one address and in one job are removed by the query. */
import { isIP } from 'node:net';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ClusterLabels } from '../../base/domain/telemetry/cluster-labels.ts';
import type { Counted, Counters, Snapshot } from './counters.ts';
import { someCounter } from './growth.ts';
import type { Labels, Named } from './source.ts';

/** Ports of one pod that are compared with each other. More are taken for processes of their own. */
const MAX_PORTS = 8;
/** Of two scrapes that begin within this time, either may have read the counters first. */
const OVERLAPPING_MS = 1_000;
/** The totals of two processes with the same load contradict each other only now and then. */
const APART_MS = 3_600_000;

/** A target, for as long as it is remembered. */
export interface Tracked {
  readonly subject: Named;
  readonly job: string;
  readonly instance: string;
  /** Without the address. */
  cluster: ClusterLabels;
  timeMs: UnixMs;
  readonly counters: Counters | null;
}

/** The kubelet's job may scrape memory twice: with the control group, which sorts first, and without. */
export const jobOf = ({ id, job = '' }: Labels): string => `${id === undefined} ${job}`;

/** The host of an `instance` label. */
export const hostOf = (instance = ''): string => instance.replace(/^\[|\]?(:\d+)?$/g, '');

/** Two jobs that scrape one object count the same things, if they are in one cluster or have one address. */
const placesOf = ({ subject, cluster, instance }: Tracked): readonly string[] =>
  [cluster, hostOf(instance)].map((each) => JSON.stringify([subject, each]));

const ofFirstJobs = (targets: readonly Tracked[]): readonly Tracked[] => {
  const placed = targets.map((target) => ({ target, job: target.job, places: placesOf(target) }));
  const first = new Map<string, string>();
  for (const { job, places } of placed)
    for (const place of places) if (job <= (first.get(place) ?? job)) first.set(place, job);
  return placed
    .filter(({ job, places }) => places.every((place) => first.get(place) === job))
    .map(({ target }) => target);
};

/** Two ports of one address, or the two addresses of a dual-stack pod. */
const mayBeOnePod = (a: Tracked, b: Tracked): boolean => {
  const [one, other] = [hostOf(a.instance), hostOf(b.instance)];
  return one === other || isIP(one) * isIP(other) === 4 * 6;
};

/** Returns whether one process cannot have had the totals of `a`, and then those of `b`. */
const contradicts = (a: Snapshot, b: Snapshot): boolean =>
  (a.timeMs === b.timeMs || b.timeMs - a.timeMs >= OVERLAPPING_MS) &&
  someCounter(a.totals, (value, key, part) => {
    const later = b.totals.get(key)?.values;
    return (later === undefined ? 0 : (later.get(part) ?? value)) < value;
  });

/** Only scrapes that overlap in time are compared: a restart between them shows as a fall in one of the two. */
const areTwoProcesses = (a: Tracked, b: Tracked): boolean => {
  const [[a0, a1] = [], [b0, b1] = []] = [a.counters?.snapshots, b.counters?.snapshots];
  if (!a0 || !a1 || !b0 || !b1 || a0.timeMs > b1.timeMs || b0.timeMs > a1.timeMs) return false;
  return [a0, a1].some((x) => [b0, b1].some((y) => contradicts(x, y) || contradicts(y, x)));
};

export class Copies {
  /** For each port, until when each port before it counts as another process. */
  readonly #apart = new WeakMap<Tracked, WeakMap<Tracked, UnixMs>>();
  /** For each port, the first one that shows the same process. */
  readonly #originals = new WeakMap<Tracked, Tracked>();
  /** Who last counted for an object, and until when. */
  readonly #counted = new Map<string, { readonly by: string; readonly untilMs: UnixMs }>();

  /** Returns the targets that count, of those that are present now. */
  pick(present: readonly Tracked[]): ReadonlySet<Tracked> {
    const picked = new Set(ofFirstJobs(present));
    const ofPods = [...picked].filter(({ counters }) => counters?.isScrapedPod);
    const byPod = Map.groupBy(ofPods, ({ subject, cluster }) => JSON.stringify([subject, cluster]));
    for (const all of byPod.values()) {
      const ports = all.sort((a, b) => (a.instance < b.instance ? -1 : 1)).slice(0, MAX_PORTS);
      for (const [at, port] of ports.entries()) {
        const original = ports.slice(0, at).find((each) => this.#isCopy(port, each));
        if (original === undefined) continue;
        picked.delete(port);
        this.#originals.set(port, this.#originals.get(original) ?? original);
      }
    }
    return picked;
  }

  /** Returns whether no copy has counted a part of an interval, as while the scrapes of the picked target failed. */
  admit(target: Tracked, { fromMs, timeMs }: Counted): boolean {
    const { subject, cluster, job, instance } = target;
    const original = (this.#originals.get(target) ?? target).instance;
    const claims = [
      ...placesOf(target).map((place) => [place, job] as const),
      [JSON.stringify([subject, cluster, job, original]), instance] as const,
    ];
    const isCounted = claims.some(([key, by]) => {
      const last = this.#counted.get(key);
      return last !== undefined && last.by !== by && last.untilMs > fromMs;
    });
    if (!isCounted) for (const [key, by] of claims) this.#counted.set(key, { by, untilMs: timeMs });
    return !isCounted;
  }

  /** Forgets what was counted before a time. */
  expire(beforeMs: UnixMs): void {
    for (const [key, { untilMs }] of this.#counted)
      if (untilMs < beforeMs) this.#counted.delete(key);
  }

  /** Two ports show one process until their totals contradict that. */
  #isCopy(port: Tracked, other: Tracked): boolean {
    if (!mayBeOnePod(port, other)) return false;
    const apart = this.#apart.get(port) ?? new WeakMap<Tracked, UnixMs>();
    if (areTwoProcesses(port, other)) {
      this.#apart.set(port, apart.set(other, port.timeMs + APART_MS));
      if (this.#originals.get(port) === other) this.#originals.delete(port);
    }
    return port.timeMs >= (apart.get(other) ?? 0);
  }
}
