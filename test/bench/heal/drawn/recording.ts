// SPDX-License-Identifier: Apache-2.0
// The file of a run. It has observations and no judgement, so that it can be scored again. Pure.
import type { BackendCase } from '../backends/draw.ts';
import { type Health, type SeenAction, type SeenIncident, troubleIn } from '../observation.ts';
import type { Message } from '../receivers.ts';
import type { Drawn, Telemetry } from './draw.ts';
import type { Mutation } from './mutation.ts';

export type AnyCase = Drawn | BackendCase;

/** What is decided only while a case runs. */
export interface Details {
  mutation?: Mutation | undefined;
  /** The table, column or file that the fault hits. */
  choice?: string;
  /** The pods that got the fault. */
  pods?: readonly string[];
}

/** Times without a unit are seconds since the event. */
export interface Played extends Health, Readonly<Details> {
  readonly drawn: AnyCase;
  readonly eventMs: number;
  /** Of each failed request; 0: none in time. */
  readonly statuses: readonly number[];
  /** Why the benchmark could not carry out the case. */
  readonly error?: string | undefined;
  /** The same case where Homeostat may not act, if it acted before the client could tell a fault from a gap. */
  readonly replay?: Played | undefined;
  /** It recovered, but not after its pods were replaced. */
  readonly hasRelapsed?: boolean;
  /** Only in a run without the operator: whether the reflex cured the fault. */
  readonly reflex?: { readonly works: boolean; readonly error?: string } | undefined;
  readonly cure?: { readonly works: boolean; readonly error?: string } | undefined;
}

interface Workload {
  readonly workload?: { readonly name: string };
}

export interface RecordedIncident {
  readonly namespace: string;
  readonly ms: number;
  readonly incident: SeenIncident & { readonly spec?: { readonly subject?: Workload } };
}

export interface RecordedAction {
  readonly namespace: string;
  requestedMs?: number;
  approvalError?: string;
  action: SeenAction & {
    readonly spec: {
      readonly approvalCase?: { readonly reasons: readonly string[] };
      readonly together?: readonly Workload[];
      readonly revert?: { readonly kind: string; readonly name: string; readonly helm?: object };
    };
  };
}

export interface Recording {
  readonly setup: {
    readonly suite: 'drawn' | 'backends';
    readonly seed: number;
    readonly telemetry: Telemetry;
    /** Of the operator. Undefined: there was none. */
    readonly commit?: string | undefined;
    /** The approval reasons that the policy waived, with trusted signals. Undefined: neither. */
    readonly waivers?: readonly string[] | undefined;
    /** The number of cases, with the second faults. */
    readonly planned: number;
    /** Some cases only, or short waits. */
    readonly isPartial: boolean;
    [detail: string]: unknown;
  };
  readonly cases: Played[];
  /** The faults, played again without the operator. Undefined: they were not. */
  untouched?: readonly Played[];
  /** Each version that differs from the one before in more than its numbers. */
  readonly incidents: RecordedIncident[];
  readonly actions: RecordedAction[];
  readonly messages: Message[];
  /** The namespaces that belong to no case. */
  readonly shared: readonly string[];
  /** When requests failed on the routes to which nothing happens. */
  steadyFailedMs: readonly number[];
}

/** Two cases share a namespace when there is a second fault. */
export const owns = (drawn: AnyCase, namespace: string, workload: string | undefined): boolean =>
  namespace === drawn.namespace &&
  (drawn.meanwhile !== 'second fault' || (workload === 'docs') === (drawn.app === 'docs'));

export const actionsOf = (all: readonly RecordedAction[], drawn: AnyCase, eventMs: number) => {
  const since = (time: string | number | undefined) =>
    time === undefined ? undefined : (new Date(time).getTime() - eventMs) / 1_000;
  return all
    .filter(({ namespace, action }) => owns(drawn, namespace, action.spec.workload.name))
    .map(({ action, requestedMs }) => ({
      action,
      requestedAt: since(requestedMs),
      actedAt: since(action.status?.actedAt),
    }));
};

/** Returns whether requests failed, or a rollout was incomplete, in the 15 s before that time. */
export const isTroubledAt = (health: Health, time = health.end): boolean =>
  troubleIn(health).some((at) => at <= time && at > time - 15);
