// SPDX-License-Identifier: Apache-2.0
/** The faults that open Incidents record. They let a restarted operator check whether each fault still goes on. */
import type { UnixMs } from '../runtime/clock.ts';

/** The maximum length of {@link RecordedFault.key}. */
export const MAX_FAULT_KEY = 512;

/** A detector's finding, as an Incident stores it. */
export interface RecordedFault {
  readonly sinceMs: UnixMs;
  readonly classification: string;
  readonly summary: string;
  readonly measures: Readonly<Record<string, number>>;
  /** See `Symptom.key`. */
  readonly key?: string | undefined;
}

/** A symptom that an open Incident records. */
export interface OpenFault extends RecordedFault {
  /** Stays the same while the Incident is open. */
  readonly id: string;
  /** The Incident's namespace. An Incident is not trusted about a workload in another namespace. */
  readonly namespace: string;
  readonly workloadUid: string;
  readonly quantity: string;
}
