// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../runtime/clock.ts';

/** The longest key of a fault. */
export const MAX_FAULT_KEY = 512;

/** A finding as it was recorded, which is enough for another process to see whether it goes on. */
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
  /** Of the Incident, which says nothing about a workload in another one. */
  readonly namespace: string;
  readonly workloadUid: string;
  readonly quantity: string;
}
