// SPDX-License-Identifier: Apache-2.0

import type { Mode } from '../../api/healing-policy.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { CoverageSignal, CoverageState } from '../../base/domain/telemetry/coverage.ts';
import type { UnheardSource } from '../../base/domain/telemetry/unheard.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import type { UnlistedSourcePorts } from '../healing/suspension/unlisted-sources.ts';
import type { IncidentObserver } from '../incidents/ports.ts';
import type { VerifyRequest, VerifyResponse } from '../verify/condition.ts';
import type { RequestedPermissions } from './requested-permissions.ts';
import type { ServerFeatures } from './server-features.ts';

/** Runs the model checker, off the main thread. */
export interface Verifier {
  check(request: VerifyRequest, signal: AbortSignal): Promise<VerifyResponse>;
}

/** Receives the numbers behind the statuses; must not block and must not throw. */
export interface StatusObserver extends IncidentObserver {
  policies?(byMode: Readonly<Record<Mode, number>>): void;
  /** Number of workloads by signal and state, of all that are watched. */
  coverage?(
    counts: Readonly<Record<CoverageSignal, Readonly<Record<CoverageState, number>>>>,
  ): void;
}

/** What writing the statuses of policies and InvariantSpecs uses. */
export interface StatusPorts extends ControllerPorts, Pick<UnlistedSourcePorts, 'git'> {
  readonly analysis: Analysis;
  readonly group: GroupLookup;
  /** One message for each call that was recently refused with 403, in a namespace or cluster-wide. */
  readonly denials: (namespace: string) => readonly string[];
  /** Whether such a call is needed only in Approve and Auto. Absent in models without RBAC, as is the next. */
  readonly isForActing?: (denial: string) => boolean;
  readonly permissions?: RequestedPermissions;
  /** Absent in models without discovery. */
  readonly features?: ServerFeatures;
  /** Absent in models without threads; policies then have no condition `Verified`. */
  readonly verifier?: Verifier;
  /** Triggers whose detector cannot be bound or throws, with the reason. */
  readonly detectorFailures?: () => readonly {
    readonly trigger: TriggerRef;
    readonly message: string;
  }[];
  /** Absent in models without senders. */
  readonly unheard?: () => readonly UnheardSource[];
  readonly observer?: StatusObserver;
}
