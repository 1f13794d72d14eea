// SPDX-License-Identifier: Apache-2.0
/** Follows which OTLP senders are not heard, and whether some cannot be identified. It works per request. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  admittingValue,
  UNKNOWN_ACCOUNT,
  type UnheardSource,
  UnheardTable,
} from '../../base/domain/telemetry/unheard.ts';
import type { SenderFacts } from './semantics/batch-draft.ts';
import type { Authority } from './semantics/identity-claim.ts';
import type { ExportJob } from './server/port-messages.ts';

/** A new pod is unattributed until its address is known, so a sender counts only if it stays so without a long gap. */
const UNATTRIBUTED = { lastsMs: 30_000, gapMs: 90_000, senders: 256 } as const;

const MAX_FORWARDERS = 1_024;

/** `NAMESPACE/SERVICEACCOUNT` of an unlisted pod. */
const accountOf = ({ speaksFor, sender }: ExportJob): string | undefined =>
  typeof speaksFor === 'object' && sender?.kind === 'pod'
    ? `${sender.namespace}/${sender.serviceAccount}`
    : undefined;

/** The namespaces of a credential are its owner's choice, so nothing is missing there. */
const unheardIn = (job: ExportJob, { unheard }: SenderFacts): UnheardSource[] => {
  if (unheard.size === 0) return [];
  if (job.speaksFor === '*')
    return [...unheard].flatMap(({ claim: { namespace }, isRenamed }) =>
      namespace === undefined
        ? []
        : { name: isRenamed ? `${namespace}/${UNKNOWN_ACCOUNT}` : namespace, dropped: 1 },
    );
  const name = accountOf(job);
  return name === undefined ? [] : [{ name, dropped: unheard.size }];
};

export class SenderWatch {
  readonly #unheard = new UnheardTable();
  readonly #unattributed = new Map<string, { readonly sinceMs: UnixMs; lastMs: UnixMs }>();
  /** Unlisted ServiceAccounts of trusted namespaces that have passed on resources of other namespaces or of nodes. */
  readonly #forwarders = new Set<string>();
  readonly #trustedNamespaces: readonly string[];

  constructor(trustedNamespaces: readonly string[]) {
    this.#trustedNamespaces = trustedNamespaces;
  }

  /**
   * What a request may report on. A proxy in a trusted namespace counts for all namespaces, and any tenant could pose
   * as one through a Collector there that believes its senders. So a forwarder speaks for nothing until it is listed.
   */
  authorityOf(job: ExportJob): Authority {
    if (job.isPolled) return 'polled';
    return this.#forwarders.has(accountOf(job) ?? '') ? [] : job.speaksFor;
  }

  #noteForwarder(job: ExportJob, { unheard }: SenderFacts): void {
    const account = unheard.values().some(({ isCutOff }) => isCutOff) ? accountOf(job) : undefined;
    if (account === undefined || this.#forwarders.size >= MAX_FORWARDERS) return;
    if (this.#trustedNamespaces.some((each) => account.startsWith(`${each}/`)))
      this.#forwarders.add(account);
  }

  /** Takes an accepted request. @returns the remedy to tell its sender, or nothing */
  note(job: ExportJob, facts: SenderFacts): string {
    const { sender, isRelay, receivedAtMs: nowMs } = job;
    if (facts.hasUnattributed && !isRelay) {
      const key = JSON.stringify(sender ?? null);
      const run = this.#unattributed.get(key);
      if (run !== undefined) run.lastMs = nowMs;
      else if (this.#unattributed.size < UNATTRIBUTED.senders)
        this.#unattributed.set(key, { sinceMs: nowMs, lastMs: nowMs });
    }
    this.#noteForwarder(job, facts);
    const sources = unheardIn(job, facts);
    for (const each of sources) this.#unheard.note(each, nowMs);
    const [first] = sources;
    return first === undefined
      ? ''
      : `to let it report on other namespaces, an administrator must add ${first.name} to the chart value ${admittingValue(first)}`;
  }

  /** Forgets the senders that have gone, and reports on the others. */
  status(nowMs: UnixMs) {
    let hasUnattributed = false;
    for (const [key, { sinceMs, lastMs }] of this.#unattributed)
      if (nowMs - lastMs > UNATTRIBUTED.gapMs) this.#unattributed.delete(key);
      else hasUnattributed ||= lastMs - sinceMs >= UNATTRIBUTED.lastsMs;
    return { unheard: this.#unheard.list(nowMs), hasUnattributed };
  }
}
