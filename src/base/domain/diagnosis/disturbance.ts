// SPDX-License-Identifier: Apache-2.0
/**
 * The result of the root cause analysis. A disturbance is one fault, with the suspects that may have caused it and the
 * victims that suffer from it. Each of those is a "party": a workload, or another node of the service graph. Plain
 * data: it crosses threads.
 */
import { type Observation, stated } from '../evidence/observation.ts';
import type { UnixMs } from '../runtime/clock.ts';
import {
  type ErrorClass,
  type FaultKind,
  MIN_CAUSE_PROBABILITY,
  type Party,
  type ReleaseEvidence,
} from './fault.ts';

/** Text that may quote telemetry or objects: log lines, span names, statements, names of ConfigMaps. */
export interface Quote {
  readonly text: string;
  /** The namespace that the text came from, and the only one that may see it. If missing, no namespace may. */
  readonly namespace?: string | undefined;
  /** The classes of the errors that it quotes. Decisions read these fields, and never the text. */
  readonly errors?: readonly ErrorClass[];
  /** The hosts of the calls that the text is about. A host in another namespace is qualified as in DNS. */
  readonly hosts?: readonly string[];
}

/** An observation that points to a suspect, as one sentence with its numbers. */
export interface Sign extends Quote {
  readonly observed?: Observation | undefined;
  /** A few traces that show it, in hex. */
  readonly traceIds: readonly string[];
  /** The ConfigMap whose edit the sign reports. */
  readonly configMap?: string;
  /** The sign comes from a log, into which clients can get text. */
  readonly isLogged?: true;
}

/** One candidate for the cause. */
export interface Suspect {
  readonly party: Party;
  /** The only replica that shows the fault. `null` if several do, or if that is unknown. */
  readonly podUid: string | null;
  /** Present if the fault is of a kind that a node could cause. */
  readonly pods?: {
    /** For a sample of the observations: the pod in which each was made. */
    readonly uids: readonly string[];
    readonly sinceMs: UnixMs;
    /** False if only metrics show the fault, so that it may come from a callee. */
    readonly isOwn: boolean;
  };
  readonly kind: FaultKind;
  /** If `kind` blames a change: the kind that the fault would have without that change. */
  readonly ownKind?: FaultKind;
  /** The only evidence is that the suspect's requests take other steps than before. */
  readonly isOnlyDifferent?: true;
  /** The only evidence is a delay that is far shorter than usual timeouts. */
  readonly isSlightDelay?: true;
  /** Besides its symptoms, the only evidence is a log. */
  readonly isOnlyLogged?: true;
  /** The uids of the workloads that report the fault, although their newest pods worked at first. */
  readonly startedWell?: readonly string[];
  /** From 0 to 1. */
  readonly probability: number;
  /** The first sign is a state that Kubernetes reports, not an inference. */
  readonly isFact?: boolean;
  /** No telemetry shows calls between this suspect and the first one. */
  readonly isUnlinked?: true;
  /** Set by the checks for the report. It may come from a log, so no guard reads it. */
  readonly errorClass?: ErrorClass | undefined;
  /** The strongest first. */
  readonly signs: readonly Sign[];
  /** Present while the suspect's last release may be the cause. */
  readonly release?: ReleaseEvidence;
  /** A feature flag in the suspect's namespace that changed just before the fault, with its previous variant if known. */
  readonly flag?: { readonly key: string; readonly from?: string | undefined };
}

/** A party whose failures the first suspect explains. `text` describes them, in a clause with numbers. */
export interface Victim extends Quote {
  readonly party: Party;
  /** The name of the next party on the call path to the cause. */
  readonly through: string;
  /** The victim is also the root cause of another fault, such as a leak, which has done no harm yet. */
  readonly hasLatentFault?: true;
  /** The cause has no running pod, so it now fails these requests, whatever made them fail before. */
  readonly isCutOff?: true;
  /** Only the timing connects the victim with the cause. */
  readonly isUnlinked?: true;
}

