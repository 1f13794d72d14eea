// SPDX-License-Identifier: Apache-2.0
// What a scenario is. It learns what happens from the cluster and from its own requests, as any user could, and
// gives the operator nothing but a policy.
import type { Check } from './check.ts';
import type { Narrator } from './narrator.ts';
import type { Stage, StageOptions } from './stage.ts';

/** A scenario whose workloads are running. */
export interface Run {
  /** Causes the failure, narrates until it is over, and checks the outcome. @throws when a wait times out */
  play(narrator: Narrator): Promise<Outcome>;
  /** Stops its requests. */
  stop(): Promise<void> | void;
}

/** How a scenario ended. */
export interface Outcome {
  readonly checks: readonly Check[];
  /** Arguments of the `homeostat` command that shows what happened. */
  readonly query: readonly string[];
}

/** One failure and its remedy. */
export interface Scenario<OwnStage extends Stage = Stage> {
  readonly title: string;
  /** The workload and what goes wrong with it. */
  readonly introduction: string;
  readonly namespace: string;
  readonly policy: Policy;
  /** How and why the policy differs from one for production. */
  readonly policyNote: string;
  /** Is played in its place on a real node. */
  readonly onRealNode?: Scenario<OwnStage>;
  startCluster(options: StageOptions): Promise<OwnStage>;
  /** Applies the workloads and the policy. Writes nothing, since it may run during the previous scenario. */
  prepare(stage: OwnStage, options: { readonly isLong: boolean }): Promise<Run>;
}

/** A HealingPolicy as a user writes it. */
export interface Policy {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: object;
}
