// SPDX-License-Identifier: Apache-2.0
/**
 * The checks of the subcommand `doctor`. Its handler, `commands/doctor.ts`, runs them all at once with the user's own
 * credentials, and prints their findings in the order of this list. A check changes nothing in the cluster: it
 * reports what is wrong with the installation, and the commands that fix it.
 */
import { approvals } from './approvals.ts';
import type { Check } from './check.ts';
import { clocks } from './clocks.ts';
import { collector } from './collector.ts';
import { concurrency } from './concurrency.ts';
import { databases } from './databases.ts';
import { earlyResize } from './early-resize.ts';
import { etcdTokens } from './etcd-tokens.ts';
import { gitops, unlistedRepositories } from './gitops.ts';
import { idleSteps } from './idle-steps.ts';
import { ingress } from './ingress.ts';
import { kinds } from './kinds.ts';
import { leader } from './leader.ts';
import { leftoverScaling } from './leftover-scaling.ts';
import { metricsServer } from './metrics-server.ts';
import { nextStep } from './next-step.ts';
import { noEffect } from './no-effect.ts';
import { permissions } from './permissions.ts';
import { podOwners } from './pod-owners.ts';
import { prometheus } from './prometheus.ts';
import { quorumOptions } from './quorum-options.ts';
import { quorumSetup } from './quorum-setup.ts';
import { reverts } from './reverts.ts';
import { runbooks } from './runbooks.ts';
import { shards } from './shards.ts';
import { surge } from './surge.ts';
import { targets } from './targets.ts';
import { telemetry } from './telemetry.ts';
import { traces } from './traces.ts';
import { unfinished } from './unfinished.ts';
import { unheard } from './unheard.ts';
import { unmatchedTraffic } from './unmatched-traffic.ts';
import { version } from './version.ts';
import { workers } from './workers.ts';

/** Every check, in the order in which things must be fixed. */
export const checks: readonly Check[] = [
  kinds,
  leader,
  version,
  shards,
  collector,
  permissions,
  podOwners,
  approvals,
  targets,
  reverts,
  runbooks,
  idleSteps,
  metricsServer,
  prometheus,
  unheard,
  surge,
  ingress,
  unmatchedTraffic,
  telemetry,
  earlyResize,
  traces,
  workers,
  clocks,
  concurrency,
  unfinished,
  etcdTokens,
  databases,
  quorumSetup,
  quorumOptions,
  leftoverScaling,
  gitops,
  unlistedRepositories,
  noEffect,
  nextStep,
];
