// SPDX-License-Identifier: Apache-2.0
/** The case file: what is known about one Incident or workload, as numbered items, and the menu of what can be done. */

import type { LogRequest } from '../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { KubeObject, ResourceType } from '../../../kubernetes/client/resource.ts';
import type { MenuEntry } from '../menu/menu.ts';

/** The most characters of the text, with its headings and the menu. */
export const MAX_CASE_CHARS = 24_000;

/** The sections, in the order of the text. */
export const CASE_ITEM_KINDS = [
  'Symptom',
  'Change',
  'Workload',
  'Network',
  'Storage',
  'Event',
  'Log',
  'Diagnosis',
  'Gap',
] as const;
export type CaseItemKind = (typeof CASE_ITEM_KINDS)[number];

export interface CaseItem {
  /** From 1, without gaps. An answer cites it. */
  readonly number: number;
  readonly kind: CaseItemKind;
  /** What it is about, as `Kind/name`. */
  readonly object: string;
  /** One line, masked. Parts of it come from programs and their clients. */
  readonly text: string;
}

export interface CaseWorkload {
  readonly kind: string;
  readonly name: string;
}

/** What a case file is made for: an Incident by its name, or a workload, whose open Incident is used if it has one. */
export type CaseRequest = {
  /** If false, no log is read, and the file is as with `no-log-quotes`. */
  readonly quotes?: boolean;
} & ({ readonly incident: string } | { readonly workload: CaseWorkload });

export type CaseSubject = CaseRequest & { readonly namespace: string };

export interface CaseFile {
  readonly namespace: string;
  readonly incident?: { readonly name: string; readonly uid: string };
  readonly workload: CaseWorkload;
  /** The workloads of the namespace, of which an answer may name one as the cause. */
  readonly workloads: readonly CaseWorkload[];
  readonly madeAtMs: UnixMs;
  /** A digest of what makes the file stale when it changes. */
  readonly basis: string;
  readonly items: readonly CaseItem[];
  readonly menu: readonly MenuEntry[];
}

/** Reads with the credentials of whoever wants the file. Each method throws if it is refused or fails. */
export interface CaseReader {
  /** Returns no objects for a type that the cluster does not have. */
  list(type: ResourceType, namespace: string): Promise<readonly KubeObject[]>;
  /** Reads the Namespace itself, for its opt-out from quotes. */
  namespace(name: string): Promise<KubeObject>;
  /** Reads a log with the node's timestamps: its end, or what follows `sinceMs`. */
  log(from: LogRequest): Promise<string>;
}
