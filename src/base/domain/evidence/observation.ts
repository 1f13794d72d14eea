// SPDX-License-Identifier: Apache-2.0
/** The fields beside a sentence of evidence. Other texts are worded from these, and never cut out of the sentence. */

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

/** What a detector adds to its clause. */
export interface Wording {
  readonly type?: ObservationType;
  /** The clause without its statistics. */
  readonly brief?: string;
  /** Of harm to requests: the brief form in the past tense. */
  readonly past?: string;
}

export interface Observation extends Wording {
  /** The workload or service that it is about. */
  readonly subject: string;
  /** The clause that follows the subject. */
  readonly fact: string;
  readonly type: ObservationType;
  /** What was observed, apart from the measured values, which change in every pass. */
  readonly topic: string;
}

/** Returns a sentence with its fields. Without a `topic`, the fact must have no measured value. */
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