/** One fault with all its effects. Unrelated faults are separate disturbances. */
export interface Disturbance {
  readonly onsetMs: UnixMs;
  /** The party at which the fault shows most clearly, then the alternatives, the likeliest first. */
  readonly suspects: readonly [Suspect, ...Suspect[]];
  /** Why the first suspect is not named as the cause, in a clause. `null` if it is named. */
  readonly doubt: string | null;
  /** The nearest to the cause first. */
  readonly victims: readonly Victim[];
  /** The requests per second that a proxy sends to the first suspect, if their rise explains the fault. */
  readonly overload?: {
    readonly before: number;
    readonly now: number;
    /** By now fewer requests succeed than before the rise. */
    readonly servesFewer?: true;
  };
  /** A proxy passes on failures that count for no backend. They look like its own, or like a silent backend. */
  readonly passedOn?: { readonly isTrusted: boolean };
  /** The full volume claims of the first suspect, and of the StatefulSets in its namespace. */
  readonly fullClaims?: readonly {
    readonly workloadUid: string;
    readonly claim: string;
    readonly what: string;
  }[];
}

/** Returns whether the cause is certain enough to act on it, and to hold back actions on its victims. */
export const isSure = ({ doubt, suspects: [first] }: Disturbance): boolean =>
  doubt === null && first.probability >= MIN_CAUSE_PROBABILITY;

/** Returns whether a workload is the first suspect. */
export const isRootOf = ({ suspects: [first] }: Disturbance, workloadUid: string): boolean =>
  first.party.workload?.uid === workloadUid;

/** How far two onsets of one fault may differ. Each is estimated from a different signal. */
const ONSET_SLACK_MS = 300_000;

/**
 * Finds the disturbance that explains a workload's symptom: preferably one that the workload has caused, otherwise one
 * of which it is a victim. A symptom that began (`sinceMs`) well before a disturbance is not part of it.
 */
export const disturbanceOf = (
  all: readonly Disturbance[],
  workloadUid: string,
  sinceMs: UnixMs,
): Disturbance | null => {
  const candidates = all.filter(({ onsetMs }) => sinceMs >= onsetMs - ONSET_SLACK_MS);
  const asCause = candidates.find((disturbance) => isRootOf(disturbance, workloadUid));
  if (asCause !== undefined) return asCause;
  const asVictim = candidates.find(({ victims }) =>
    victims.some(({ party }) => party.workload?.uid === workloadUid),
  );
  return asVictim ?? null;
};

const withheldText = ({ namespace }: Quote): string =>
  namespace === undefined
    ? 'details are not shown, because the namespace of their sender is unknown'
    : `details are in the telemetry of namespace ${namespace} and are not shown here`;

/**
 * Returns what a namespace may see of a disturbance: who is affected and the kind of fault, but no text or trace id
 * from another namespace. Whatever is written into an object, an Event or a notification must pass through this.
 */
export const visibleIn = (namespace: string, disturbance: Disturbance): Disturbance => {
  // `release` and `flag` are taken out, and put back only for a suspect in this namespace.
  const visibleSuspect = ({ release, flag, ...suspect }: Suspect): Suspect => ({
    ...suspect,
    ...(release && suspect.party.workload?.namespace === namespace && { release }),
    ...(flag && suspect.party.workload?.namespace === namespace && { flag }),
    signs: suspect.signs.map((sign) =>
      sign.namespace === namespace
        ? sign
        : { namespace, ...stated(suspect.party.name, withheldText(sign)), traceIds: [] },
    ),
  });
  const [first, ...others] = disturbance.suspects;
  return {
    ...disturbance,
    suspects: [visibleSuspect(first), ...others.map(visibleSuspect)],
    victims: disturbance.victims.map((victim) =>
      victim.namespace === namespace
        ? victim
        : { ...victim, namespace, text: withheldText(victim), errors: [], hosts: [] },
    ),
  };
};

/** Returns the probability in whole percent. It stops at 99, because no diagnosis is certain. */
export const percentOf = ({ probability }: Suspect): number =>
  Math.min(99, Math.floor(100 * probability));
