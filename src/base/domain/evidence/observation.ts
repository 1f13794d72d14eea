// SPDX-License-Identifier: Apache-2.0
/**
 * The structured form of a sentence of evidence. Other texts, such as titles and notifications, are built from these
 * fields, and are never cut out of the sentence.
 */

export const OBSERVATION_TYPES = {
  Error: 'quotes an error',
  Status: 'quotes only a status code',
  Measurement: 'how many requests fail or are slow',
  Comparison: 'the same for a release, against the previous one',
  Change: 'a change before the fault',
  Outage: 'what Kubernetes reports',
  Crash: 'a container has terminated',
  OOMKill: 'the same for lack of memory',
  Alert: 'an alert of Alertmanager',
  Forecast: 'something will be full',
  Concurrency: 'a deadlock, livelock, race or stale read',
  Other: 'anything else',
} as const;

export type ObservationType = keyof typeof OBSERVATION_TYPES;

/** The optional fields that a detector can supply with its clause. */
export interface Wording {
  readonly type?: ObservationType;
  /** The clause without its statistics. */
  readonly brief?: string;
  /** For harm to requests: `brief` in the past tense. */
  readonly past?: string;
}

export interface Observation extends Wording {
  /** The workload or service that the observation is about. */
  readonly subject: string;
  /** The clause that follows the subject. */
  readonly fact: string;
  readonly type: ObservationType;
  /** What was observed, without the measured values, so that it stays the same from one pass to the next. */
  readonly topic: string;
}

/** Builds a sentence together with its fields. Pass a `topic` if `fact` contains a measured value. */
export const stated = (
  subject: string,
  fact: string,
  { type = 'Other', topic = fact, ...forms }: Wording & { readonly topic?: string } = {},
): { readonly text: string; readonly observed: Observation } => ({
  text: `${subject}: ${fact}.`,
  observed: { ...forms, subject, fact, type, topic },
});

export const typeOfTermination = (reason: string | undefined): ObservationType =>
  reason === 'OOMKilled' ? 'OOMKill' : 'Crash';
