// SPDX-License-Identifier: Apache-2.0
import type { Metrics } from '../../../src/base/instrumentation/metrics.ts';
import type { Notifier } from '../../../src/control/notifications/mail-room.ts';
import type { ModelApiServer, ModelObject } from '../../../src/offline/simulate/api-server.ts';
import type { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import type { OperatorLife } from '../../model/operator-life.ts';
import type { ModelDatabase } from '../../model/replicated-database.ts';

/** Every action that changes something outside Homeostat's own kinds. */
export type ActionId =
  | 'restart'
  | 'resize'
  | 'revert'
  | 'rollback'
  | 'autoscale'
  | 'moveLeader'
  | 'steer'
  | 'fence'
  | 'reload'
  | 'replaceMember'
  | 'recoverQuorum';

/** Where the operator of a world sends its notifications and metrics. */
export interface Outputs {
  readonly notifier: Notifier;
  readonly metrics: Metrics;
}

/** A modelled cluster with one healthy workload, one policy in mode Auto, and a running operator that takes approvals. */
export interface World {
  readonly model: {
    readonly server: ModelApiServer;
    readonly clock: VirtualClock;
    readonly operator: OperatorLife;
    /** Starts the next leader. */
    restart(): unknown;
  };
  readonly etcd?: EtcdGroup;
  readonly database?: ModelDatabase;
  /** Advances the clock by a few seconds at most, and sends the telemetry of that time. */
  step(): Promise<void>;
  /** Starts the failure that calls for the action. */
  fail(): void;
  /** Ends that failure, if the action does not. */
  recover?(): void;
  /** Makes the failure widespread. Default: most pods of the policy's targets are not Ready. */
  startStorm?(): void;
  stop?(): void;
}

/** How to read the object in which an action is recorded. */
export interface RecordKind {
  readonly resource: 'healingactions' | 'replicaholds' | 'quorumgroups';
  /** Whether it says that the change is about to be sent. */
  isSending(record: ModelObject): boolean;
  isFinished(record: ModelObject): boolean;
  /** Why nothing is done. Default: the reason of the Incident. */
  reason?(record: ModelObject): string | undefined;
}

/** What the scenarios need to know about one action. */
export interface Fixture {
  readonly name: string;
  readonly action: ActionId;
  readonly workload: {
    readonly kind: 'Deployment' | 'StatefulSet';
    readonly namespace: string;
    readonly name: string;
  };
  readonly record: RecordKind;
  /** Matches the one write that the action must send exactly once; see `Trial.writes`. */
  readonly change: RegExp;
  /** True: it waits for approval in mode Auto too. */
  readonly alwaysNeedsApproval?: boolean;
  /** A CEL rule that the change would break. Missing: rules cannot see this change. */
  readonly breaks?: string;
  create(outputs: Outputs): World | Promise<World>;
}
