// SPDX-License-Identifier: Apache-2.0
/** What `gatherCase` has read, and `buildCaseFile` makes the file of. */

import type { Incident, Violation } from '../../../api/incident.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { KubeObject } from '../../../kubernetes/client/resource.ts';
import type { CaseWorkload } from './case-file.ts';
import type { LogDigest } from './log-digest.ts';

/** The objects of one namespace, and the subject of the file among them. */
export interface CaseObjects {
  readonly namespace: string;
  readonly nowMs: UnixMs;
  /** When the fault began. Without an Incident, it only divides the recent from the usual. */
  readonly sinceMs: UnixMs;
  readonly workload: CaseWorkload;
  readonly incident: Incident | Violation | undefined;
  readonly incidents: readonly (Incident | Violation)[];
  /** By kind. A kind that could not be read is missing. */
  readonly objects: ReadonlyMap<string, readonly KubeObject[]>;
  /** False if quotes and values are withheld in the whole namespace. */
  readonly mayQuote: boolean;
}

/** A workload, or another owner of pods. */
export interface Member extends CaseWorkload {
  /** `Kind/name` */
  readonly key: string;
  readonly raw: KubeObject | undefined;
  /** Those that stand out come first. */
  readonly pods: readonly KubeObject[];
  /** How near it is to the fault, which sets its share of the file. */
  readonly weight: number;
  /** What its pods print, and the values of its settings, are not shown. */
  readonly isWithheld: boolean;
}

export interface ReadLog {
  readonly member: Member;
  readonly pod: string;
  readonly container: string;
  /** The container run has ended. */
  readonly hasEnded: boolean;
  readonly weight: number;
  readonly digest: LogDigest;
}

export interface CaseFacts extends CaseObjects {
  /** The nearest first. */
  readonly members: readonly Member[];
  readonly logs: readonly ReadLog[];
  /** What could not be read, and why. */
  readonly gaps: readonly { readonly what: string; readonly why: string }[];
}

export const ofKind = ({ objects }: CaseObjects, ...kinds: readonly string[]): KubeObject[] =>
  kinds.flatMap((kind) => objects.get(kind) ?? []);

/** Every object has its `kind`, which `gatherCase` adds. */
export const keyOf = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;

export const workloadKey = ({ kind, name }: CaseWorkload): string => `${kind}/${name}`;

/** Text and values that belong to no one workload are withheld as soon as those of any workload are. */
export const withholdsShared = ({ mayQuote, members }: CaseFacts): boolean =>
  !mayQuote || members.some(({ isWithheld }) => isWithheld);
