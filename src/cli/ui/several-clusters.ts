// SPDX-License-Identifier: Apache-2.0
/** Reads several clusters for one console. Each is connected to and read on its own, so none waits for another. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock, MonoMs, UnixMs } from '../../base/domain/runtime/clock.ts';
import { redact } from '../../base/domain/text/redact.ts';
import type { Clusters } from '../../console/clusters.ts';
import type { ClusterRow } from '../../console/model/clusters.ts';
import type { Missing, Part } from '../../console/model/parts.ts';
import { Refused } from '../../console/request-checks.ts';
import { readView } from '../../console/screens.ts';
import type { Backend } from '../../console/server.ts';
import {
  clusterRow,
  staleCluster,
  unknownCluster,
  worstClusterFirst,
} from '../../console/views/clusters.ts';

/** The pause between two reads of a cluster while the overview is open, and how long a read counts as current. */
const READ_MS = { pause: 5_000, current: 15_000 } as const;

/** A browser has six connections to the console, which requests for a cluster that hangs must not use up. The page retries. */
const CONNECT_WAIT_MS = 1_000;

type Opened = Backend & { close(): Promise<void> };
type Time = Pick<Clock, 'monoMs' | 'wallMs'>;

/** Connects to a context, or says why that failed. It is called again until it succeeds. */
export type Open = (context: string) => Promise<Part<Opened>>;

const unexpected = (error: unknown): Missing => ({
  what: 'current data',
  reason: 'Unreachable',
  message: `The cluster could not be read: ${redact(String(error))}.`,
  command: 'kubectl cluster-info',
});

class Member {
  readonly #context: string;
  readonly #open: Open;
  readonly #clock: Time;
  #opening: Promise<Part<Opened>> | null = null;
  #backend: Opened | null = null;
  #last: { row: ClusterRow; at: MonoMs; atMs: UnixMs } | null = null;
  #isReading = false;
  #isClosed = false;

  constructor(context: string, open: Open, clock: Time) {
    this.#context = context;
    this.#open = open;
    this.#clock = clock;
  }

  /** Callers at the same time share one attempt. */
  backend(): Promise<Part<Opened>> {
    this.#opening ??= this.#open(this.#context)
      .catch((error: unknown): Part<Opened> => ({ missing: unexpected(error) }))
      .then(async (opened) => {
        this.#backend = opened.value ?? null;
        if (opened.missing) this.#opening = null;
        if (this.#isClosed) await this.#backend?.close();
        return opened;
      });
    return this.#opening;
  }

  /** What is known now. Starts a read if one is due. */
  row(): ClusterRow {
    const last = this.#last;
    // The monotonic clock stands still while a laptop sleeps.
    const ageMs = last
      ? Math.max(this.#clock.monoMs() - last.at, this.#clock.wallMs() - last.atMs)
      : Number.POSITIVE_INFINITY;
    if (ageMs >= READ_MS.pause && !this.#isReading) void this.#refresh();
    if (last === null) return unknownCluster(this.#context, null);
    return ageMs < READ_MS.current ? last.row : staleCluster(last.row, last.atMs);
  }

  /** Does not wait for an attempt to connect, which may hang. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#backend?.close();
  }

  async #refresh(): Promise<void> {
    this.#isReading = true;
    const row = await this.#read().catch((error: unknown) =>
      unknownCluster(this.#context, unexpected(error)),
    );
    this.#last = { row, at: this.#clock.monoMs(), atMs: this.#clock.wallMs() };
    this.#isReading = false;
  }

  async #read(): Promise<ClusterRow> {
    const { value: backend, missing } = await this.backend();
    if (missing) return unknownCluster(this.#context, missing);
    const { settings } = backend;
    const view = await readView('overview', {}, { reader: backend.reader({}), settings });
    return clusterRow(this.#context, settings.scope, view);
  }
}

/** Starts to connect to each context, and returns at once. */
export const severalClusters = (
  contexts: readonly string[],
  open: Open,
  clock: Time,
): Clusters<Backend> & { close(): Promise<unknown> } => {
  const members = new Map(contexts.map((name) => [name, new Member(name, open, clock)]));
  const rows = () => [...members.values()].map((member) => member.row());
  rows();
  return {
    contexts,
    overview: () => ({
      nowMs: clock.wallMs(),
      missing: [],
      clusters: rows().sort(worstClusterFirst),
    }),
    backendOf: async (context) => {
      const member = members.get(context);
      const opened = await Promise.race([
        member?.backend(),
        sleep(CONNECT_WAIT_MS, undefined, { ref: false }),
      ]);
      if (opened?.value) return opened.value;
      const problem = opened?.missing ?? member?.row().problem;
      const why = problem?.message ?? 'Its API server or its credential plugin has not responded.';
      throw new Refused(
        503,
        `Not connected to context ${context}. ${why} The console keeps trying.`,
      );
    },
    close: () => Promise.all([...members.values()].map((member) => member.close())),
  };
};
