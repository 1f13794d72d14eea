// SPDX-License-Identifier: Apache-2.0
/** What the controllers and the analysis exchange about livelocks. Plain data: it crosses threads. */
import type { ConcurrencyFinding } from './concurrency.ts';

/** The only field outside the pod template that is watched for conflicts between controllers. */
export const REPLICAS_FIELD = 'spec.replicas';

/** A value, and the field manager that wrote it. */
export interface FieldWrite {
  readonly manager: string;
  readonly value: string;
}

/** One field manager has put back the value that a field had before another changed it. */
export interface FieldRevert {
  readonly workloadUid: string;
  /** For example `spec.template.spec.containers[web].image`. */
  readonly field: string;
  readonly undone: FieldWrite;
  readonly restored: FieldWrite;
}

/** A livelock of a workload. It may be too young to have opened an Incident. */
export interface Livelock extends Pick<ConcurrencyFinding, 'kind' | 'subject' | 'summary'> {
  readonly workloadUid: string;
}

/** Returns whether a livelock is a fight over a field of the pod template, which a rollback would write too. */
export const isOverTemplate = ({ kind, subject }: Livelock): boolean =>
  kind === 'ControllerFight' && subject !== REPLICAS_FIELD;
