// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { LogLine } from '../../base/domain/telemetry/telemetry.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { PodDirectory } from '../core/pod-directory.ts';

export const MAX_MATCHES = 100;
/** Of one workload, since each is tried on every line, in a thread that all tenants share. */
export const MAX_TEXTS = 32;
const KEPT_MS = 300_000;

export interface Search {
  /** In lower case. */
  readonly text: string;
  readonly sinceMs: UnixMs;
  /** The last ones to arrive. */
  readonly matches: { readonly atMs: UnixMs; readonly podUid: string }[];
  /** The time of the newest line without the text. */
  otherMs: UnixMs | null;
}

const search = (
  searches: readonly Search[],
  line: LogLine,
  podUid: string,
  nowMs: UnixMs,
): void => {
  const body = `${line.text()}\n${line.exception?.() ?? ''}`.toLowerCase();
  const atMs = Math.min(line.timeMs, nowMs);
  for (const each of searches)
    if (!body.includes(each.text)) each.otherMs = Math.max(each.otherMs ?? 0, atMs);
    else if (each.matches.push({ atMs, podUid }) > MAX_MATCHES) each.matches.shift();
};

/** Looks for the texts of `logText` triggers in the logs of their workloads. It keeps no line. */
export class LogSearches {
  readonly #pods: PodDirectory;
  readonly #byWorkload = new OnDemand<string, OnDemand<string, Search>>(KEPT_MS);

  constructor(pods: PodDirectory) {
    this.#pods = pods;
  }

  /** Begins or renews a search; `null`: the workload has too many. */
  read(workloadUid: string, contains: string, nowMs: UnixMs): Search | null {
    const own = this.#byWorkload.read(workloadUid, nowMs, () => new OnDemand(KEPT_MS));
    const text = contains.toLowerCase();
    if (own.size >= MAX_TEXTS && own.peek(text) === undefined) return null;
    return own.read(text, nowMs, () => ({ text, sinceMs: nowMs, matches: [], otherMs: null }));
  }

  take(lines: readonly LogLine[], nowMs: UnixMs): void {
    if (this.#byWorkload.size === 0) return;
    let sender:
      | { claim: IdentityClaim; podUid: string; searches: readonly Search[] | undefined }
      | undefined;
    for (const line of lines) {
      if (sender?.claim !== line.claim) {
        const podUid = this.#pods.podUid(line.claim) ?? '';
        const uid = this.#pods.containersOf(podUid)[0]?.ref.workload?.uid ?? '';
        sender = { claim: line.claim, podUid, searches: this.#byWorkload.peek(uid)?.values() };
      }
      if (sender.searches) search(sender.searches, line, sender.podUid, nowMs);
    }
  }

  expire(nowMs: UnixMs): void {
    this.#byWorkload.expire(nowMs, (own) => own.expire(nowMs));
  }
}
