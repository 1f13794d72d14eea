// SPDX-License-Identifier: Apache-2.0
import type { Badge } from './parts.ts';

/** The states of a workload with their labels, worst first. `docs/reference/workload-states.md` defines them. */
export const WORKLOAD_STATES = {
  Failing: { health: 'critical', text: 'Failing' },
  Degraded: { health: 'warning', text: 'Degraded' },
  Recovering: { health: 'neutral', text: 'Recovering' },
  AtRisk: { health: 'warning', text: 'At risk' },
  Unknown: { health: 'unknown', text: 'Unknown' },
  Healthy: { health: 'ok', text: 'Healthy' },
} as const satisfies Readonly<Record<string, Badge>>;

/** A key of {@link WORKLOAD_STATES}. */
export type StateName = keyof typeof WORKLOAD_STATES;

/** The one state of a workload. */
export interface WorkloadState {
  readonly state: StateName;
  /** Why, in a few words. */
  readonly reason: string;
  /** It is Degraded by a bad release, whose Incident has the impact Failing or worse. */
  readonly failsRequests?: true;
  /** What is predicted to go wrong next, such as `out of memory`, and when; `null`: nothing is. */
  readonly worsens: { readonly what: string; readonly inSeconds: number } | null;
}
