// SPDX-License-Identifier: Apache-2.0
/** What all evidence says together: who suffers, and because of whom. Plain data: it crosses threads. */

import { type Observation, stated } from '../evidence/observation.ts';
import type { UnixMs } from '../runtime/clock.ts';
import {
  type ErrorClass,
  type FaultKind,
  type Party,
  type ReleaseEvidence,
  SURE,
} from './fault.ts';

/** Text that may quote telemetry or objects: log lines, span names, statements, names of ConfigMaps. */
export interface Quote {
  readonly text: string;
  /** The namespace that it came from, and the only one that may see it. Missing: unknown, so none may. */
  readonly namespace?: string | undefined;
  /** The classes of the errors that it quotes. Decisions read these fields, and never the text. */
  readonly errors?: readonly ErrorClass[];
  /** What the calls that it is about went to. Outside its namespace, a name is qualified as in DNS. */
  readonly hosts?: readonly string[];
}

/** Something that was seen and speaks for a cause, in one sentence with its figures. */
export interface Sign extends Quote {
  readonly observed?: Observation | undefined;
  /** A few traces that show it, in hex. */
  readonly traceIds: readonly string[];
  /** The ConfigMap whose edit it reports. */
  readonly configMap?: string;
  /** It comes from a log, into which clients can write. */
  readonly isLogged?: true;
}

/** One candidate for the cause. */
export interface Suspect {
  readonly party: Party;
  /** The one replica in which it shows; `null`: in several, or that is not known. */
  readonly podUid: string | null;
  /** Present if it has a fault that a node could cause. */
  readonly pods?: {
    /** The pod of each of some observations. */
    readonly uids: readonly string[];
    readonly sinceMs: UnixMs;
    /** False: only metrics show it, so it may come from a callee. */
    readonly isOwn: boolean;
  };
  readonly kind: FaultKind;
  /** If `kind` names a change: what the fault would be without that. */
  readonly ownKind?: FaultKind;
  /** Its requests take other steps than before, and nothing else speaks against it. */
  readonly isOnlyDifferent?: true;
  /** All that speaks against it is a delay that is far shorter than usual timeouts. */
  readonly isSlightDelay?: true;
  /** The uids of the workloads that report the fault, and whose newest pods at first did not. */
  readonly startedWell?: readonly string[];
  /** From 0 to 1. */
  readonly probability: number;
  /** Its first sign is a state that Kubernetes reports, not an inference. */
  readonly isFact?: boolean;
  /** No telemetry says that it calls the first suspect, or is called by it. */
  readonly isUnlinked?: true;
  /** Set by the checks for the report. It may come from a log, so no guard reads it. */
  readonly errorClass?: ErrorClass | undefined;
  /** The strongest first. */
  readonly signs: readonly Sign[];
  /** Present while its last release may be the cause. */
  readonly release?: ReleaseEvidence;
  /** A feature flag of its namespace that changed just before the fault, with its previous variant if that is known. */
  readonly flag?: { readonly key: string; readonly from?: string | undefined };
}

/** Somebody whose trouble the first suspect explains. Its text says what it suffers, in a clause with figures. */
export interface Victim extends Quote {
  readonly party: Party;
  /** Name of the next party on its way to the cause. */
  readonly through: string;
  /** It is also the root cause of another fault, such as a leak, which has done no harm yet. */
  readonly hasLatentFault?: true;
  /** The cause runs no pod, so it fails these requests whatever failed them before. */
  readonly isCutOff?: true;
  /** Only the time connects it with the cause. */
  readonly isUnlinked?: true;
}

/** One fault with all that follows from it. Faults that have nothing to do with each other are two. */
export interface Disturbance {
  readonly onsetMs: UnixMs;
  /** The party at which the fault shows most clearly, then its rivals, the likeliest first. */
  readonly suspects: readonly [Suspect, ...Suspect[]];
  /** Why the first suspect is not named as the cause, in a clause; `null`: it is. */
  readonly doubt: string | null;
  /** The nearest to the cause first. */
  readonly victims: readonly Victim[];
  /** The requests a second that a proxy has for the first suspect, if their rise explains the fault. */
  readonly overload?: { readonly before: number; readonly now: number };
  /** A proxy passes on failures that count for no backend. They look like its own, or like a silent backend. */
  readonly passedOn?: { readonly isTrusted: boolean };
  /** Of the first suspect and the StatefulSets of its namespace. */
  readonly fullClaims?: readonly {
    readonly workloadUid: string;
    readonly claim: string;
    readonly what: string;
  }[];
}

/** Tells whether its cause is certain enough to act on it, and to hold back what would be done to its victims. */
export const isSure = ({ doubt, suspects: [first] }: Disturbance): boolean =>
  doubt === null && first.probability >= SURE;

/** Tells whether a workload is the first suspect. */
export const isRootOf = ({ suspects: [first] }: Disturbance, workloadUid: string): boolean =>
  first.party.workload?.uid === workloadUid;

/** Onsets are estimates, each from a signal of its own. */
const ONSET_SLACK_MS = 300_000;

/**
 * Finds the disturbance that a trouble of a workload belongs to: its own first, else one that it suffers from.
 * What began well before a fault is no part of it.
 */
export const disturbanceOf = (
  all: readonly Disturbance[],
  workloadUid: string,
  sinceMs: UnixMs,
): Disturbance | null => {
  const timely = all.filter(({ onsetMs }) => sinceMs >= onsetMs - ONSET_SLACK_MS);
  return (
    timely.find((each) => isRootOf(each, workloadUid)) ??
    timely.find(({ victims }) =>
      victims.some(({ party }) => party.workload?.uid === workloadUid),
    ) ??
    null
  );
};

const withheld = ({ namespace }: Quote): string =>
  namespace === undefined
    ? 'details are not shown, because the namespace of their sender is unknown'
    : `details are in the telemetry of namespace ${namespace} and are not shown here`;

/**
 * Returns what a namespace may see of a disturbance: who is affected and the kind of fault, but no text or trace id
 * from another namespace. Whatever is written into an object, an Event or a notification must pass through this.
 */
export const visibleIn = (namespace: string, found: Disturbance): Disturbance => {
  const visible = ({ release, flag, ...suspect }: Suspect): Suspect => ({
    ...suspect,
    ...(release && suspect.party.workload?.namespace === namespace && { release }),
    ...(flag && suspect.party.workload?.namespace === namespace && { flag }),
    signs: suspect.signs.map((sign) =>
      sign.namespace === namespace
        ? sign
        : { namespace, ...stated(suspect.party.name, withheld(sign)), traceIds: [] },
    ),
  });
  const [first, ...others] = found.suspects;
  return {
    ...found,
    suspects: [visible(first), ...others.map(visible)],
    victims: found.victims.map((victim) =>
      victim.namespace === namespace
        ? victim
        : { ...victim, namespace, text: withheld(victim), errors: [], hosts: [] },
    ),
  };
};

/** Writes a probability in whole percent; never 100, which no diagnosis is. */
export const percentOf = ({ probability }: Suspect): number =>
  Math.min(99, Math.floor(100 * probability));
